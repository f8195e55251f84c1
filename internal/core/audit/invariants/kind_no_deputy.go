package invariants

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// noDeputy gives one finding per grantee, which lists everything that it can make the server write into the rule's stores.
var noDeputy = &Kind{
	Fix:        "remove the entry, or move the stores to an account in which no such user has a credential",
	NoSubjects: true,
	title: func(inv *contract.Invariant) string {
		if len(inv.Profiles) == 0 {
			return "no user can make the server write into " + some(inv.On, "")
		}
		return some(inv.Profiles, "") + " cannot make the server write into " + some(inv.On, "")
	},
	set: func(j *run, r *Rule) (hits []checks.Hit) {
		for _, p := range j.DeputyPowers(j.rules.Name) {
			for route := range p.Routes {
				if len(r.Classes) > 0 && !slices.Contains(r.Classes, p.Class) || !slices.Contains(r.On, route.ID) {
					continue
				}
				if hits == nil {
					hits = []checks.Hit{{Grant: p.Grant, Witness: route.Witness, Writes: &deputy.Writes{Request: p.Request}}}
				}
				h := &hits[0]
				h.Writes.Classes, h.Writes.Stores = deputy.Union(h.Writes.Classes, p.Class), deputy.Union(h.Writes.Stores, route.ID)
				h.Rows = deputy.Union(h.Rows, j.Rows[p.Grant]...)
			}
		}
		return hits
	},
}
