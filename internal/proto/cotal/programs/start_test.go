//go:build integration && unix

package programs

import (
	"context"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestStartAction(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.start(r.program("worker", "agent"), r.program("other", "agent"), r.program("broken", "crash"), r.program("slow", "absent"))
	ann := r.boss("ann")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := func(program string) *cotal.Submission {
		return cotaltest.Must(ann.Submit(ctx, ep.StartCommand, ep.Spawn{Program: program}))(t)
	}
	ends := func(program string, goal *cotal.Submission, state ep.State, code ep.Code) {
		t.Helper()
		end := cotaltest.Must(goal.Wait(ctx))(t)
		equal(t, "the state of "+program, end.State, state)
		equal(t, "the error of "+program, end.Error.Code, code)
		cotaltest.Await(t, "the end of "+program, func() bool { return r.alive(program) == 0 })
	}

	var p ep.Process
	cotaltest.OK(t, start("worker").Result(ctx, &p))
	equal(t, "the result", p, ep.Process{Program: "worker", Epoch: 1, State: ep.Ready,
		Target: ep.Target{Owner: ann.self.Principal().Owner, Actor: "worker", UID: p.Target.UID}})

	ends("broken", start("broken"), ep.GoalFailed, ep.FailedPrecondition)
	ends("unknown", start("unknown"), ep.GoalFailed, ep.NotFound)

	// Neither start nor spawn gives an agent the name under which the ledger has the host credentials.
	local, reserved := r.boss("local.ben"), ep.Spawn{Program: "other", Actor: "host_credentials"}
	ends("other", cotaltest.Must(local.Submit(ctx, ep.StartCommand, reserved))(t), ep.GoalFailed, ep.PermissionDenied)
	_, err := local.spawn(ctx, reserved.Program, reserved.Actor)
	equal(t, "a spawn with the reserved name", ep.CodeOf(err), ep.PermissionDenied)
	cotaltest.Must(local.spawn(ctx, reserved.Program, reserved.Actor+"2"))(t)
	equal(t, "the starts of other", r.starts("other"), 1)

	slow := start("slow")
	cotaltest.Await(t, "the start of slow", func() bool { return r.alive("slow") == 1 })
	cotaltest.OK(t, slow.Cancel(ctx, ""))
	ends("slow", slow, ep.GoalCancelled, ep.Cancelled)
	equal(t, "the starts of worker and slow, and the living workers", []int{r.starts("worker"), r.starts("slow"), r.alive("worker")}, []int{1, 1, 1})
}
