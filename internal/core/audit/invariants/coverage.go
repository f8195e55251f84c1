package invariants

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Gap is a declaration of a contract that its audit cannot account for.
type Gap struct {
	checks.Hit
	Kind, Name string // such as [GapStore] and its id
}

// The kinds of [Gap].
const (
	GapRow      = "row"
	GapProfile  = "profile"
	GapStore    = "store"
	GapConsumer = "consumer"
)

// census goes through the declarations of a contract in one topology.
type census struct {
	*grantee.Contract
	rules    *Rules
	accesses map[Access][]string
	byStore  map[string][]Access
	gaps     []Gap
}

// Gaps lists the rows that no sample has, the profiles and stores that nothing confines, and what no profile may create.
func (rules *Rules) Gaps(c *grantee.Contract, samples []*grantee.Grantee, accesses map[Access][]string) []Gap {
	n := &census{Contract: c, rules: rules, accesses: accesses}
	n.byStore = slice.Group(slices.Collect(maps.Keys(accesses)), func(a Access) string { return a.Store })
	byProfile := slice.Group(samples, (*grantee.Grantee).ProfileName)
	for _, p := range sorted.Values(c.Profiles) {
		if len(byProfile[p.Name]) > 0 && !p.Builtin { // a profile without samples does not compile, which is an error of its own
			n.rows(p, byProfile[p.Name])
			n.profile(p, byProfile[p.Name])
		}
	}
	for _, s := range rules.Stores.All {
		n.store(s)
	}
	for _, consumer := range sorted.Values(c.Consumers) {
		n.consumer(consumer)
	}
	return n.gaps
}

func (n *census) add(code, kind, name string, h checks.Hit) {
	if !n.Strict || n.Base != nil { // the base of an overlay has no gaps
		h.Severity = checks.Note
	}
	h.Subject = cmp.Or(h.Subject, name)
	n.gaps = append(n.gaps, Gap{checks.Lookup(code).Complete(h), kind, name})
}

func (n *census) rows(p *contract.Profile, samples []*grantee.Grantee) {
	unseen := slice.Filter(slices.Collect(n.RowsOf(p.Name)), func(row *contract.Row) bool {
		return !n.AppliesElsewhere(row) && !compile.Idle(n.Contract.Contract, p, row)
	})
	hiddenBy := map[*contract.Row]*contract.Row{}
	for _, h := range samples {
		if len(unseen) == 0 {
			return
		}
		grants, _ := compile.Resolve(h.Scope, h.Account) // the sample has been compiled
		byRow := slice.Group(grants, func(g compile.Grant) *contract.Row { return g.Row })
		denies := slice.Filter(grants, func(g compile.Grant) bool { return g.Deny && len(g.Row.When) > 0 })
		unseen = slices.DeleteFunc(unseen, func(row *contract.Row) bool {
			deny := hiding(byRow[row], denies)
			hiddenBy[row] = cmp.Or(deny, hiddenBy[row])
			return len(byRow[row]) > 0 && deny == nil
		})
	}
	for _, row := range unseen {
		says := "no parameters were found with which row " + row.ID + " compiles, so nothing has checked it"
		if deny := hiddenBy[row]; deny != nil {
			says = "no parameters were found with which row " + row.ID + " applies and the conditional deny " + deny.ID + " does not"
		}
		n.add(checks.UncompiledRow, GapRow, row.ID, checks.Hit{Subject: p.Name, Rows: []string{row.ID}, Says: says})
	}
}

// hiding returns the row of a deny that takes something from the allows, and that has a condition which their row does not have.
func hiding(allows, denies []compile.Grant) *contract.Row {
	for _, allow := range allows {
		lacks := func(c contract.Cond) bool {
			return !slices.ContainsFunc(allow.Row.When, func(own contract.Cond) bool { return reflect.DeepEqual(own, c) })
		}
		for _, deny := range denies {
			overlaps := !allow.Deny && deny.Dir == allow.Dir && subject.Overlaps(deny.Entry.Pattern, allow.Entry.Pattern)
			if overlaps && slices.ContainsFunc(deny.Row.When, lacks) {
				return deny.Row
			}
		}
	}
	return nil
}

func (n *census) profile(p *contract.Profile, samples []*grantee.Grantee) {
	var confined []holding
	for _, r := range n.rules.All {
		if r.Kind == contract.Confined && r.fails() && slices.Contains(r.Profiles, p.Name) {
			for _, f := range r.Subjects {
				confined = append(confined, holding{dir: f.Dir, subjects: []subject.Pattern{f.Pattern}})
			}
		}
	}
	owned := sync.OnceValue(func() []holding { return n.rules.holdings(p) })
	reported := map[string]bool{}
	for _, h := range samples {
		for g := range h.Allows(subject.Pub, subject.Sub) {
			bounds := subjectsOf(confined, g)
			rows := slice.Filter(h.Rows[g], func(id string) bool { return !reported[id] && !n.Row[id].Builtin })
			if slices.Contains(bounds, ">") || len(rows) == 0 {
				continue
			}
			if g.Dir == subject.Sub {
				bounds = append(bounds, subject.Pattern(grantee.OwnInbox+h.Nonce()+".>"))
			}
			if witness, ok := h.Reaches(g, ">", append(bounds, subjectsOf(owned(), g)...)...); ok {
				reported[rows[0]] = true
				n.add(checks.UnconfinedProfile, GapProfile, p.Name, checks.Hit{Grant: g, Witness: witness, Rows: h.Rows[g],
					Says: "may " + g.Dir.Verb() + " on subjects that it does not own, and no invariant confines it"})
			}
		}
	}
}

// fails reports whether a violation of the rule fails the audit.
func (r *Rule) fails() bool { return cmp.Or(r.Severity, checks.Error) == checks.Error }

func (n *census) store(s *deputy.Store) {
	if contract.OwnersOf(n.Contract.Contract, s.ID) == nil && !n.reserved(s) {
		n.add(checks.UnownedStore, GapStore, s.ID, checks.Hit{At: s.Pos, Says: "declares no owners, so a row may give it to any profile"})
	}
	by := n.Roles[contract.RoleProvision]
	switch {
	case s.Unmanaged:
	case n.entries(by, s.ID, "stream.create") == nil:
		n.add(checks.NoCreator, GapStore, s.ID, checks.Hit{At: s.Pos, Says: mayNot(by) + " create it"})
	case len(s.Initial) > 0 && (n.entries(by, s.ID, contract.ActWrite) == nil || n.entries(by, s.ID, "stream.msg-get") == nil):
		n.add(checks.NoCreator, GapStore, s.ID, checks.Hit{At: s.Pos, Says: mayNot(by) + " both get and put its initial entries"})
	}
}

// reserved reports whether invariants name the writers of all subjects of a store, and the holders of some of its verbs.
func (n *census) reserved(s *deputy.Store) bool {
	var written []subject.Pattern
	verbs := false
	for _, r := range slice.Filter(n.rules.All, (*Rule).fails) {
		if contract.ReservesWrites(r.Invariant) {
			written = append(written, slice.Map(r.Subjects, func(f *Family) subject.Pattern { return f.Pattern })...)
		}
		everyStore := len(r.On) == 0 && slices.Contains(r.AllVerbs(), contract.VerbAny)
		verbs = verbs || r.kind == verbHolders && (everyStore || slices.Contains(r.On, s.ID))
	}
	return verbs && !slices.ContainsFunc(s.Captures, func(p subject.Pattern) bool { return !subject.CoveredBy(p, written) })
}

func (n *census) consumer(c *contract.Consumer) {
	var creators []string
	if c.Standing {
		creators = append(creators, n.Roles[contract.RoleProvision])
	}
	for _, l := range sorted.Values(n.Lifecycles) {
		if slices.ContainsFunc(l.Durables, func(d contract.LifecycleDurable) bool { return d.Consumer == c.ID }) {
			creators = append(creators, l.By)
		}
	}
	if creators == nil && !n.Resources[c.Resource].Unmanaged {
		creators = []string{""}
	}
	for _, by := range sorted.Set(creators) {
		if !slices.ContainsFunc(n.entries(by, c.Resource, "consumer.create"), func(entry string) bool { return creates(entry, c) }) {
			n.add(checks.NoCreator, GapConsumer, c.ID, checks.Hit{At: c.Pos, Says: mayNot(by) + " create this consumer"})
		}
	}
}

// creates reports whether an entry that creates consumers on the right stream admits the name of c.
func creates(entry string, c *contract.Consumer) bool {
	_, tail, _ := strings.Cut(entry, ".CREATE.")
	tokens := strings.Split(tail, ".") // the stream, the name and the filter
	if len(tokens) < 2 || !subject.IsToken(tokens[1]) {
		return true
	}
	_, fits := contract.Match(c.Name, tokens[1])
	return fits
}

// entries returns the entries that give a profile, or any for "", an action on a store in the store's account.
func (n *census) entries(profile, store, action string) (entries []string) {
	account := n.Placed.Account(store, n.Resources[store].Home)
	for _, a := range n.byStore[store] {
		if a.Action == action && a.Account == account && (profile == "" || a.Profile == profile) {
			entries = append(entries, n.accesses[a]...)
		}
	}
	return entries
}

func mayNot(profile string) string {
	if profile == "" {
		return "no profile may"
	}
	return "profile " + profile + " may not"
}
