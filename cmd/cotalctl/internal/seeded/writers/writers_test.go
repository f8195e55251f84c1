//go:build integration

package writers

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

var (
	writerWorlds    = flag.Int("worlds", 1, "TestWriters: worlds of each shape")
	writerDrawn     = flag.Int("drawn", 7, "TestWriters: worlds with a drawn target and servers")
	writerHistories = flag.Int("histories", 6, "TestWriters: histories in each world")
	writerSeed      = flag.Uint64("first-world", 0, "TestWriters: seed of the first world")
)

// TestWriters runs up to three commands at once against real servers. Each stops where it connects, looks an account up, gets the answer
// and pushes. A seed chooses who goes on, and whether that step passes or ends the command. Real logins on every server judge:
//
//  1. When all commands have ended, a revocation that exited with 0 holds. After a fault, a recorded one holds after one apply.
//  2. Grants are those of the last policy that was applied.
//  3. A credential that was handed out is on record, and works unless it was revoked.
//  4. revoke ends while any other command stands still, unless that has the turn to push (see TestRevokeBesideAStuckPush).
//  5. After one apply every server has the directory's accounts, and a second changes nothing.
//
// A world is a directory with its servers, and has several histories in a row. To run many, or one again:
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/writers -run 'TestWriters$' -v -worlds 40 -histories 25 -parallel 10 -timeout 2h
//	go test -tags integration ./cmd/cotalctl/internal/seeded/writers -run 'TestWriters$/leaf' -first-world 17 -histories 25
//
// The subtests named drawn also draw the target and its servers; see [drawnWorld]. This runs 1,000 of their histories:
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/writers -run 'TestWriters$/drawn' -first-world 1000 -drawn 200 -histories 5 -parallel 8 -timeout 1h
func TestWriters(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	passed := map[string]int{}
	t.Cleanup(func() { t.Logf("histories that passed, by shape: %v", passed) })
	for n := range uint64(*writerWorlds) {
		seed := cmp.Or(*writerSeed, tier.Seed()) + n
		for at, shape := range writerShapes {
			t.Run(fmt.Sprint(shape.name, "/", seed), func(t *testing.T) {
				t.Parallel()
				w := newWriterWorld(t, shape, rand.New(rand.NewPCG(seed, uint64(at))))
				for range *writerHistories {
					w.play()
					mu.Lock()
					passed[shape.name]++
					mu.Unlock()
				}
			})
		}
	}
	for n := range uint64(*writerDrawn) {
		seed := cmp.Or(*writerSeed, tier.Seed()) + n
		t.Run(fmt.Sprint("drawn/", seed), func(t *testing.T) {
			t.Parallel()
			w := newDrawnWorld(t, seed)
			for i := range *writerHistories {
				w.play(i == *writerHistories-1)
				mu.Lock()
				passed["drawn "+w.target]++
				mu.Unlock()
			}
		})
	}
}

// withoutWriterStep says why a command that can change its target has no step.
var withoutWriterStep = map[string]string{
	"callout verify": "reads", "cutover plan": "reads", "doctor": "reads", "login audit": "reads", "login list": "reads",
	"cutover delete": "changes no account", "login revoke": "changes no account",
	"provision endpoint": "changes no account", "provision principal": "changes no account",
	"deprovision endpoint": "changes no account", "deprovision principal": "changes no account",
	"rotate operator": "pushes nothing", "space backup": "pushes nothing",
	"space restore": "shuts the space, which TestRevokeDuringAShutdown has",
}

func TestEveryWriterHasAStep(t *testing.T) {
	t.Parallel()
	for _, name := range sorted.Keys(rig.Reaching) {
		has := slices.ContainsFunc(writerSteps, func(s writerStep) bool { return s.command == name })
		if rig.Reaching[name].Looks == rig.AtAll && has == (withoutWriterStep[name] != "") {
			t.Errorf("%s needs either a step or a reason to have none", name)
		}
	}
}

// play draws one history while it plays it, and judges it.
func (w *writerWorld) play() {
	w.log, w.began = w.log[w.began:], len(w.log)-w.began // a failure shows the history before too
	w.note("--- history %d", w.histories)
	w.histories++
	w.faults, w.unsteady = false, false
	w.stock()
	if w.dice.IntN(3) > 0 || w.spareIsSpent {
		w.copyDirectory()
	}
	if len(w.shape.away) > 0 && w.dice.IntN(6) == 0 {
		w.playAway()
	} else {
		w.interleave()
	}
	if !w.faults {
		w.judge("when all commands have ended", false)
	}
	if len(w.nodes) == 1 && w.dice.IntN(8) == 0 {
		w.loseResolver()
	}
	w.converge()
	w.judge("after one apply", true)
	w.judgeAccounts()
}

// interleave starts three commands, and lets the seed choose which of them goes on.
func (w *writerWorld) interleave() {
	faulty := w.dice.IntN(3) == 0
	free := slices.Clone(w.lanes)
	var standing []*writerRun
	for len(free)+len(standing) > 0 {
		at := w.dice.IntN(len(standing) + 2*min(1, len(free)))
		var r *writerRun
		if at >= len(standing) {
			r = w.start(w.draw(standing, faulty), free[0])
			free = free[1:]
		} else {
			r = standing[at]
			standing = slices.Delete(standing, at, at+1)
			for w.proceed(r, faulty); !r.ended && r.gate != gatePush && r.gate != gateTurn && w.dice.IntN(4) > 0; {
				w.proceed(r, faulty)
			}
		}
		if !r.ended {
			standing = append(standing, r)
		}
	}
}

// draw chooses a step that can begin now. Commands that need the directory's lock take turns, which lock_wait_test.go tests.
func (w *writerWorld) draw(standing []*writerRun, faulty bool) writerStep {
	locked := slices.ContainsFunc(standing, func(r *writerRun) bool { return r.step.locks })
	for {
		s := writerSteps[w.dice.IntN(len(writerSteps))]
		if !(s.locks && locked) && (faulty || !s.fault) && w.dice.IntN(100) < s.chance && (s.fits == nil || s.fits(w)) {
			return s
		}
	}
}

// proceed lets a command pass its gate, or ends it there.
func (w *writerWorld) proceed(r *writerRun, faulty bool) {
	if r.gate == gateTurn {
		w.await(r)
		return
	}
	verdict := passes
	if faulty && (r.gate == gatePush && w.dice.IntN(3) == 0 || w.dice.IntN(30) == 0) {
		verdict = []gateVerdict{isCut, losesAnswer}[w.dice.IntN(2)]
		w.faults = true
	}
	w.note("  %s: %s %s", r.step.name, r.gate, verdict)
	r.lane.cut.Store(verdict != passes) // not in the lane, which might get to it only after the command has ended
	r.lane.verdicts <- verdict
	w.await(r)
}

// playAway revokes users while a part of the broker is away. If revoke exits with 0, that part must catch up by itself.
func (w *writerWorld) playAway() {
	away := w.shape.away[w.dice.IntN(len(w.shape.away))]
	w.note("servers %v are away", away)
	for _, i := range away {
		w.nodes[i].Stop()
	}
	w.awaitLinks()
	stated := 0
	for _, n := range w.nodes {
		if n.Running() && n.cluster == w.nodes[0].cluster {
			stated++
		}
	}
	u := w.pick([]string{"web", "ops"}[w.dice.IntN(2)])
	code, said := w.run("revoke", u.file, "--dir", w.dir, "--server", w.nodes[0].ClientURL(), "--servers", fmt.Sprint(stated))
	u.state = revoked
	w.judge("while servers are away", false)
	if code != 0 && (code != 3 || !strings.Contains(said, w.nodes[away[0]].name)) {
		w.fail("4: revoke must exit with 0, or name the missing servers with 3")
	}
	for _, i := range away {
		w.nodes[i].start(w)
	}
	w.awaitLinks()
	if code == 0 {
		w.awaitRefused(u)
	}
	w.faults = true // the directory has the revocation, and the next apply brings it to every server
}
