package whocan

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// ofSystem reports whether the view is that of a system user in its own account.
func (p *wayFinder) ofSystem() bool {
	if p.Path() != nil {
		return false
	}
	if p.user.Account == nil {
		return p.Account == contract.SystemAccount
	}
	return p.user.Account.System
}

// actsForAccounts adds the ways of a system user, whose requests to the API act on any account that they name
// (docs/broker-facts.md#a-system-user-can-use-the-api-of-every-account).
func (x *search) actsForAccounts(p *wayFinder, t *target) {
	if !x.jetStream || !p.ofSystem() {
		return
	}
	hasStreams := func(id string) bool { return !x.plain[id] }
	if !slices.ContainsFunc(sorted.Keys(t.near), hasStreams) && !slices.ContainsFunc(t.homes, hasStreams) {
		return
	}
	for g := range p.May.Allows(subject.Pub) {
		switch {
		case x.writes() && t.stream != "" && p.erases(t, g):
			p.add(viaSystem, "delete what is stored, in any account", g, "")
		case !x.writes() && p.readsForAccounts(t, g):
			p.add(viaSystem, "read streams of any account", g, "")
		case p.forAccounts(g, jsmodel.Configures, "*") != nil:
			p.add(viaSystem, "configure a stream in any account", g, "")
		case x.writes() && !x.noDeputies && p.forAccounts(g, jsmodel.Delivers, "*") != nil:
			p.add(viaSystem, "have stored messages delivered in any account", g, "")
		}
	}
}

// forAccounts returns the requests of a grant that the system account answers.
func (p *wayFinder) forAccounts(g subject.Grant, effects jsmodel.Effect, stream string) []jsmodel.Use {
	return slices.DeleteFunc(p.uses(g, effects, stream), func(u jsmodel.Use) bool { return u.InAccount() })
}

func (p *wayFinder) readsForAccounts(t *target, g subject.Grant) bool {
	return slices.ContainsFunc(append([]*target{t}, t.copies...), func(store *target) bool {
		return store.stream != "" && slices.ContainsFunc(p.forAccounts(g, jsmodel.Reads, store.stream), func(u jsmodel.Use) bool {
			return within(store.parts, subject.Widen(u.Filter)) != nil
		})
	})
}

// erases reports whether a grant of a system user removes messages of a store: by its name, with its account, or with its server.
func (p *wayFinder) erases(t *target, g subject.Grant) bool {
	if p.forAccounts(g, jsmodel.Deletes, t.stream) != nil {
		return true
	}
	for _, u := range p.forAccounts(g, jsmodel.Deletes, "") {
		requests := string(u.Below(jsmodel.Root(g.Pattern)))
		ofHome := func(account string) bool {
			return p.May.CanReach(g, subject.Pattern(strings.Replace(requests, u.API+".*", u.API+"."+account, 1)))
		}
		if !u.NamesStream() && slices.ContainsFunc(t.homes, ofHome) {
			return true
		}
	}
	return false
}
