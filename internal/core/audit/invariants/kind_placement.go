package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var placement = &Kind{
	Fix:       "place it as the invariant says, or give the entry to a credential of that account",
	direction: contract.DirBoth,
	title: func(inv *contract.Invariant) string {
		return some(slices.Concat(inv.On, inv.Profiles), familiesText(inv)) + ": in account " + inv.Account + " alone"
	},
	resolve: resolvePlacement,
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		if j.Account == "" || slices.Contains(r.Places(), j.Account) {
			return "", ""
		}
		return j.ifReached(g, f, fmt.Sprintf("may %s this in account %s, which is for account %s only", g.Dir.Verb(), j.Account, strings.Join(r.Places(), " or ")))
	},
	declared: misplaced,
}

// resolvePlacement adds the API subjects and the captured subjects of the resources. A rule without resources or families covers all
// subjects of its profiles.
func resolvePlacement(space *grantee.Space, r *Rule) error {
	if len(r.On) == 0 {
		if len(r.Families) == 0 {
			r.addStated(">")
		}
		return nil
	}
	err := r.addVerbs(space, 0, []string{contract.VerbAny}, r.On)
	for _, id := range r.On {
		_, captured, failed := space.Scope.Captured(id)
		r.add(Family{Dir: subject.Pub}, captured...)
		err = cmp.Or(err, failed)
	}
	return err
}

func misplaced(c *grantee.Contract, r *Rule) (hits []checks.Hit) {
	check := func(name, home string, at problem.Pos) {
		if got := c.Placed.Account(name, home); !slices.Contains(r.Places(), got) {
			hits = append(hits, checks.Hit{Subject: name, At: at, Says: "is placed in account " + got + ", but the invariant requires " +
				strings.Join(r.Places(), " or ")})
		}
	}
	for _, id := range r.On {
		if res := c.Resources[id]; res != nil {
			check(id, res.Home, res.Pos)
		}
	}
	for _, name := range r.Profiles {
		if p := c.Profiles[name]; p != nil && len(r.Families) == 0 {
			check(name, p.Home, p.Pos)
		}
	}
	return hits
}
