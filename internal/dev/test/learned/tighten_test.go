//go:build integration

package learned_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/learncmd"
	"github.com/cotalctl/cotalctl/internal/cli/policycmd"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// target is where the user is defined. String shows that when a case fails.
type target interface {
	fmt.Stringer
	source() string         // what init --from reads
	label() string          // the login, as a server logs it
	aim(*applycmd.ApplyCmd) // sets the flags that select the target
	handOver() bool         // gives the program a new credential, if it needs one
	load() *oracle
}

var (
	targets  = map[string]func(world, drawer, jwt.Permissions, string) target{"conf": newConfTarget, "nsc": newNscTarget}
	paths    = []string{"coarse", "coarse fine", "fine", "fine fine"}
	waysBack = []string{"--as-found", "the old file", "--previous"}
)

func TestTightening(t *testing.T) {
	t.Setenv("NSC_HOME", t.TempDir())
	const usualCases = 40
	const workers = 4 // a case spends much of its time waiting for servers to start
	results := make([][]string, casesOr(usualCases))
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			for i := worker; i < len(results); i += workers {
				seed := *firstCase + uint64(i)
				t.Run(fmt.Sprint(seed), func(t *testing.T) { results[i] = tightenCase(t, seed) })
			}
		})
	}
	running.Wait()
	counts := map[string]int{}
	for _, outcome := range slices.Concat(results...) {
		counts[outcome]++
	}
	for _, outcome := range sorted.Keys(counts) {
		t.Logf("%5d %s", counts[outcome], outcome)
	}
	if counts["conf: cases"]+counts["nsc: cases"] < usualCases {
		return
	}
	for kind := range targets {
		for _, outcome := range slices.Concat(paths, waysBack, []string{"again", "access shrank", "a refusal was recorded"}) {
			if n := counts[kind+": "+outcome]; n < max(1, counts[kind+": cases"]/10) {
				t.Errorf("%s: only %d of %d cases got through %q, which shows too little", kind, n, counts[kind+": cases"], outcome)
			}
		}
	}
}

// The properties say nothing unless the oracle sees what the lines would grant without their ceiling.
func TestOracleSeesGain(t *testing.T) {
	t.Setenv("NSC_HOME", t.TempDir())
	tenant := jwt.Permission{Allow: []string{"tenant.17.>", "jobs.>"}, Deny: []string{"jobs.secret"}}
	run := []step{{verb: "pub", subject: "tenant.17.a"}, {verb: "sub", subject: "jobs.>"}}
	for kind := range targets {
		t.Run(kind, func(t *testing.T) {
			c := newTightening(t, drawer{rand.New(rand.NewPCG(1, 1))}, kind, jwt.Permissions{Pub: tenant, Sub: tenant}, "")
			c.runs = [][]step{run, run}
			c.tighten("coarse")
			emptied := must.Get(yamledit.Set([]byte(c.read("policy.yaml")), []string{"profiles", c.profile(), "at_most"}, "{}"))
			c.write("policy.yaml", string(emptied))
			c.apply("apply without a ceiling", applycmd.ApplyCmd{File: c.path("policy.yaml"), Force: true})
			gained, _ := compare(c.found, c.load(), run)
			if unseen := without([]string{"publish tenant.z", "subscribe jobs.secret ", "receive jobs.secret "}, gained); len(unseen) > 0 {
				t.Errorf("the oracle does not see %q, only %q", unseen, gained)
			}
		})
	}
}

// tightenCase returns what became of the case.
func tightenCase(t *testing.T, seed uint64) []string {
	d := drawer{rand.New(rand.NewPCG(seed, 1))}
	kind := "conf"
	if seed%5 == 0 {
		kind = "nsc"
	}
	shared := d.pick("", "", "acme.", "acme.eu.")
	c := newTightening(t, d, kind, d.permissions(shared), shared)
	c.runs = d.runs(5, shared)
	if !c.thereAndBack(paths[seed%4]) || seed%3 != 0 {
		return sorted.Set(c.outcomes)
	}
	c.write("policy.yaml", c.read("old.yaml"))
	if c.thereAndBack(d.pick(paths...)) {
		c.count("again")
	}
	return sorted.Set(c.outcomes)
}

// tightening is one user on its way.
type tightening struct {
	world
	target
	d          drawer
	kind       string
	runs       [][]step // learn never sees the last
	recorded   int      // the number of runs that it has seen
	found, now *oracle
	outcomes   []string
	transcript strings.Builder
}

func newTightening(t *testing.T, d drawer, kind string, p jwt.Permissions, shared string) *tightening {
	c := &tightening{world: world{t: t, dir: t.TempDir()}, d: d, kind: kind}
	c.target = targets[kind](c.world, d, p, shared)
	c.note("the target as found", c.String())
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("\n%s--- the policy\n%s--- the target\n%s", &c.transcript, c.read("policy.yaml"), c.target)
		}
	})
	c.count("cases")
	c.found = c.load()
	c.now = c.found
	code, out := c.run(func(a *app.App) error {
		a.Given = map[string]bool{"from": true}
		return (&policycmd.InitCmd{Dir: c.path("policy.yaml"), From: c.source()}).Run(a)
	})
	if code != 0 {
		t.Fatalf("init --from: exit %d:\n%s", code, out)
	}
	c.write("old.yaml", c.read("policy.yaml"))
	c.wantNothingToDo("the first apply", applycmd.ApplyCmd{File: c.path("policy.yaml")})
	return c
}

func (c *tightening) count(outcome string)    { c.outcomes = append(c.outcomes, c.kind+": "+outcome) }
func (c *tightening) note(title, text string) { fmt.Fprintf(&c.transcript, "--- %s\n%s", title, text) }

// profile returns the name that init has given to the user's profile.
func (c *tightening) profile() string {
	found := contract.AsFound(must.Get(matrix.LoadFile(c.path("old.yaml"))))
	own := func(f contract.Found) bool { return !slices.Contains([]string{"peer", "web", "ops"}, f.Profile) }
	return found[slices.IndexFunc(found, own)].Profile
}

// apply wants exit code 0, except from the run after which an old credential waits to be revoked.
func (c *tightening) apply(what string, given applycmd.ApplyCmd) string {
	cmd := given
	cmd.Yes = true
	cmd.Out = c.path("creds")
	cmd.Output = "text"
	cmd.Timeout = flags.WaitFlag(time.Minute)
	c.aim(&cmd)
	code, out := c.run(cmd.Run)
	c.note(what, out)
	want := 0
	if c.handOver() {
		want = exit.CodeFindings
	}
	if code != want {
		c.t.Fatalf("%s: exit %d, want %d:\n%s", what, code, want, out)
	}
	if want != 0 {
		return c.apply(what+", repeated", given)
	}
	return out
}

func (c *tightening) wantNothingToDo(what string, cmd applycmd.ApplyCmd) {
	before := c.String()
	if out := c.apply(what, cmd); !strings.Contains(out, "nothing to do") {
		c.t.Fatalf("%s has something to do:\n%s", what, out)
	}
	if diff := cmp.Diff(before, c.String()); diff != "" {
		c.t.Fatalf("%s changed the target (-before +after):\n%s", what, diff)
	}
}

// learn records the next run under the permissions in force. It grants what was refused, so that only the ceiling can hold that back.
func (c *tightening) learn(how string) int {
	run := c.runs[c.recorded]
	done := c.now.play(run)
	if slices.Contains(done, false) {
		c.count("a refusal was recorded")
	}
	c.write("nats.log", traceOf(c.recorded, c.label(), run, done))
	c.recorded++
	cmd := &learncmd.LearnCmd{Args: []string{c.path("nats.log")}, Policy: c.path("policy.yaml"), Profile: c.profile(), Yes: true}
	cmd.Coarse = how == "coarse"
	cmd.Output = "text"
	if !slices.Equal(done, c.found.play(run)) || c.d.percent(50) {
		cmd.Grant = []string{"refused"}
	}
	code, out := c.run(func(a *app.App) error { return cmd.Run(a, &kong.Context{}) })
	c.note("the log", c.read("nats.log"))
	c.note(fmt.Sprintf("learn, %s, --grant %v: exit %d", how, cmd.Grant, code), out)
	if code != 0 && code != exit.CodeFindings {
		c.t.Fatalf("learn, %s: exit %d:\n%s", how, code, out)
	}
	c.followAdvice(out)
	return code
}

// rootAdvice is printed if a word is taken for the name of a family. After a family of the habits, that word may be an id without digits,
// which one run cannot tell from a name.
var rootAdvice = regexp.MustCompile(`if that word can change, write (\S*(?:orders|tenant|jobs|\b[st])\b\S*\.>) in use`)

// followAdvice widens the use line as learn has advised.
func (c *tightening) followAdvice(out string) {
	advice := rootAdvice.FindStringSubmatch(out)
	if advice == nil || c.read("policy.yaml") == c.read("old.yaml") {
		return
	}
	c.count("a family was taken for the root")
	for _, op := range []string{"publish", "subscribe"} {
		change := yamledit.Change{Path: []string{"profiles", c.profile(), "use"}, Value: "{" + op + ": " + advice[1] + "}"}
		c.write("policy.yaml", string(must.Get(yamledit.Apply([]byte(c.read("policy.yaml")), change))))
	}
}

// tighten takes the steps of a path, and returns how many it has applied.
func (c *tightening) tighten(path string) (applied int) {
	first := c.recorded
	for i, how := range strings.Fields(path) {
		code := c.learn(how)
		if c.read("policy.yaml") == c.read("old.yaml") {
			c.count(fmt.Sprintf("learn writes nothing, exit %d", code))
			return applied
		}
		c.apply("apply after "+how, applycmd.ApplyCmd{File: c.path("policy.yaml")})
		applied++
		before := c.now
		if lost := c.wantNoGain(how); len(lost) > 0 {
			c.count("access shrank")
		}
		if path == "coarse fine" && i == 1 && code == 0 {
			c.wantFamiliesKept(before)
		}
		c.wantStoreRefused(how)
		if code != 0 {
			c.count("learn exits with 3 in " + path)
			return applied
		}
		for _, run := range c.runs[first:c.recorded] {
			c.wantRuns(fmt.Sprintf("step %d of %q: a recorded run", i+1, path), run)
		}
		if how == "coarse" || i > 0 {
			c.wantRuns(fmt.Sprintf("step %d of %q: a run with new ids", i+1, path), c.runs[len(c.runs)-1])
		}
	}
	c.count(path)
	return applied
}

// thereAndBack reports whether there was a step to undo.
func (c *tightening) thereAndBack(path string) bool {
	applied := c.tighten(path)
	if applied == 0 {
		return false
	}
	way := c.d.IntN(2)
	if applied == 1 && c.d.percent(60) {
		way = 2
	}
	old := applycmd.ApplyCmd{File: c.path("old.yaml")}
	c.apply(waysBack[way], []applycmd.ApplyCmd{{AsFound: []string{c.profile()}}, old, {Previous: true}}[way])
	if lost := c.wantNoGain(waysBack[way]); len(lost) > 0 {
		c.t.Fatalf("%s does not give back %q", waysBack[way], lost)
	}
	further := old
	if waysBack[way] != "the old file" { // unlike the old file, the flags keep learned stores
		further.File = ""
		further.Stored = true
	}
	c.wantNothingToDo("apply after "+waysBack[way], further)
	c.count(waysBack[way])
	return true
}

// wantNoGain loads the target, and returns what the user has lost since it was found.
func (c *tightening) wantNoGain(what string) []string {
	c.now = c.load()
	gained, lost := compare(c.found, c.now, c.runs[c.recorded-1])
	if len(gained) > 0 {
		c.t.Fatalf("%s gains %q", what, gained)
	}
	never := cmp.Transformer("never", func(d time.Duration) int64 { return int64(max(d, -1)) }) // all negative times mean that
	if diff := cmp.Diff(c.found.terms, c.now.terms, cmpopts.EquateEmpty(), never); diff != "" {
		c.t.Fatalf("%s changes the terms (-found +now):\n%s", what, diff)
	}
	return lost
}

// wantFamiliesKept fails if the fine step has opened one of the program's own kind of subjects that the coarse step had closed.
func (c *tightening) wantFamiliesKept(coarse *oracle) {
	gained, _ := compare(coarse, c.now, c.runs[c.recorded-1])
	if gained = slices.DeleteFunc(gained, func(probe string) bool { return strings.ContainsAny(probe, "$_") }); len(gained) > 0 {
		c.t.Errorf("the fine step opens %q", gained)
	}
}

// wantStoreRefused tries a bucket that no habit names.
func (c *tightening) wantStoreRefused(what string) {
	for _, subj := range []string{"$JS.API.STREAM.INFO.KV_foreign", "$JS.API.CONSUMER.LIST.KV_foreign", "$JS.API.DIRECT.GET.KV_foreign", "$KV.foreign.a"} {
		if c.now.play([]step{{verb: "pub", subject: subj}})[0] {
			c.t.Errorf("%s allows %s", what, subj)
		}
	}
}

func (c *tightening) wantRuns(what string, run []step) {
	works := c.now.play(run)
	for i, worked := range c.found.play(run) {
		if worked && !works[i] {
			c.t.Errorf("%s can no longer %s %s %s", what, run[i].verb, run[i].subject, run[i].queue)
			return
		}
	}
}
