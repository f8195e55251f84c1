//go:build integration && long && unix

package changes

import (
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestLongSpaceMoveUnderLoad(t *testing.T) { moveUnderLoad(t, 1000, 100_000, true) }

// TestLongSpaceMoveBrokersDie kills the target, and then the source, in the middle of a move.
func TestLongSpaceMoveBrokersDie(t *testing.T) {
	s := newMoveSite(t)
	want := s.fill(2, 10)
	s.Run("cotalctl mint inspector -o any.creds")
	kill := func(dir string) {
		s.OK(s.jobs[dir].Process.Signal(syscall.SIGKILL))
		s.Ends(s.jobs[dir], -1, "")
		s.Ends(s.Start(s.moveLine(rig.MoveFrom, rig.MoveTo)), 1, "the source is intact")
	}
	rig.Child(t, "move", s.Work, 7) // before the copy
	kill(rig.MoveTo)
	s.Run(s.moveLine(rig.MoveFrom, rig.MoveTo) + " --undo")
	s.startBroker(rig.MoveTo)
	rig.Child(t, "move", s.Work, 9) // before the proof
	for _, dir := range []string{rig.MoveTo, rig.MoveFrom} {
		kill(dir)
		s.startBroker(dir)
		if s.admitting("any.creds") != "" {
			t.Fatalf("a broker takes clients after the start of that of %s", dir)
		}
	}
	s.Run(s.moveLine(rig.MoveFrom, rig.MoveTo))
	if got := s.admitting("any.creds"); got != rig.MoveTo || !cmp.Equal(want, s.waiting(rig.MoveTo)) {
		t.Errorf("the brokers of %q take clients, and the target has %v, want %v", got, s.waiting(rig.MoveTo), want)
	}
}
