package compile_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// credential lists the subjects that one holder may write as one profile.
type credential struct {
	profile string
	writes  []subject.Pattern
}

var writing = []string{"cotal.", "$KV.", "$JS.API.CONSUMER.CREATE.", "$JS.API.CONSUMER.INFO.", "$JS.API.CONSUMER.MSG.NEXT.",
	"$JS.API.CONSUMER.DELETE.",
	"$JS.ACK."}

// writesOf returns the entries that name application subjects, keys or a consumer. It leaves out the API of whole streams, which trusted
// principals share.
func writesOf(set *compile.PermissionSet) []subject.Pattern {
	var out []subject.Pattern
	for _, e := range set.Pub.Allow {
		for _, prefix := range writing {
			if strings.HasPrefix(e.Pattern, prefix) {
				out = append(out, subject.Pattern(e.Pattern))
			}
		}
	}
	return out
}

// holdersOf compiles the profiles for self, with other as the identity that they call and act for.
func holdersOf(t rapid.TB, c *contract.Contract, topology *contract.Topology, profiles []string, self, other identity) []credential {
	t.Helper()
	var out []credential
	for _, p := range sorted.Values(c.Profiles) {
		if p.Home == contract.SystemAccount || len(profiles) > 0 && !slices.Contains(profiles, p.Name) {
			continue
		}
		for _, values := range self.inputs(c, p, other) {
			s, err := compile.NewScope(c, topology, p, compile.Input{Values: values})
			if err != nil {
				t.Fatalf("%s: %v", p.Name, err)
			}
			held := credential{profile: p.Name}
			for _, account := range compile.Accounts(c, topology, p) {
				set, err := compile.Compile(s, account)
				if err != nil {
					t.Fatalf("%s: %v", p.Name, err)
				}
				held.writes = append(held.writes, writesOf(set)...)
			}
			out = append(out, held)
		}
	}
	return out
}

// overlapsOf calls yield for each overlapping pair of entries of two holders.
func overlapsOf(a, b []credential, yield func(x, y subject.Pattern, who string)) (pairs int) {
	for _, h := range a {
		for _, g := range b {
			for _, x := range h.writes {
				for _, y := range g.writes {
					pairs++
					if subject.Overlaps(x, y) {
						yield(x, y, h.profile+" and "+g.profile)
					}
				}
			}
		}
	}
	return pairs
}

// comparison records what was compared for one difference between holders.
type comparison struct {
	apart
	c        *contract.Contract
	topology *contract.Topology
	needed   map[string]bool
	profiles map[string]int // the number of entries compared, by profile
	cases    int
	pairs    int
}

// holds checks that the subjects that two identities write are disjoint, in both directions.
func (k *comparison) holds(t rapid.TB, one, two identity) {
	t.Helper()
	mine, theirs := holdersOf(t, k.c, k.topology, k.apart.profiles, one, two), holdersOf(t, k.c, k.topology, k.others(), two, one)
	k.cases++
	k.pairs += overlapsOf(mine, theirs, func(x, y subject.Pattern, who string) {
		for _, s := range k.shared {
			if f := one.pattern(s.family); subject.Covers(f, x) && subject.Covers(f, y) {
				k.needed[s.family] = true
				return
			}
		}
		hit, _ := subject.Intersect(x, y)
		t.Errorf("%s\nand %s\n%s: %s and %s both admit %s", one, two, who, x, y, hit.Witness())
	})
	for _, h := range mine {
		k.profiles[h.profile] += len(h.writes)
	}
}

// TestHoldersAreDisjoint checks that two holders write no common subject, apart from deliberate shares. Their names have the maximum length
// and differ as little as possible. It uses the topology single, with one account.
func TestHoldersAreDisjoint(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	topology, _ := c.Topology("single")
	for _, a := range aparts {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			k := &comparison{apart: a, c: c, topology: topology, needed: map[string]bool{}, profiles: map[string]int{}}
			for _, pair := range a.table {
				one := rapid.Custom(drawIdentity).Example(0)
				two := one
				two.connID = one.connID[1:]
				pair(&one, &two)
				k.holds(t, one, two)
			}
			if t.Failed() {
				return
			}
			seeded.Check(t, func(rt *rapid.T) {
				one := drawIdentity(rt)
				two := one
				a.differ(rt, &one, &two)
				two.connID = near(rt, one.connID, wordChars+"-", 22)
				k.holds(rt, one, two)
			})
			for _, s := range a.shared {
				if !k.needed[s.family] {
					t.Errorf("%s is shared (%s), but nobody shares it", s.family, s.why)
				}
			}
			for _, name := range a.profiles {
				if k.profiles[name] == 0 && name != "activator" { // the exception writes nothing, but its watch names a consumer
					t.Errorf("profile %s was not compared", name)
				}
			}
			if k.pairs == 0 {
				t.Errorf("compared no entries")
			}
			t.Logf("%d pairs of holders, %d pairs of entries, %d profiles", k.cases, k.pairs, len(k.profiles))
		})
	}
}

// TestOneHolderOverlapsItself is the positive control: a second credential of the same holder, with another inbox, overlaps everything that
// the first writes.
func TestOneHolderOverlapsItself(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	topology, _ := c.Topology("single")
	entries := 0
	seeded.Check(t, func(rt *rapid.T) {
		one := drawIdentity(rt)
		two := one
		two.connID = near(rt, one.connID, wordChars+"-", 22)
		mine, theirs := holdersOf(t, c, topology, nil, one, one), holdersOf(t, c, topology, nil, two, one)
		for i, h := range mine {
			own := map[subject.Pattern]bool{}
			overlapsOf(mine[i:i+1], theirs[i:i+1], func(x, _ subject.Pattern, _ string) { own[x] = true })
			if len(own) != len(distinct(h.writes)) {
				rt.Errorf("%s: %d of %d entries overlap those of a second credential", h.profile, len(own), len(h.writes))
			}
			entries += len(own)
		}
	})
	if entries < 1000 {
		t.Errorf("compared %d entries, want at least 1000", entries)
	}
}

func distinct(ps []subject.Pattern) map[subject.Pattern]bool {
	out := map[subject.Pattern]bool{}
	for _, p := range ps {
		out[p] = true
	}
	return out
}

// inputs are the parameters of a profile for this identity, once per choice that gives other subjects.
func (id identity) inputs(c *contract.Contract, p *contract.Profile, other identity) []map[string]any {
	values := map[string]any{"space": id.space}
	known, sample := id.known(c, other), compile.Samples(c, p, id.space, 0)[0].Input.Values
	for _, param := range p.Params {
		if v, ok := known[param.Name]; ok && p.Name != "storage-notifier" { // it has one fixed identity
			values[param.Name] = v
		} else if !param.Optional && param.Default == nil {
			values[param.Name] = sample[param.Name]
		}
	}
	out := []map[string]any{values}
	with := func(name string, vs ...any) {
		out = nil
		for _, v := range vs {
			m := maps.Clone(values)
			m[name] = v
			out = append(out, m)
		}
	}
	switch {
	case p.Family != nil:
		var kinds []any
		for _, k := range sorted.Values(c.Kinds) {
			if k.Split && k.Readable {
				kinds = append(kinds, k.Name)
			}
		}
		with(p.Family.Param, kinds...)
	case p.Name == "redeemed": // each of its targets must name an owner
		with("capabilities", id.conferred(other))
	case p.Name == "drain-applier":
		with("commit", id.commits(other)...)
	case p.Name == "drain-canceller":
		with("completion", id.completions(other)...)
	}
	return out
}

// pattern fills this identity into a subject pattern.
func (id identity) pattern(family string) subject.Pattern {
	return subject.Pattern(strings.NewReplacer("<space>", id.space, "<owner>", id.owner, "<actor>", id.actor, "<uid>", id.uid, "<role>",
		id.role, "<pool>", id.pool, "<run>", id.run, "<gid>", id.gid, "<n>", id.n,
		"<e>", strings.ReplaceAll(id.endpoint, ".", "_")).Replace(family))
}

// String describes the identity in a failure message.
func (id identity) String() string {
	return fmt.Sprintf("space %s, %s.%s.%s, endpoint %s, instance %s", id.space, id.owner, id.actor, id.uid, id.endpoint, id.instance)
}
