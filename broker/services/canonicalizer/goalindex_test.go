//go:build integration

package canonicalizer_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// indexed returns "open" if the submission has its record goalidx, "removed" or "none". The record of another submission fails the test.
func (w world) indexed(t *testing.T, s *submission) string {
	t.Helper()
	e, err := w.Records.Get(t.Context(), s.Work().Key("goalidx"))
	if errors.Is(err, store.ErrMarker) {
		return "removed"
	} else if ok(t, err); e.Seq == 0 {
		return "none"
	}
	var got ep.OpenGoal
	ok(t, ep.UnmarshalClosed(e.Data, &got))
	want := ep.OpenGoal{V: 1, Caller: s.Address.Caller, GoalID: s.GoalID, ID: s.ID, Command: s.Op.Command,
		Fingerprint: cotaltest.Must(ep.Fingerprint(s.Address, s.Bytes()))(t)}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got)\n%s", s.ID, diff)
	}
	return "open"
}

func TestGoalIndex(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 10)
	carol := w.space.Submitter("carol", w.Definition)
	b, stop := w.start(new(atomic.Int32))
	open, targeted := w.Submission(w.alice, "action", "open"), w.Submission(w.alice, "on-action", "targeted", w.bob.Caller)
	effect, rival := w.Submission(w.alice, "effect", "effect"), w.Submission(w.alice, "action", "rival")
	rival.GoalID = open.GoalID
	for _, s := range []*submission{open, targeted, effect} {
		w.want(t, s, ep.Accepted)
	}
	w.want(t, rival, string(ep.Conflict))

	rejected := w.Submission(carol, "action", "rejected")
	b.KillBefore(2) // write 2 is the bind
	seq := rejected.Send(t)
	tripped(t, b)
	stop()
	check := func(when string, want ...string) {
		t.Helper()
		got := []string{w.indexed(t, open), w.indexed(t, effect), w.indexed(t, targeted), w.indexed(t, rejected)}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", when, diff)
		}
	}
	check("before the bind", "open", "none", "open", "open")
	if got := w.kinds(t, rejected); got != "" {
		t.Errorf("before the bind, stored: %s", got)
	}

	ok(t, w.space.Retire("carol"))
	ok(t, w.space.Retire("bob"))
	stop = w.space.Services(canonicalizer.Start)
	w.AwaitAnswer(t, seq)
	if got := outcome(w.Decision(t, rejected.Work())); got != string(ep.Expired) {
		t.Errorf("the retired caller got %s, want expired", got)
	}
	stop()
	w.space.Services(canonicalizer.Start) // a start sweeps at once
	cotaltest.Await(t, "the sweep", func() bool { return w.indexed(t, targeted) == "removed" && w.indexed(t, rejected) == "removed" })
	check("after the sweep", "open", "none", "removed", "removed")
}
