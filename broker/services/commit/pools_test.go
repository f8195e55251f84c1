//go:build integration

package commit_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestPools(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"commit": testCommit, "expired lease": testExpiredLease, "own handler": testOwnHandler,
		"work expiry": testWorkExpiry, "lost ack": testLostAck, "superseded worker": testSupersededWorker})
}

func testCommit(t *testing.T, w *world) {
	_, bob := w.caller("bob", ep.LeaseWork, ep.CommitWork)
	first, pending := w.serve(w.creds, nil), w.pending()
	job := w.submit("job", 3)
	refused(t, second(bob.Lease(w.ctx, "other", 0)), ep.NotFound)
	l := cotaltest.Must(bob.Lease(w.ctx, "jobs", time.Minute))(t)
	equal(t, ep.LeaseTuple{Pool: "jobs", Caller: w.alice.Self(), ID: job.ID, Attempt: 1, FencingToken: 1}, l.LeaseTuple)
	equal(t, job.Decision.Fingerprint, l.Item.Fingerprint)

	first.stop() // another instance receives the commit; its start does not end the worker's lease
	w.serve(w.instance("second"), nil)
	var none ep.Leased
	cotaltest.OK(t, w.e.Call(w.ctx, ep.LeaseWork, ep.LeaseArgs{Pool: "jobs", WaitMs: 100}, &none))
	equal(t, ep.Leased{}, none)
	forged, elsewhere := l.LeaseTuple, l.LeaseTuple
	forged.FencingToken, elsewhere.Pool = 2, "other"
	refused(t, w.e.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: l.LeaseTuple}, nil), ep.PermissionDenied)
	refused(t, bob.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: forged}, nil), ep.Conflict)
	refused(t, bob.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: elsewhere}, nil), ep.FailedPrecondition)
	refused(t, bob.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: l.LeaseTuple, Data: []byte(`"no number"`)}, nil), ep.BadRequest)
	cotaltest.Await(t, "only the item", func() bool { return pending() == 1 })
	cotaltest.OK(t, l.Renew(w.ctx))
	equal(t, 1, pending()) // a renewal does not acknowledge the item
	cotaltest.OK(t, errors.Join(l.Commit(w.ctx, 6, nil), l.Commit(w.ctx, 7, nil)))
	w.drained()
	w.ends(job, "succeeded 6")
	facts := store.Stream(w.Dial("commit", "authority", map[string]any{"endpoint": w.def.Endpoint}), "EPF_main")
	terminal := "cotal.main.epf." + ep.Token(w.def.Endpoint) + ".wrk.jobs." + w.alice.Self().Tokens() + "." + job.ID
	equal(t, true, strings.Contains(string(cotaltest.Must(facts.Get(w.ctx, terminal))(t).Data), `"data":6`))
	refused(t, w.e.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: l.LeaseTuple}, nil), ep.Conflict)
	refused(t, l.Renew(w.ctx), ep.Conflict)

	job = w.submit("job", 4)
	cotaltest.OK(t, cotaltest.Must(bob.Lease(w.ctx, "jobs", 0))(t).Commit(w.ctx, nil, ep.Refuse(ep.NotFound, "no")))
	w.ends(job, "failed not-found")
}

func testExpiredLease(t *testing.T, w *world) {
	w.serve(w.creds, nil)
	job := w.submit("job", 3)
	old := cotaltest.Must(w.e.Lease(w.ctx, "jobs", 50*time.Millisecond))(t)
	time.Sleep(time.Until(old.Deadline))
	refused(t, old.Commit(w.ctx, 1, nil), ep.Expired) // even before another worker has leased the item
	refused(t, old.Renew(w.ctx), ep.Expired)
	next := cotaltest.Must(w.e.Lease(w.ctx, "jobs", time.Minute))(t)
	if next.Attempt <= old.Attempt || next.FencingToken != 2 {
		t.Errorf("after %+v comes %+v", old.LeaseTuple, next.LeaseTuple)
	}
	refused(t, old.Commit(w.ctx, 1, nil), ep.Conflict)
	cotaltest.OK(t, next.Commit(w.ctx, 2, nil))
	refused(t, old.Commit(w.ctx, 1, nil), ep.Conflict)
	w.ends(job, "succeeded 2")
}

// The item is committed by an owner that never acknowledges it. The next owner acknowledges it, and neither runs nor leases it.
func testLostAck(t *testing.T, w *world) {
	settle, g := w.settler(w.creds), newGate()
	commit := func(job *cotal.Submission) {
		step := with(w.step(ep.StepLease, job.ID), func(s *ep.Settle) { s.ForMs, s.Lease = long, ep.Lease{Worker: w.alice.Self(), Attempt: 1} })
		step.Lease.FencingToken = cotaltest.Must(settle(step))(t).Lease.FencingToken
		step.Step, step.Pool, step.Data = ep.StepCommit, "jobs", []byte("6")
		cotaltest.Must(settle(step))(t)
	}
	settled, open := w.submit("job", 3), w.submit("job", 4)
	commit(settled)
	owner := w.serve(w.creds, nil)
	l := cotaltest.Must(w.e.Lease(w.ctx, "jobs", time.Minute))(t)
	equal(t, open.ID, l.ID)
	cotaltest.OK(t, l.Commit(w.ctx, 8, nil))
	w.drained()
	w.ends(settled, "succeeded 6")
	owner.stop()

	commit(w.submit("job", 3))
	w.serve(w.creds, handlers{"job": g.handle})
	w.drained()
	equal(t, 0, len(g.started))
}

// A lease is bound to the worker's epoch, so the worker's successor cannot use it.
func testSupersededWorker(t *testing.T, w *world) {
	w.serve(w.creds, nil)
	conn, bob := w.caller("bob", ep.LeaseWork, ep.CommitWork)
	w.submit("job", 3)
	old := cotaltest.Must(bob.Lease(w.ctx, "jobs", time.Minute))(t)
	taken := cotaltest.Must(api.Takeover.Call(w.ctx, w.Operator(), api.Operation{Who: api.Who{Name: conn.Self().ID}, Creds: true}))(t)
	bob = cotaltest.Must(w.Connect([]byte(taken.Creds)).Endpoint(w.renew(), w.def.Endpoint))(t)
	refused(t, bob.Call(w.ctx, ep.CommitWork, ep.CommitArgs{Lease: old.LeaseTuple}, nil), ep.Expired)
	job := w.submit("job", 4)
	cotaltest.OK(t, cotaltest.Must(bob.Lease(w.ctx, "jobs", time.Minute))(t).Commit(w.ctx, 8, nil))
	w.ends(job, "succeeded 8")
}

func testOwnHandler(t *testing.T, w *world) {
	job := w.submit("job", 3)
	w.serve(w.creds, handlers{"job": double})
	w.ends(job, "succeeded 6")
	w.drained()

	w = newWorld(t, w.Space, func(d *ep.Definition) {
		d.Commands = append(d.Commands, ep.CommandDefinition{Declaration: ep.Declaration{Name: "chore", Pool: "jobs"}})
	})
	if err := w.open(w.creds, handlers{"job": double}).Run(w.ctx); err == nil || !strings.Contains(err.Error(), "chore has none") {
		t.Errorf("with handlers for half a pool: %v", err)
	}
}

func testWorkExpiry(t *testing.T, w *world) {
	w = newWorld(t, w.Space, func(d *ep.Definition) { d.Policy = ep.Policy{Capacity: 4, WorkExpiryMs: 1000} })
	g, job := newGate(), w.submit("job", 3)
	time.Sleep(time.Until(time.UnixMilli(job.Decision.WorkExpiry)))
	w.serve(w.creds, handlers{"job": g.handle})
	w.ends(job, "expired")
	equal(t, 0, len(g.started))
	job = w.submit("job", 4) // the item ends at its expiry, leased or not
	equal(t, ep.Expired, ep.CodeOf(job.Result(w.ctx, nil)))
	w.drained()
}
