package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// overlayPlaces reads the accounts of the overlay's resources and profiles in the base's topologies.
func (l *loader) overlayPlaces(n source.Node) {
	known := map[string]*contract.Topology{}
	for _, t := range l.c.Topologies {
		known[t.Name] = t
	}
	for _, f := range n.Fields() {
		t := known[f.Name]
		if t == nil {
			f.Key.Reject(fmt.Sprintf("topology %q is not a topology of %s; use one of %s", f.Name, l.c.Base.Name, strings.Join(sorted.Keys(known), ", ")),
				source.Suggest(f.Name, sorted.Keys(known)))
			continue
		}
		for _, p := range f.Value.Map("place").Need("place").Fields() {
			r, q := l.c.Resources[p.Name], l.c.Profiles[p.Name]
			account := p.Value.Text()
			switch {
			case (r == nil || !r.Overlay) && (q == nil || !q.Overlay):
				p.Key.Reject(fmt.Sprintf("%q is not a resource or profile of the overlay", p.Name),
					"an overlay cannot move the base's resources or profiles")
			case slices.Contains(t.Accounts, accountIn(p.Value, t)):
				t.Place[p.Name] = account
			}
		}
	}
}

// overlayAccounts checks that an overlay places nothing in the system account or in a closed account.
func (l *loader) overlayAccounts() {
	check := func(pos problem.Pos, row, what string, t *contract.Topology, account string) {
		if account != contract.SystemAccount && !slices.Contains(t.Closed, account) {
			return
		}
		open := slices.DeleteFunc(slices.Clone(t.Accounts), func(a string) bool { return slices.Contains(t.Closed, a) })
		l.fail(pos, row,
			fmt.Sprintf("%s is in account %s of topology %s, which is closed to overlays; use one of %s", what, account, t.Name,
				strings.Join(open, ", ")),
			"place it elsewhere: topologies: {"+t.Name+": {place: {…}}}")
	}
	for _, t := range l.c.Topologies {
		for _, r := range sorted.Values(l.c.Resources) {
			if r.Overlay {
				check(r.Pos, "", fmt.Sprintf("resource %q", r.ID), t, t.Account(r.ID, r.Home))
			}
		}
		for _, p := range sorted.Values(l.c.Profiles) {
			if p.Overlay {
				check(p.Pos, "", fmt.Sprintf("profile %q", p.Name), t, t.Account(p.Name, p.Home))
			}
		}
		for _, row := range l.c.Rows {
			if row.Overlay && row.Account != "" && row.In(t.Name) {
				check(row.Pos, row.ID, "the row", t, t.Account(row.ID, row.Account))
			}
		}
	}
}
