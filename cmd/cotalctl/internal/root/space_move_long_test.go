//go:build integration && long && unix

package root

import (
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLongSpaceMoveUnderLoad(t *testing.T) { moveUnderLoad(t, 1000, 100_000, true) }

// TestLongSpaceMoveBrokersDie kills the target, and then the source, in the middle of a move.
func TestLongSpaceMoveBrokersDie(t *testing.T) {
	s := newMoveSite(t)
	want := s.fill(2, 10)
	s.run("cotalctl mint inspector -o any.creds")
	kill := func(dir string) {
		s.ok(s.jobs[dir].Process.Signal(syscall.SIGKILL))
		s.ends(s.jobs[dir], -1, "")
		s.ends(s.start(s.moveLine(moveFrom, moveTo)), 1, "the source is intact")
	}
	child(t, "move", s.work, 7) // before the copy
	kill(moveTo)
	s.run(s.moveLine(moveFrom, moveTo) + " --undo")
	s.startBroker(moveTo)
	child(t, "move", s.work, 9) // before the proof
	for _, dir := range []string{moveTo, moveFrom} {
		kill(dir)
		if s.startBroker(dir); s.admitting("any.creds") != "" {
			t.Fatalf("a broker takes clients after the start of that of %s", dir)
		}
	}
	s.run(s.moveLine(moveFrom, moveTo))
	if got := s.admitting("any.creds"); got != moveTo || !cmp.Equal(want, s.waiting(moveTo)) {
		t.Errorf("the brokers of %q take clients, and the target has %v, want %v", got, s.waiting(moveTo), want)
	}
}
