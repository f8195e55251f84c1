//go:build integration

package traffic_test

import (
	"cmp"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats-server/v2/server/ats"
)

const (
	// Below this number of estates, the share of false names says too little.
	longRun        = 200
	mostFalseNames = 0.05
)

// fixedSeeds are the seeds of a run without settings. Each once showed a miss or a missed gain. Any change to the drawing gives them
// other estates.
var fixedSeeds = []uint64{4, 6, 8, 9, 13, 16, 18, 20, 24, 25, 27, 29, 30, 43, 44, 57, 62, 70, 79, 103, 110, 116, 117, 127, 132, 183, 383,
	406, 436, 484, 540, 991, 1112, 1257, 1459, 1511, 2071, 9530487}

// triedWays must each give a fact in the fixed seeds. Otherwise a mistake in the test could leave users without facts, and nothing would fail.
var triedWays = []string{"subscription", "message get", "direct get", "new consumer", "existing consumer", "acknowledgement that pulls",
	"overheard inbox", "stream configuration", "publish", "response", "deliver subject", "rollup", "STREAM.PURGE", "STREAM.MSG.DELETE",
	"STREAM.UPDATE", "STREAM.DELETE", "skipped mapping",
	"reply to " + bySystem, "reply to " + byAPI, "reply to " + byStream, "reply to " + byAck}

func seeds(t *testing.T) (list []uint64) {
	if os.Getenv("ESTATES")+os.Getenv("ESTATE_SEED") == "" {
		return fixedSeeds
	}
	for text := range strings.SplitSeq(cmp.Or(os.Getenv("ESTATE_SEED"), "1"), ",") {
		first, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("ESTATE_SEED: %v", err)
		}
		for i := range setting(t, "ESTATES", 1) {
			if seed := first + uint64(i); strings.HasPrefix(newDrawer(seed).form, os.Getenv("ESTATE_FORM")) {
				list = append(list, seed)
			}
		}
	}
	return list
}

func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func TestEstates(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // servers that live for milliseconds make much garbage
	// All streams of a process share this clock. It must start outside the bubbles.
	ats.Register()
	defer ats.Unregister()

	list, scratch, total := seeds(t), t.TempDir(), newSummary()
	var next atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) + 1 {
		workers.Go(func() {
			t.Run("worker", func(t *testing.T) {
				for i := int(next.Add(1)) - 1; i < len(list); i = int(next.Add(1)) - 1 {
					checkSeed(newRunner(t, scratch), list[i], total)
				}
			})
		})
	}
	workers.Wait()

	t.Log(total)
	for _, way := range triedWays {
		if total.ways[way] == 0 && slices.Equal(list, fixedSeeds) {
			t.Errorf("no user succeeded by %s: mend the test, or choose other seeds", way)
		}
	}
	left, only := setting(t, "ESTATE_SHRINK", 3), os.Getenv("ESTATE_KIND")
	for _, k := range total.sortedKinds() {
		if k.first.isFailure() {
			t.Errorf("seed %d: %s", k.first.seed, k.first.text)
		}
		if left > 0 && strings.Contains(k.first.kind, only) && (only != "" || k.first.isFailure()) {
			left--
			t.Log(newRunner(t, scratch).shrink(k.first))
		}
	}
	if share := ratio(total.wrong, total.answers); len(list) >= longRun && share >= mostFalseNames {
		t.Errorf("%.1f %% of the answers have a false name, want under %.0f %%", 100*share, 100*mostFalseNames)
	}
}

// checkSeed judges who-can on the estate of a seed, and diff on that estate and its edited copy.
func checkSeed(r runner, seed uint64, total *summary) {
	defer r.close()
	before, after, err := r.drawPair(seed, total.addRefusal)
	if err != nil {
		r.t.Errorf("seed %d: %v", seed, err)
		return
	}
	v := before.judgeAnswers(before.questions())
	if slices.ContainsFunc(v.findings, finding.isFailure) {
		r.confirm(before)
		v.findings = slices.DeleteFunc(v.findings, func(f finding) bool { return before.facts[f.missed].optional })
	}
	total.addVerdict(seed, before, v)

	checkDiff(r, seed, before, after, total)
	checkDiff(r, seed, after, before, total) // undoing an edit is an edit too, and both estates have already run
}

func checkDiff(r runner, seed uint64, before, after *outcome, total *summary) {
	gained, passes := after.facts.gains(before.facts), anyDiffPasses(before, after)
	if passes {
		if gained = r.confirmedGains(before, after); len(gained) > 0 {
			total.addFailure(failure{missedGain(before, after, gained), seed, []*estate{before.estate, after.estate}})
		}
	}
	total.addComparison(len(gained) > 0, passes)
}
