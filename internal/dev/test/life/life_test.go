//go:build integration && long && linux

package life_test

import (
	"cmp"
	"iter"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// runner runs lists of steps, each in a new world.
type runner struct {
	t        *testing.T
	scenario *scenario
	programs programs
	servers  int
	without  []string
}

func (r runner) run(steps func(*world) iter.Seq[step]) *world {
	w := newWorld(r.t, r.scenario, r.programs, r.servers)
	defer w.close()
	if w.conclude(r.scenario.begin(w)) {
		for s := range steps(w) {
			if !w.do(s) {
				break
			}
		}
	}
	w.lived = w.clock.age()
	return w
}

func (r runner) replay(steps []step) *world {
	return r.run(func(*world) iter.Seq[step] { return slices.Values(steps) })
}

func TestLife(t *testing.T) {
	without := list("LIFE_WITHOUT", "")
	for _, name := range without {
		_, ofTeam := scenarios["team"].kindNamed(name) // it has all kinds of a policy
		_, ofPlane := scenarios["plane"].kindNamed(name)
		if !ofTeam && !ofPlane || name == "day" {
			t.Fatalf("LIFE_WITHOUT: %q is not a kind of step that can be left out", name)
		}
	}
	p := build(t, cmp.Or(os.Getenv("LIFE_SOURCE"), "../../../.."))
	spaces := "policy,team,plane"
	if os.Getenv("LIFE_STEPS") != "" {
		spaces = "policy"
	}
	for _, space := range list("LIFE_SPACE", spaces) {
		for _, servers := range list("LIFE_SERVERS", "1,3") {
			t.Run(space+"-"+servers, func(t *testing.T) {
				r := runner{t, scenarios[space], p, natstest.Must(strconv.Atoi(servers))(t), without}
				switch steps := os.Getenv("LIFE_STEPS"); {
				case r.scenario == nil:
					t.Fatalf("LIFE_SPACE must be policy, team or plane, not %s", space)
				case r.servers != 1 && r.servers != 3:
					t.Fatalf("LIFE_SERVERS must be 1 or 3, not %d", r.servers)
				case steps != "":
					r.checkSteps(steps)
				case os.Getenv("LIFE_SEEDS") != "":
					r.checkSeeds()
				default:
					for _, steps := range histories[space] {
						r.checkSteps(steps)
					}
					r.checkSeeds()
				}
			})
		}
	}
}

func (r runner) checkSteps(steps string) {
	w := r.replay(natstest.Must(r.scenario.parseSteps(steps))(r.t))
	for _, f := range w.faults {
		r.t.Error(r.shrink(f, duration(r.t, "LIFE_SHRINK", "0s")).describe())
	}
	if len(w.faults) == 0 {
		r.t.Logf("no fault in %q:\n%s", steps, strings.Join(w.transcript, "\n"))
	}
}

// checkSeeds runs the seeds, and then shrinks the shortest finding of each kind.
func (r runner) checkSeeds() {
	t := r.t
	length := time.Duration(natstest.Must(strconv.ParseFloat(cmp.Or(os.Getenv("LIFE_YEARS"), "1"), 64))(t) * float64(year))
	limit := duration(t, "LIFE_SHRINK", "5m")

	shortest, start := map[string]finding{}, time.Now()
	allowed := duration(t, "LIFE_FOR", "0s")
	timeIsUp := func() bool { return allowed > 0 && time.Since(start) > allowed }
	var steps int
	var years float64
	for _, seed := range seeds(t) {
		if timeIsUp() {
			break
		}
		w := r.run(func(w *world) iter.Seq[step] {
			return func(yield func(step) bool) {
				draw(w, seed, length, r.without)(func(s step) bool { return !timeIsUp() && yield(s) })
			}
		})
		steps, years = steps+len(w.steps), years+days(w.lived)/days(year)
		t.Logf("seed %d: %d steps, %.0f days, %d credentials, %d commands repeated",
			seed, len(w.steps), days(w.lived), len(w.credentials), w.repeated)
		for _, f := range w.faults {
			t.Errorf("seed %d, step %d: %s", seed, len(f.steps), f.summary())
			if other, ok := shortest[f.kind]; !ok || len(f.steps) < len(other.steps) {
				shortest[f.kind] = f
			}
		}
	}
	t.Logf("%.1f simulated years in %d steps, %.1f steps a second", years, steps, float64(steps)/time.Since(start).Seconds())
	for _, kind := range slices.Sorted(maps.Keys(shortest)) {
		t.Log(r.shrink(shortest[kind], limit).describe())
	}
}

func duration(t *testing.T, name, otherwise string) time.Duration {
	return natstest.Must(time.ParseDuration(cmp.Or(os.Getenv(name), otherwise)))(t)
}

func seeds(t *testing.T) (all []uint64) {
	for _, text := range list("LIFE_SEEDS", "1-4") {
		first, last, _ := strings.Cut(text, "-")
		end := natstest.Must(strconv.ParseUint(cmp.Or(last, first), 10, 63))(t)
		for seed := natstest.Must(strconv.ParseUint(first, 10, 63))(t); seed <= end; seed++ {
			all = append(all, seed)
		}
	}
	return all
}

// list splits an environment variable at its commas.
func list(name, otherwise string) []string {
	return strings.FieldsFunc(cmp.Or(os.Getenv(name), otherwise), func(r rune) bool { return r == ',' })
}
