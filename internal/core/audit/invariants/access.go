package invariants

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Access says that a row lets a profile do an action, on a store or on subjects that no store holds.
type Access struct {
	Profile, Account, Row string
	Store                 string // "" for other subjects
	Action                string // as in [contract.Invariant].Owners
}

// Accesses returns what sample users may do, with the entries that allow it.
func Accesses(c *grantee.Contract, samples []*grantee.Grantee) map[Access][]string {
	var stores []*contract.Invariant
	for _, s := range c.Space(c.SampleSpace).Stores.All {
		subjects := slice.Map(s.Captures, func(p subject.Pattern) contract.Template { return contract.Lit(string(p)) })
		stores = append(stores, &contract.Invariant{Kind: contract.Owners, Of: s.ID, On: []string{s.ID}, Families: subjects,
			Owners: map[string][]string{contract.ActWrite: nil, contract.ActSubscribe: nil}})
	}
	index := Resolve(c, c.SampleSpace, stores...).selection(func(*Rule) bool { return true })
	found := map[Access][]string{}
	var near []*Family
	type use struct {
		profile, account, row string
		subject.Grant
	}
	seen := map[use]bool{} // the samples of a profile share most entries
	for _, h := range samples {
		for g := range h.Allows(subject.Pub, subject.Sub) {
			if rows := h.Rows[g]; len(rows) == 1 && len(h.Denied(g)) == 0 {
				u := use{h.Profile.Name, h.Account, rows[0], g}
				if seen[u] {
					continue
				}
				seen[u] = true
			}
			add := func(store, action string) {
				for _, row := range h.Rows[g] {
					a := Access{h.Profile.Name, h.Account, row, store, action}
					if !slices.Contains(found[a], string(g.Pattern)) {
						found[a] = append(found[a], string(g.Pattern))
					}
				}
			}
			near = slices.DeleteFunc(index.near(near[:0], g), func(f *Family) bool { return !h.CanReach(g, f.Pattern) })
			for _, f := range near {
				add(f.rule.Of, f.verb)
			}
			if len(near) == 0 && g.Dir == subject.Pub {
				add("", contract.ActWrite)
			} else if len(near) == 0 {
				add("", contract.ActSubscribe)
			}
		}
	}
	return found
}
