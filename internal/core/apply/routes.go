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

// audience has the profiles and the stores that some messages reach.
type audience struct{ profiles, stores map[string]bool }

// receivers returns, for each store with a route, who gets the messages which it renames. freed has, by store, the subjects
// that an earlier version has renamed in another way.
func receivers(c *contract.Contract, freed map[string]subject.Pattern) map[string]audience {
	if !hasRoutes(c) && len(freed) == 0 {
		return nil
	}
	all, err := storesOf(c)
	if err != nil { // Compiles reports it
		return nil
	}
	grants := grantsOf(c)
	readers := slice.Group(Consumers(c), func(line Consumer) string { return line.Resource })
	out := map[string]audience{}
	for _, s := range sorted.Values(all.byID) {
		if !isRouted(s.Resource) && freed[s.ID] == "" {
			continue
		}
		gets := audience{profiles: map[string]bool{}, stores: map[string]bool{s.ID: true}}
		out[s.ID] = gets
		for _, there := range all.outlets(s, freed[s.ID]) {
			if there.Stream == "" {
				for _, g := range grants.Overlapping(there.subjects.In(there.Account)) {
					if g.kind == contract.OpSubscribe {
						gets.profiles[g.profile] = true
					}
				}
				continue
			}
			id := all.byPlace[there.Place].ID
			gets.stores[id] = true
			for _, line := range readers[id] {
				if subject.AnyOverlap(line.Reach(), []subject.Pattern{there.subjects}) {
					gets.profiles[line.Profile] = true
				}
			}
		}
	}
	return out
}

// outlets returns where the messages go after the routes of a store have renamed them.
func (all *stores) outlets(s *store, freed subject.Pattern) []elsewhere {
	republished := slice.Map(s.subjects, func(p subject.Pattern) subject.Pattern {
		return contract.Rerouted(s.Resource, contract.KeyRepublish, p)
	})
	stored := []subject.Pattern{contract.Rerouted(s.Resource, contract.KeyTransform, ">")}
	if freed != "" {
		stored = append(stored, s.holds(freed)...)
	}
	return append(all.onward(travel.Place{Account: s.account}, republished), all.onward(s.place(), stored)...)
}

func (all *stores) onward(at travel.Place, subjects []subject.Pattern) (out []elsewhere) {
	for _, v := range all.flows.Onward(at, slices.DeleteFunc(subjects, func(p subject.Pattern) bool { return p == "" })) {
		for g := range v.May.Allows(subject.Pub) {
			if !v.Entrance {
				out = append(out, elsewhere{Place: v.Place, subjects: g.Pattern})
			}
		}
	}
	return out
}

// rerouted names the profiles that get messages through a route which is new, changed or wider on its way, or did not reach them before.
func rerouted(diff []Item, old, next *contract.Contract) (notes []Item) {
	was := receivers(contract.Renamed(old, next), nil)
	freed := map[string]subject.Pattern{}
	widened := map[string]bool{}
	for _, item := range diff {
		widens := slices.Contains([]string{contract.KeyRepublish, contract.KeyTransform, "subjects", "sources"}, item.Key)
		if item.AboutStore() && item.Mark == Add && widens && !item.Part {
			widened[item.Name] = true
		}
		if item.AboutStore() && item.Key == contract.KeyTransform && item.Mark == Remove {
			widened[item.Name] = true
			source, _ := contract.RouteOf(old.Resources[item.Name], item.Key)
			freed[item.Name] = subject.Pattern(source)
		}
	}
	is := receivers(next, freed)
	for _, id := range sorted.Keys(is) {
		kind := KindStream
		if next.Resources[id].Bucket {
			kind = KindBucket
		}
		wider := slices.ContainsFunc(sorted.Keys(is[id].stores), func(store string) bool { return widened[store] })
		fresh := slice.Filter(sorted.Keys(is[id].profiles), func(profile string) bool { return wider || !was[id].profiles[profile] })
		notes = append(notes, reaching(kind, id, "under their new subjects, its messages can now reach ", fresh)...)
	}
	return notes
}
