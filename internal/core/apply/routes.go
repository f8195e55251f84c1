package apply

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// hasRoutes reports whether a store of a policy gives messages other subjects.
func hasRoutes(c *contract.Contract) bool {
	return slices.ContainsFunc(sorted.Values(c.Resources), isRouted)
}

func isRouted(r *contract.Resource) bool {
	return r.Config[contract.KeyRepublish] != nil || r.Config[contract.KeyTransform] != nil
}

func (s *store) place() travel.Place { return travel.Place{Account: s.account, Stream: s.stream} }

// elsewhere is a place in which some messages have other subjects, because a store republishes or renames them.
type elsewhere struct {
	travel.Place
	subjects    subject.Pattern
	origin      bool // they come from there
	republished bool
}

// routed returns where the messages on some subjects of a place come from or go to, by way of a route.
func (all *stores) routed(at travel.Place, subjects ...subject.Pattern) (out []elsewhere) {
	for _, v := range all.flows.Around(at, subjects) {
		republished := slices.Contains(v.Path(), travel.Republish)
		if v.Entrance || !republished && !slices.Contains(v.Path(), travel.Transform) {
			continue
		}
		for g := range v.May.Allows(subject.Sub) {
			out = append(out, elsewhere{v.Place, g.Pattern, !v.Passing, republished})
		}
	}
	return out
}

// admittedByRoute is [user.admitted] for the other subjects that the messages have. s is the store that the test names, or nil.
func (u *user) admittedByRoute(t contract.Test, part subject.Pattern, s *store) *proof {
	if !u.stores.hasRoutes || t.Op == "serve" || t.Op == "kv write" {
		return nil
	}
	starts := []*store{s}
	if s == nil { // the subject is one of the account, or one that a stream gives to its messages
		starts = slice.Filter(u.stores.near.Overlapping(part.In(u.account)), func(s *store) bool { return s.holds(part) != nil })
		starts = append(starts, &store{account: u.account})
	}
	for _, start := range starts {
		for _, there := range u.stores.routed(start.place(), part) {
			if p := u.admittedAt(t.Op, there); p != nil {
				p.does += ", which has the same messages because of a republish or subject_transform"
				return p
			}
		}
	}
	return nil
}

func (u *user) admittedAt(op string, there elsewhere) *proof {
	sends := op == "publish" || op == "request"
	switch {
	case there.Account != u.account:
	case sends && there.origin && there.Stream == "":
		return u.some(subject.Pub, there.subjects)
	case sends:
	case there.Stream != "":
		return u.readsFrom(u.stores.byPlace[there.Place], there.subjects)
	case op == "subscribe" || op == "kv read" || there.republished && !there.origin:
		return u.some(subject.Sub, there.subjects)
	}
	return nil
}
