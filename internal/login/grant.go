package login

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Grant is an admitted login. Params, Set and Tags are shared between logins and must not be changed.
type Grant struct {
	Rule     *Rule
	Profile  *contract.Profile
	Account  string
	Name     string // the principal
	Params   map[string]any
	Set      *compile.PermissionSet
	Tags     []string
	Inbox    string // the inbox prefix that the client must use; "" if it cannot receive replies
	JWTBytes int    // size of the JWT when signed with an account's signing key
	Gate     int
	TTL      time.Duration
	Expires  time.Time
	Needs    []Need // rows that the caller must check before it mints the JWT
}

// Request returns the request that mints the grant's JWT. now must be the time that was passed to [Rules.Decide].
func (g *Grant) Request(userKey string, now time.Time) mint.Request {
	return mint.Request{Set: g.Set, Profile: g.Profile, Name: g.Name, UserPublic: userKey, Tags: g.Tags, Now: now, TTL: g.TTL, Gate: g.Gate}
}

// MayPublish reports whether the grant may publish to some subject of a pattern.
func (g *Grant) MayPublish(pattern string) bool {
	pub := g.Set.JWT().Pub
	p, _ := subject.Read(subject.Texts{Allow: pub.Allow, Deny: pub.Deny}, subject.Texts{}) // compiled entries are valid
	_, may := p.MaySome(subject.Pub, subject.Pattern(pattern))
	return may
}

// grant compiles the rule's profile, checks it against the contract's invariants, and enforces the size gate.
func (r *Rules) grant(rule *Rule, in compile.Input, rowTags []string) (Grant, error) {
	g := Grant{Rule: rule, Profile: rule.Profile, Account: rule.Account, Params: in.Values, Gate: r.Contract.GateOf(rule.Profile)}
	scope, err := compile.NewScope(r.Contract, r.Topology, rule.Profile, in)
	if err != nil {
		return Grant{}, rule.refuse(BadClaim, err)
	}
	judge := func(set *compile.PermissionSet) ([]audit.Finding, error) { return r.violations(rule, in, scope, set) }
	sets, err := credential.GrantedBy(judge, scope, rule.Profile, []string{rule.Account})
	if err == nil {
		g.Set = sets[0]
		err = g.complete(r.Contract, scope, rowTags)
	}
	if err != nil {
		return Grant{}, rule.refuse(NotGranted, err)
	}
	if g.JWTBytes > g.Gate {
		return Grant{}, rule.refuse(TooLarge, &problem.Problem{What: fmt.Sprintf("the user JWT has %d bytes, but the limit is %d", g.JWTBytes, g.Gate),
			Hint: "give the identity fewer or shorter values"})
	}
	return g, nil
}

// complete adds the tags, name, inbox and JWT size.
func (g *Grant) complete(c *contract.Contract, scope *compile.Scope, rowTags []string) (err error) {
	if g.Tags, err = scope.Tags(); err != nil {
		return err
	}
	g.Name = UserName(g.Profile, g.Tags)
	id := ""
	if param := InboxParam(g.Profile); param != nil {
		id, _ = scope.Param(param.Name)
	}
	if g.Profile.Inbox.IsZero() {
		g.Inbox = connect.Inbox(g.Set.JWT().Sub, cmp.Or(id, compile.PlaceholderKey), connect.SharedInbox)
	} else if g.Inbox, err = scope.Text(g.Profile.Inbox); err != nil {
		return err
	}
	if g.Rule.ClientID && g.outsideInbox(id) {
		return &problem.Problem{What: "the id that the client chose appears outside the inbox of profile " + g.Profile.Name,
			Hint: "use a random id; if the contract puts it into other subjects or tags, fill it from a claim under params"}
	}
	named := *g.Profile
	named.Name = g.Name // Measure uses the profile's name as the user name
	g.Tags, g.JWTBytes, err = mint.Measure(c, &named, g.Set, append(g.Tags, rowTags...))
	return err
}

func (g *Grant) outsideInbox(id string) bool {
	has := func(text string) bool { return strings.Contains(text, id) }
	inEntry := func(e compile.Entry) bool { return has(e.Pattern) || has(e.Queue) }
	beside := func(e compile.Entry) bool { return inEntry(e) && !strings.HasPrefix(e.Pattern, g.Inbox+".") }
	return slices.ContainsFunc(g.Tags, has) || slices.ContainsFunc(slices.Concat(g.Set.Pub.Allow, g.Set.Pub.Deny), inEntry) ||
		slices.ContainsFunc(slices.Concat(g.Set.Sub.Allow, g.Set.Sub.Deny), beside)
}

// EndBy shortens the grant so that it expires no later than a required row. The zero time changes nothing.
func (g *Grant) EndBy(end time.Time) {
	if end = end.Truncate(time.Second); !end.IsZero() && end.Before(g.Expires) {
		g.TTL, g.Expires = g.TTL-g.Expires.Sub(end), end
	}
}

// VersionTag returns the tag by which commands tell which version of a rule and its profile a login has.
func VersionTag(r *Rules, rule *Rule) string {
	tag, known := r.versions.Load(rule)
	if !known {
		profile := r.origin.Version.Digest(rule.Profile.Name)
		tag, _ = r.versions.LoadOrStore(rule, issuer.Tag(profile, r.origin.Logins.ByRule[rule.ID]))
	}
	return tag.(string)
}

// Mark adds a tag, if the JWT has room for it.
func (g *Grant) Mark(tag string) {
	if size := g.JWTBytes + base64.RawURLEncoding.EncodedLen(len(tag)+len(`,""`)); size <= g.Gate {
		g.Tags = append(slices.Clip(g.Tags), tag)
		g.JWTBytes = size
	}
}
