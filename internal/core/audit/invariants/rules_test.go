package invariants_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The index finds the same families as package subject, for random families and entries in both directions.
func TestIndex(t *testing.T) {
	alphabet := []string{"a", "b", "*"}
	r, found := rand.New(rand.NewPCG(5, 6)), 0
	c := Placed(t, AppContract(t), "")
	for range 3000 {
		families := RandomList(r, alphabet)
		var list []*contract.Invariant
		for _, f := range families {
			list = append(list, &contract.Invariant{Code: f, Kind: audit.KindNever, Families: []contract.Template{Tmpl(t, f)}})
		}
		rules := invariants.Resolve(c, "main", list...)
		for _, e := range RandomList(r, alphabet) {
			for _, dir := range subject.Dirs {
				g, h := subject.Allow(dir, subject.Pattern(e)), &grantee.Grantee{}
				h.Pub.AllowNone, h.Sub.AllowNone = true, true
				*h.List(dir) = subject.List{Allow: []subject.Entry{g.Entry}}
				want := slices.DeleteFunc(slices.Clone(families), func(f string) bool { return !subject.Overlaps(g.Wide(), subject.Pattern(f)) })
				var got []string
				for _, hit := range rules.Run(h) {
					got = append(got, hit.Code)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("families %q, %s %s: got %v, want %v", families, dir, e, got, want)
				}
				found += len(want)
			}
		}
	}
	if found < 1000 {
		t.Errorf("%d overlaps, want many", found)
	}
}

// violator returns a holder that breaks the rule. It is granted a whole family in both directions.
func violator(c *grantee.Contract, r *invariants.Rule, family subject.Pattern) *grantee.Grantee {
	tags, list := map[string]string{}, []string{string(family)}
	if len(r.Profiles) > 0 {
		tags["profile"] = r.Profiles[0]
	}
	if r.Kind == audit.KindDisjoint {
		for _, other := range r.Subjects {
			list = append(list, string(other.Pattern))
		}
	}
	h := publisher(c, tags, list, nil)
	h.Sub, h.Source = h.Pub, grantee.Compiled
	switch r.Kind {
	case audit.KindPlacement:
		h.Account = "elsewhere"
	case audit.KindDenyPresent:
		if h.Account = r.Account; h.Account == "" {
			h.Account = c.Placed.Account(h.Profile.Name, h.Profile.Home)
		}
	}
	return h
}

// Every family of every shipped invariant can be violated, in each topology.
func TestShippedInvariantsFire(t *testing.T) {
	fired, declared := 0, 0
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			placed := Placed(t, c, topology.Name)
			rules := invariants.Resolve(placed, "main", c.Invariants...)
			for _, r := range rules.All {
				if found := declaredFault(t, c, topology, r); found != nil {
					if len(hitsWith(found, r.Code)) == 0 {
						t.Errorf("%s %s: %s does not fire on a changed declaration", c.Name, topology.Name, r.Code)
					}
					declared++
				} else if len(r.Subjects) == 0 && r.Kind != audit.KindNoDeputy { // TestShippedNoDeputy covers that kind
					t.Errorf("%s %s: nothing tries %s of kind %s", c.Name, topology.Name, r.Code, r.Kind)
				}
				for _, family := range r.Subjects {
					if len(hitsWith(rules.Run(violator(placed, r, family.Pattern)), r.Code)) == 0 {
						t.Errorf("%s %s: %s of %s does not fire", c.Name, topology.Name, r.Code, family.Pattern)
					}
					fired++
				}
			}
		}
	}
	if fired < 300 || declared < 50 {
		t.Errorf("tried %d families and %d declarations, want those of every invariant", fired, declared)
	}
}

// declaredFault breaks one declaration that a rule covers, and returns the hits for the changed contract. It returns nil if the rule covers
// no declaration.
func declaredFault(t *testing.T, c *contract.Contract, topology *contract.Topology, r *invariants.Rule) []checks.Hit {
	t.Helper()
	changed, place := *c, *topology
	switch {
	case r.Kind == audit.KindSetting:
		res := *c.Resources[r.On[0]]
		res.Config, res.Protect = maps.Clone(res.Config), nil
		for key := range r.Settings {
			res.Config[key] = "changed"
		}
		res.Subjects, res.Update, res.Delete, res.Closed = []contract.Template{Tmpl(t, "elsewhere")}, !res.Update, !res.Delete, !res.Closed
		changed.Resources = maps.Clone(c.Resources)
		changed.Resources[res.ID] = &res
	case r.Kind == audit.KindPlacement && len(r.On)+len(r.Profiles) > 0 && len(r.Families) == 0:
		place.Place = maps.Clone(place.Place)
		place.Accounts = append(slices.Clone(place.Accounts), "elsewhere")
		place.Place[slices.Concat(r.On, r.Profiles)[0]] = "elsewhere"
		changed.Topologies = []*contract.Topology{&place}
	case r.Kind == audit.KindLifetime:
		profile := *c.Profiles["agent"]
		if profile.Lifetime = (contract.Lifetime{Class: r.Class, Default: 2 * r.Max}); len(r.Profiles) > 0 {
			profile = *c.Profiles[r.Profiles[0]]
			profile.Lifetime = contract.Lifetime{Class: r.Class, Default: 2 * r.Max}
		}
		changed.Profiles = maps.Clone(c.Profiles)
		changed.Profiles[profile.Name] = &profile
	default:
		return nil
	}
	placed := Placed(t, &changed, topology.Name)
	return append([]checks.Hit{}, invariants.Resolve(placed, "main", r.Invariant).RunDeclared(placed)...)
}
