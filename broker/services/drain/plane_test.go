//go:build integration

package drain_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestRetirementUnderLoad(t *testing.T) {
	retireUnderLoad(t, 1, 60)
}

var targeted = []string{"on-job", "on-effect", "on-job", "on-action"}

// retireUnderLoad retires a target with the given number of open obligations, while more work is submitted for it and for another target.
func retireUnderLoad(t *testing.T, servers, open int) {
	w, ctx := newWorld(t, servers), t.Context()
	w.space.Services(canonicalizer.Start)
	bob, carol := w.space.Submitter("bob"), w.space.Submitter("carol")
	var sent []*cotaltest.Submission
	var last atomic.Uint64
	submit := func(target ep.Caller, command string) {
		s := w.Submission(w.alice, command, fmt.Sprint("n", len(sent)), target)
		seq, err := store.Stream(w.alice.Conn, "EPJ_main").Append(ctx, s.Address.Subject(), s.Bytes(), nil)
		if sent = append(sent, s); err != nil {
			t.Error(err)
		}
		last.Store(seq)
	}
	for i := range open {
		if submit(bob.Caller, targeted[i%4]); i%10 == 0 {
			submit(carol.Caller, "on-job")
		}
		if i%100 == 99 || i == open-1 {
			w.AwaitAnswer(t, last.Load())
		}
	}
	cotaltest.Must(w.Owner().Fetch(ctx, 5, time.Minute))(t) // an owner that holds items and never answers

	load, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; store.Sleep(load, 10*time.Millisecond) == nil; i++ {
			submit(bob.Caller, targeted[i%4])
			submit(carol.Caller, "on-job")
		}
	})
	began := time.Now()
	err := w.space.Retire("bob")
	t.Logf("the retirement with %d open obligations took %v", open, time.Since(began).Round(time.Millisecond))
	stop()
	running.Wait()
	ok(t, err)
	w.AwaitAnswer(t, last.Load())
	w.checkRetired(t, bob.Caller, sent, open)
	w.checkSuccessor(t, bob.Caller)
}

func (w world) checkRetired(t *testing.T, target ep.Caller, sent []*cotaltest.Submission, open int) {
	frontier, ended := cotaltest.Must(w.Records.Get(t.Context(), "frontier."+target.UID))(t), 0
	for _, s := range sent {
		d, work := w.Decision(t, s.Work()), s.Work()
		inPool := func() bool { return cotaltest.Must(w.Items.Get(t.Context(), work.Item("main")))(t).Seq != 0 }
		if d.Decision == ep.Rejected {
			if s.Target.UID != target.UID || d.Error.Code != ep.Expired {
				t.Errorf("%s: got %v", s.ID, d.Error)
			}
			continue
		}
		end := cotaltest.Must(w.Facts.Get(t.Context(), admission.Completion(cotaltest.Name, endpoint, d)))(t)
		if s.Target.UID != target.UID {
			if end.Seq != 0 || !inPool() {
				t.Errorf("%s of another target has ended or left the pool: %s", s.ID, end.Data)
			}
			continue
		}
		if ended++; !strings.Contains(string(end.Data), `"target":"`+target.UID) || !end.Time.Before(frontier.Time) {
			t.Errorf("%s has not ended before the frontier of %v: %s", s.ID, frontier.Time, end.Data)
		}
		cotaltest.Await(t, s.ID+" to leave the pool", func() bool { return !inPool() })
	}
	for _, r := range w.Rows(t, "oblig."+target.UID+".>") {
		if r.Open() {
			t.Errorf("%s is %s", r.Key(), r.State)
		}
	}
	if ended < open {
		t.Errorf("%d have ended, want at least %d", ended, open)
	}
}

func (w world) checkSuccessor(t *testing.T, old ep.Caller) {
	successor := w.space.Submitter("bob")
	if rows := w.Rows(t, "oblig."+successor.UID+".>"); successor.ID != old.ID || successor.UID == old.UID || len(rows) > 0 {
		t.Errorf("the successor %v has %d obligations", successor.Caller, len(rows))
	}
	if d := w.Decide(t, w.Submission(w.alice, "on-job", "old", old)); d.Decision != ep.Rejected {
		t.Errorf("work for the predecessor is %s", d.Decision)
	}
	if d := w.Decide(t, w.Submission(w.alice, "on-job", "new", successor.Caller)); d.Decision != ep.Accepted {
		t.Errorf("work for the successor: %v", d.Error)
	}
}

func TestWithThePlane(t *testing.T) {
	w := newWorld(t, 1)
	t.Run("fence", w.testFence)
	t.Run("new policy", w.testNewPolicy)
	t.Run("stalled policy", w.testStalledPolicy)
}

// testFence stalls a retirement with a damaged row, and then connects as the principals of an earlier attempt.
func (w world) testFence(t *testing.T) {
	ctx, bob := t.Context(), w.space.Submitter("bob")
	for _, stage := range []string{"provisional", "effect", "job", "self-accepted"} {
		w.leave(t, bob.Caller, stage)
	}
	key := w.work(bob.Caller, "provisional").ObligationKey(bob.UID)
	sound := cotaltest.Must(w.Records.Get(ctx, key))(t)
	cotaltest.Must(w.Records.Append(ctx, key, nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	if err := w.space.Retire("bob"); err == nil || !strings.Contains(err.Error(), key) {
		t.Fatalf("with a deletion marker: got %v", err)
	}
	var head struct {
		Op struct {
			ID string `json:"opId"`
		} `json:"op"`
	}
	cotaltest.Must(duty.Read(ctx, w.Records, ep.MappingKey(bob.ID), &head))(t)
	var stale []*nats.Conn
	for _, role := range []string{"epapl", "epcan", "eprec", "epcln", "epexe"} {
		params := duty.Params{"actor": role + "_" + ep.Digest([]byte(head.Op.ID))[7:39], "endpoint": endpoint, "pools": []any{"main"}}
		login := duty.Login{Profile: "retirement-cleaner", Account: duty.InAuthority, Params: params}
		nc := cotaltest.Must(w.space.Env(nats.NoReconnect()).Connect(ctx, login))(t)
		stale = append(stale, nc)
		defer nc.Close()
	}
	revoked := w.revocations(t)
	cotaltest.Must(w.Records.Append(ctx, key, sound.Data, nil))(t) // the target is revoked and evicted, but its alias is not free yet
	ok(t, w.space.Retire("bob"))
	w.awaitEnds(t, bob.Caller, map[string]string{"provisional": retired["provisional"], "effect": retired["effect"], "job": retired["job"]})
	for _, nc := range stale {
		if nc.Flush() == nil {
			t.Error("a principal of the operation is still connected")
		}
	}
	if got := w.revocations(t) - revoked; got != 2 {
		t.Errorf("%d keys were revoked, want the cleaner's and the executor's", got)
	}
}

func (w world) revocations(t *testing.T) int {
	dir := cotaltest.Must(keydir.Open(w.space.Dir))(t)
	return len(cotaltest.Must(dir.Account(string(cotaltest.Name), "authority"))(t).Claims.Revocations)
}

func (w world) testNewPolicy(t *testing.T) {
	s := w.Submission(w.alice, "job", "paused")
	d := &ep.Decision{ID: s.ID, Fingerprint: ep.Digest(nil), SourceSeq: 1, Route: "pool.main"}
	cotaltest.Must(w.Mediator.Admit(t.Context(), admission.Claim{Caller: w.alice.Caller, Under: func(ep.Policy, uint64) error { return nil }}, d))(t)
	def := w.Definition
	def.Policy.Capacity = 1
	cotaltest.Must(w.space.Register(def, cotaltest.JournalInstance, nil))(t)
	if got := w.Decision(t, s.Work()).Error; got == nil || got.Code != ep.FailedPrecondition {
		t.Errorf("the admission under the old policy: got %v", got)
	}
	w.space.Services(canonicalizer.Start)
	first, second := w.Decide(t, w.Submission(w.alice, "job", "first")), w.Decide(t, w.Submission(w.alice, "job", "second"))
	if first.Decision != ep.Accepted || second.Decision != ep.Rejected {
		t.Errorf("under the capacity 1: got %v and %v", first.Error, second.Error)
	}
}

// testStalledPolicy stalls the drain of a policy change with a damaged row. The new policy must stay pending until the drain has finished.
func (w world) testStalledPolicy(t *testing.T) {
	ctx, target := t.Context(), w.target(t, "stalled", "self-provisional")
	policies := func() (values [2]string) {
		var head ep.Govern
		cotaltest.Must(duty.Read(ctx, w.Records, ep.GovernKey(endpoint), &head))(t)
		for i, key := range []string{head.EnforcedPolicyKey, head.PendingPolicyKey} {
			if key != "" {
				values[i] = string(cotaltest.Must(w.Records.Get(ctx, key))(t).Data)
			}
		}
		return values
	}
	key, old := w.work(target, "self-provisional").ObligationKey(target.UID), policies()[0]
	sound := cotaltest.Must(w.Records.Get(ctx, key))(t)
	cotaltest.Must(w.Records.Append(ctx, key, []byte("{}"), nil))(t)
	def := w.Definition
	def.Policy = ep.Policy{Capacity: 2}
	const next = `{"capacity":2}`
	if _, err := w.space.Register(def, cotaltest.JournalInstance, nil); err == nil || policies() != [2]string{old, next} {
		t.Fatalf("during the drain: got %v and the policies %q", err, policies())
	}
	cotaltest.Must(w.Records.Append(ctx, key, sound.Data, nil))(t)
	cotaltest.Must(w.space.Register(def, cotaltest.JournalInstance, nil))(t)
	if got, state := policies(), w.Rows(t, key)[0].State; got != [2]string{next, ""} || state != ep.Rejected {
		t.Errorf("after the drain: got the policies %q and a row that is %s", got, state)
	}
}
