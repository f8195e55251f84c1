//go:build mutants

package main

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// excessiveLifetimes are just above the limits of Cotal, or have no end.
var excessiveLifetimes = []string{"{class: standing, default: 721h}", "{class: standing, default: 1h, max: 721h}",
	"{class: one-shot, default: 61m}", "{class: one-shot, default: 1m, max: 61m}", "never"}

// profiles returns the mutants with a new profile of each trust.
func (g *generator) profiles() (all []*addition) {
	for _, class := range perTrust {
		account := g.placed.Accounts[0]
		if class.trust == contract.TrustSystem {
			account = contract.SystemAccount
		}
		for _, owners := range g.owners() {
			all = append(all, g.trespasses(class.trust, account, owners)...)
		}
		for _, operation := range []string{"publish", "subscribe"} {
			a := g.begin()
			row := a.row(a.profile(class.trust, account), operation+`: "`+a.rail()+`.x"`)
			all = append(all, a.mutant("profile-unowned-rail", row, g.gap(checks.UnconfinedProfile)))
		}
		all = append(all, g.longLives(class.trust, account)...)
	}
	return all
}

// trespasses gives one new profile each kind of access that the owners of a store or family reserve.
func (g *generator) trespasses(trust, account string, owners *contract.Invariant) (all []*addition) {
	a := g.begin()
	class, operations := "profile-on-family", []string{}
	for _, family := range owners.Families {
		if _, reserved := owners.Owners[contract.ActWrite]; reserved {
			operations = append(operations, "publish: "+a.subjectIn(family))
		}
		if _, reserved := owners.Owners[contract.ActSubscribe]; reserved {
			operations = append(operations, "subscribe: "+a.subjectIn(family))
		}
	}
	if store := g.Resources[owners.Of]; store != nil {
		class = "profile-on-store"
		if trust != contract.TrustSystem {
			account = g.placed.Account(store.ID, store.Home)
		}
		for _, request := range []string{"STREAM.MSG.GET.{%s}", "STREAM.PURGE.{%s}", "CONSUMER.MSG.NEXT.{%s}.x"} {
			operations = append(operations, fmt.Sprintf(`api: "`+request+`"`, store.ID))
		}
	}
	profile := a.profile(trust, account)
	for _, operation := range operations {
		all = append(all, a.mutant(class, a.row(profile, operation), errorOf(owners.Code)))
		a = g.begin()
	}
	return all
}

func (g *generator) longLives(trust, account string) (all []*addition) {
	if !g.Strict { // the other contracts limit no lifetime
		return nil
	}
	ofLifetime := func(f *audit.Finding) bool {
		return slices.ContainsFunc(g.Invariants, func(inv *contract.Invariant) bool { return inv.Kind == "lifetime" && errorOf(inv.Code)(f) })
	}
	for _, lifetime := range excessiveLifetimes {
		a := g.begin()
		all = append(all, a.mutant("profile-long-life", a.declare("profiles", a.id, "trust: "+trust, "account: "+account, "lifetime: "+lifetime), ofLifetime))
	}
	return all
}
