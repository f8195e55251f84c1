//go:build integration

package slips

import (
	"cmp"
	"flag"
	"fmt"
	"runtime/debug"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

var (
	historyCount = flag.Int("histories", len(targets), "histories of TestSlips")
	firstSeed    = flag.Uint64("seed", 0, "seed of the first history, in place of RAPID_SEED or 1; each further history takes the next number")
)

// targets take turns by seed. Both dir and stock are directories: one runs its own broker, the other a server on the output of broker config.
var targets = []string{"dir", "state", "conf", "stock", "nsc"}

// TestSlips applies a policy from git, with the mistakes of a pipeline and the loss of a machine. Real logins judge each command:
//
//  1. Users who have left or were revoked stay out.
//  2. The files that a job delivers work, and keep working.
//  3. The grants and the stream are those of the last job that was to be accepted.
//  4. No second deployment appears, and a forgotten --out adds no folder to a target that has just one.
//  5. revoke NAME revokes all that the directory or the backup had on record, and exits with 0 only if no credential of that name works.
//
// To run many histories, or one again:
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/slips -run 'TestSlips$' -v -timeout 1h -seed 1000 -histories 500
//	go test -tags integration ./cmd/cotalctl/internal/seeded/slips -run 'TestSlips$' -seed 17 -histories 1
func TestSlips(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	counts := map[string]int{}
	t.Cleanup(func() {
		for _, step := range sorted.Keys(counts) {
			t.Logf("%5d %s", counts[step], step)
		}
		if len(counts) == 0 {
			t.Error("no history has run to its end")
		}
	})
	for i := range uint64(*historyCount) {
		seed := cmp.Or(*firstSeed, tier.Seed()) + i
		target := targets[seed%uint64(len(targets))]
		t.Run(fmt.Sprint(target, "-", seed), func(t *testing.T) {
			w := newWorld(t, target, seed)
			w.play()
			for _, step := range w.steps {
				counts[step]++
			}
		})
	}
}

// play draws a history. A directory also gets a copy, a later backup, and a restore of that backup into that copy.
func (w *world) play() {
	steps := []func(){w.merge, w.omitFlag, w.omitFlag, w.omitFlag, w.otherFolder, w.oldJob, w.oldJob, w.staleBranch, w.goBack, w.outdatedCopy, w.hotfix}
	w.merge()
	if w.target != "dir" && w.target != "stock" {
		w.draw(6, steps...)
		w.runJob(job{})
		return
	}
	steps = append(steps, w.merge, w.mint, w.revoke, w.revoke, w.rotate)
	w.draw(1, w.mint, w.omitFlag)
	copied := w.copyDirectory()
	w.mint()
	w.draw(3, steps...)
	saved := w.backUp()
	w.draw(w.dice.IntN(2), w.mint, w.merge, w.revoke, w.drill)
	w.loseMachine(copied, w.oneIn(2))
	w.draw(w.dice.IntN(3), w.mint, w.revoke, w.jobInCopy)
	w.restore(saved)
	w.draw(w.dice.IntN(2), w.revoke, w.oldJob)
	w.runJob(job{})
	w.draw(2, steps...)
	w.revokeMinted()
}

// revokeMinted shows whether a restore has kept the records of both sides.
func (w *world) revokeMinted() {
	for _, user := range w.usersOnRecord() {
		if isMinted(user) {
			w.revokeName(user)
		}
	}
}

func (w *world) draw(count int, steps ...func()) {
	for range count {
		pick(w, steps...)()
	}
}

func pick[T any](w *world, from ...T) T { return from[w.dice.IntN(len(from))] }

func (w *world) oneIn(n int) bool { return w.dice.IntN(n) == 0 }
