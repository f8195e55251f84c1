package grantee

import (
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Contract is a contract in one topology, with caches of its resolved parts. It is not safe for concurrent use.
type Contract struct {
	*contract.Contract
	Placed      *contract.Topology
	SampleSpace string // the space used for users that name none
	Row         map[string]*contract.Row
	Untrusted   []string // names of the untrusted profiles
	Eval        *compile.Evaluator
	Problems    problem.Problems // errors from resolving the contract

	spacePrefixes  []string // the subject prefixes that precede a space name
	bucketPrefixes []string // the prefixes of the contract's bucket names
	spaces         map[string]*Space
	accounts       map[string][]string
	tagRules       map[string]map[string]*compile.TagRule
	words          map[string]bool
	listed         map[string][]listedUser // the users of a policy, by [permissionsKey]; filled on first use
	byInbox        []*contract.Profile     // sorted by inbox; filled on first use
}

// NewContract binds a contract to a topology. An empty topology selects the default, and an empty space selects a sample name.
func NewContract(of *contract.Contract, topology, space string) (*Contract, error) {
	t, ok := of.Topology(topology)
	if !ok {
		names := slice.Map(of.Topologies, func(t *contract.Topology) string { return t.Name })
		return nil, &problem.Problem{What: "topology of contract " + of.Name + " must be one of " + strings.Join(names, ", ") + ", not " +
			strconv.Quote(topology)}
	}
	if g := of.Grammars[compile.SpaceParam]; space == "" && g != nil {
		space = compile.SampleText(g, 0)
	}
	c := &Contract{Contract: of, Placed: t, SampleSpace: cmp.Or(space, compile.SpaceParam), Row: map[string]*contract.Row{},
		Eval: compile.NewEvaluator(of, t), spaces: map[string]*Space{}, accounts: map[string][]string{},
		tagRules: map[string]map[string]*compile.TagRule{}}
	for _, row := range of.Rows {
		c.Row[row.ID] = row
	}
	for _, p := range sorted.Values(of.Profiles) {
		if p.Trust == contract.TrustUntrusted {
			c.Untrusted = append(c.Untrusted, p.Name)
		}
	}
	c.findPrefixes()
	return c, nil
}

// Fail adds err to c.Problems and reports whether err is non-nil.
func (c *Contract) Fail(err error) bool {
	c.Problems = append(c.Problems, problem.From(err)...)
	return err != nil
}

// Space has the contract's resources, resolved for one space.
type Space struct {
	Name   string
	Scope  *compile.Scope // nil if the name is invalid; Contract.Problems then has the error
	Stores *deputy.Stores

	untrusted *untrustedGrants // filled on first use
}

// MaxCachedSpaces limits how many spaces are cached, because hostile input can name any number of them.
const MaxCachedSpaces = 64

// Space resolves a space.
func (c *Contract) Space(name string) *Space {
	if s := c.spaces[name]; s != nil {
		return s
	}
	if len(c.spaces) >= MaxCachedSpaces {
		clear(c.spaces)
	}
	s := &Space{Name: name, Stores: &deputy.Stores{}}
	scope, err := compile.NewScope(c.Contract, c.Placed, nil, compile.Input{Values: map[string]any{compile.SpaceParam: name}})
	if err == nil {
		s.Scope = scope
		s.Stores, err = deputy.NewStores(c.Contract, c.Placed, scope)
	}
	c.Fail(err)
	c.spaces[name] = s
	return s
}

// Patterns resolves templates whose only parameter is the space.
func (s *Space) Patterns(templates []contract.Template) (patterns []subject.Pattern, err error) {
	for _, t := range templates {
		text, err := s.Scope.Text(t)
		if err != nil {
			return nil, err
		}
		p, err := subject.ParseStrict(text)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, p)
	}
	return patterns, nil
}

// IsSpace reports whether a text can be the name of a space.
func (c *Contract) IsSpace(text string) bool {
	return subject.IsToken(text) && fits(c.Grammars[compile.SpaceParam], text)
}

func fits(g *contract.Grammar, text string) bool {
	return g == nil || compile.CheckGrammar(g, text) == nil
}

// AccountsOf lists the accounts in which a profile has a credential.
func (c *Contract) AccountsOf(p *contract.Profile) []string {
	if c.accounts[p.Name] == nil {
		c.accounts[p.Name] = compile.Accounts(c.Contract, c.Placed, p)
	}
	return c.accounts[p.Name]
}

// InboxesUnder lists, by name, the profiles whose inbox can begin with the first token of a pattern.
func (c *Contract) InboxesUnder(pattern subject.Pattern) []*contract.Profile {
	first, _, _ := strings.Cut(string(pattern), ".")
	if strings.ContainsAny(first, "*>{") {
		return sorted.Values(c.Profiles)
	}
	byText := func(p *contract.Profile, text string) int { return strings.Compare(p.Inbox.Source, text) }
	if c.byInbox == nil {
		c.byInbox = slices.SortedFunc(maps.Values(c.Profiles), func(a, b *contract.Profile) int { return byText(a, b.Inbox.Source) })
	}
	from, _ := slices.BinarySearchFunc(c.byInbox, first, byText)
	to, _ := slices.BinarySearchFunc(c.byInbox, first+"\xff", byText)
	return slices.SortedFunc(slices.Values(c.byInbox[from:to]), func(a, b *contract.Profile) int { return strings.Compare(a.Name, b.Name) })
}

// ProfileOf returns the profile that a user claims, or nil. The contract may be nil.
func (c *Contract) ProfileOf(u *inventory.User) *contract.Profile {
	if c == nil {
		return nil
	}
	return c.Profiles[ClaimedProfile(u)]
}

// TagRules returns the rules for the tags of a scoped user, or nil where it has no profile.
func (c *Contract) TagRules(u *inventory.User) map[string]*compile.TagRule {
	p := c.ProfileOf(u)
	if p == nil {
		return nil
	}
	if c.tagRules[p.Name] == nil {
		c.tagRules[p.Name] = compile.TagRules(c.Contract, c.Placed, p)
	}
	return c.tagRules[p.Name]
}

// ResidualsOf yields the declared residuals of a row. The contract may be nil.
func (c *Contract) ResidualsOf(row string) iter.Seq[*contract.Residual] {
	return func(yield func(*contract.Residual) bool) {
		if c == nil || c.Row[row] == nil {
			return
		}
		for _, id := range c.Row[row].Residuals {
			if r := c.Residuals[id]; r != nil && !yield(r) {
				return
			}
		}
	}
}

// Declaring lists the residuals of a row that declare a deputy class.
func (c *Contract) Declaring(row, class string) (ids []string) {
	for r := range c.ResidualsOf(row) {
		if slices.Contains(r.Deputy, class) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// IsPolicy reports whether the contract was loaded from a policy file. The contract may be nil.
func (c *Contract) IsPolicy() bool { return c != nil && c.Policy }

// Compiles reports whether a profile, in a space, compiles to this template of a scoped key. c may be nil.
func (c *Contract) Compiles(space, profile string, template jwt.Permissions) bool {
	if c == nil || c.Profiles[profile] == nil {
		return false
	}
	p := c.Profiles[profile]
	return slices.ContainsFunc(c.AccountsOf(p), func(account string) bool {
		t, err := compile.NewTemplate(c.Contract, c.Placed, p, compile.Input{Values: map[string]any{compile.SpaceParam: space}}, account)
		return err == nil && reflect.DeepEqual(inventory.NewPowers(t.Set.JWT()), inventory.NewPowers(template))
	})
}
