//go:build integration

package change

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

var (
	changeCount     = flag.Int("changes", 30, "changes for each target of TestChange")
	changeSeed      = flag.Uint64("seed", 0, "seed of the first history of TestChange, in place of RAPID_SEED or 1; each further history takes the next number")
	changeKeepGoing = flag.Bool("keep-going", false, "TestChange goes on after a failure, and shrinks one failure of each kind")
	changeKinds     = flag.String("shrink", "", "TestChange shrinks only the failures whose kind contains this text")
)

// changesPerHistory spreads the cost of a new server, and lets edits return to earlier versions.
const changesPerHistory = 10

// Counts with a special meaning.
const (
	changeApplyTime     = "microseconds in apply"
	changeNamedConsumer = "exit 3 that names a consumer"
	changeNamedHarmless = "exit 3 that names a consumer, but no user got a forbidden message"
)

// changeFinding is the shortest failure of one kind, and where that kind was seen.
type changeFinding struct {
	changeFailure
	target string
	seed   uint64
	seeds  map[string][]uint64 // by target
}

// TestChange applies random edits of random policies to a real server with real clients, in each target of apply. After exit 0 no user
// may receive or publish what the new policy forbids, and every user can do what it grants. After any exit, no stored message is gone
// without --force, and nothing foreign has changed without --adopt. The plan names the live subscriptions that end, and no others.
// The test knows apply only by its command line, exit code and JSON.
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/change -run 'TestChange$' -v -changes 2000 -keep-going -timeout 1h
//	go test -tags integration ./cmd/cotalctl/internal/seeded/change -run 'TestChange$/nsc' -seed 17 -changes 10    # one history again
func TestChange(t *testing.T) {
	t.Parallel()
	if *changeCount > 100 {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	findings := map[string]*changeFinding{}
	for _, target := range changeTargetNames {
		t.Run(target, func(t *testing.T) { changeExplore(t, target, findings) })
	}
	for _, kind := range slices.Sorted(maps.Keys(findings)) {
		f := findings[kind]
		if strings.Contains(kind, *changeKinds) {
			f.changeFailure = changeShrink(t, f.target, f.changeFailure)
		}
		t.Errorf("\n=== %s\nseeds: %v\nagain: -run 'TestChange$/%s' -seed %d -changes %d -keep-going\n%s\n", kind, f.seeds, f.target, f.seed,
			changesPerHistory, f.log)
	}
}

func changeExplore(t *testing.T, target string, findings map[string]*changeFinding) {
	counts, start := map[string]int{}, time.Now()
	for seed := cmp.Or(*changeSeed, tier.Seed()); counts["changes"] < *changeCount; seed++ {
		if len(findings) > 0 && !*changeKeepGoing {
			t.Skip("stopped at the first failure")
		}
		counts["histories"]++
		for _, failure := range changePlay(t, target, counts, func(w *changeWorld) { w.playRandom(seed) }) {
			f := findings[failure.kind]
			if f == nil {
				f = &changeFinding{seeds: map[string][]uint64{}}
				findings[failure.kind] = f
			}
			if f.seeds[target] = append(f.seeds[target], seed); f.kind == "" || len(failure.steps) < len(f.steps) {
				f.changeFailure, f.target, f.seed = failure, target, seed
			}
		}
		if counts["changes"] == 0 {
			t.Fatal("the target cannot be set up")
		}
	}
	changeReport(t, counts, time.Since(start))
}

// newDice returns the main random source of a history. A second one draws the extras: exports, more subscribers, unreadable stores and
// --force-only. Draw any new kind of step from that one, so that the seeds of TestRareHistories keep their histories.
func (w *changeWorld) newDice(seed uint64) *changeDice {
	target := uint64(slices.Index(changeTargetNames, w.target.name))
	if !w.basic {
		w.extra = &changeDice{Rand: rand.New(rand.NewPCG(seed, ^target))}
	}
	return &changeDice{Rand: rand.New(rand.NewPCG(seed, target))}
}

// playRandom draws a history while it plays it. Most edits start from the policy in force, so that a refusal does not spoil the rest.
func (w *changeWorld) playRandom(seed uint64) {
	d := w.newDice(seed)
	for w.target.name != "dir" && d.chance(25) {
		w.do(changeStep{Stranger: d.stranger(changePolicy{})})
	}
	for range changesPerHistory {
		if len(w.failures) > 0 && !*changeKeepGoing {
			return
		}
		if len(w.inForce.Profiles) == 0 {
			w.do(d.apply(d.policy(w.target.name == "dir" && d.chance(50))))
			continue
		}
		for _, step := range d.activity(w.inForce) {
			if step.Mint != nil {
				step.Mint.Elsewhere = seed%2 == 1 // for the whole history, because one user in the store shows apply the tags of all
			}
			w.do(step)
		}
		for _, step := range w.extra.subscribers(w.inForce) {
			w.do(step)
		}
		from := changePick(d, w.inForce, w.inForce, w.inForce, w.inForce, w.attempted)
		step := d.apply(d.edited(from, w.foreign))
		if i := slices.Index(step.Apply.Retries, changeForce); i >= 0 && w.extra.chance(40) {
			step.Apply.Retries[i] = changeForceOnly
		}
		w.do(step)
	}
}

// changeReport prints the counts of a target, and fails if the histories proved nothing.
func changeReport(t *testing.T, counts map[string]int, took time.Duration) {
	changes := counts["changes"]
	text := fmt.Sprintf("%d ms for each change, %d of them in apply", int(took.Milliseconds())/changes, counts[changeApplyTime]/1000/changes)
	delete(counts, changeApplyTime)
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		text += fmt.Sprintf("\n%7d %s", counts[name], name)
	}
	if named := counts[changeNamedConsumer]; named > 0 {
		text += fmt.Sprintf("\n%6d%% of the exits that name a consumer were needless", 100*counts[changeNamedHarmless]/named)
	}
	t.Log(text)
	if changes < 3*changesPerHistory {
		return // a few histories need not meet everything
	}
	for _, name := range []string{"exit 0", "exit 3", "probes that delivered: publish", "probes that delivered: subscribe",
		"probes that delivered: get", "probes that delivered: pull", "probes that delivered: push", "probes that were refused", "logins refused",
		"stored messages watched", "foreign streams and consumers watched"} {
		if counts[name] == 0 {
			t.Errorf("%s: got 0, want some", name)
		}
	}
	if inForce := counts["changes that end in force"]; 3*inForce < changes {
		t.Errorf("got %d of %d changes in force, want at least a third", inForce, changes)
	}
}
