//go:build integration

package commit_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/commit"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The client's submissions have no message id (§13.4). The test stops the services, and reads the stored copies in their place.
func TestSubmissionHasNoMessageID(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	stop := s.Services()
	w := newWorld(t, s)
	stop()
	name := ep.Token(w.def.Endpoint)
	stored := &store.Durable{Conn: s.Dial("canonicalizer", "space", map[string]any{"endpoint": w.def.Endpoint}),
		Stream: cotaltest.Name.Stream("EPJ"), Name: "canon_" + name, Filter: cotaltest.Name.Subject("epj", name, ">"), MaxAckPending: 1}
	cotaltest.OK(t, stored.Ensure(w.ctx))
	natstest.Until(t, "the server to drop the pull of the stopped service, which would keep a submission for a minute", func() bool {
		return cotaltest.Must(stored.Info(w.ctx))(t).NumWaiting == 0
	})
	for _, command := range []string{"note", "build", "job"} {
		ctx, cancel := context.WithCancel(w.renew())
		var submitting sync.WaitGroup
		var ended error
		submitting.Go(func() { _, ended = w.e.Submit(ctx, command, 1) }) // it waits for a decision until it is cancelled
		batch, err := stored.Fetch(ctx, 1, patience)
		cancel()
		submitting.Wait()
		if err != nil || len(batch) != 1 {
			t.Fatalf("%s: got %d submissions and %v, want one; Submit ended with %v", command, len(batch), err, ended)
		}
		equal(t, cotaltest.Name.Subject("epj", name, command, w.alice.Self().Tokens()), batch[0].Subject)
		equal(t, "", batch[0].Header.Get(nats.MsgIdHdr))
		cotaltest.OK(t, batch[0].Answer(w.ctx, store.Ack))
	}
}

// A registration publishes each artifact on condition that its subject is empty (§13.12).
func TestArtifactsAreCreateOnly(t *testing.T) {
	t.Parallel()
	s, def := cotaltest.New(t, cotaltest.Options{}), definition("com.acme.artifacts")
	cotaltest.Must(s.Register(def, "first", nil))(t)
	_, artifacts, err := def.Build()
	cotaltest.OK(t, err)
	nc := s.Dial("contract-publisher", "authority", nil)
	for _, document := range artifacts {
		m := cotaltest.Must(nc.Request(fmt.Sprintf("$JS.API.DIRECT.GET.EPC_main.cotal.main.epc.%x", sha256.Sum256(document)), nil, patience))(t)
		equal(t, []string{string(document), "0"}, []string{string(m.Data), m.Header.Get(nats.ExpectedLastSubjSeqHdr)})
	}
}

// A fire expires a checkpoint only if it has the generation and the deadline of the current timer (§13.12).
func TestFireMustMatchItsTimer(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	w := newWorld(t, s)
	settle := w.settler(w.creds)
	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.Name, s.ForMs = "a", long })
	step.Timer = ep.Timer{ID: cotaltest.Must(settle(step))(t).Checkpoint.Timer.ID, Generation: 2, Deadline: 1}
	step.Step = ep.StepExtend // the timer is now overdue
	cotaltest.Must(settle(step))(t)
	for _, c := range []struct {
		name  string
		timer ep.Timer
		want  string
	}{
		{"an earlier generation", ep.Timer{Generation: 1, Deadline: 1}, ep.CheckpointWaiting},
		{"a later generation", ep.Timer{Generation: 3, Deadline: 1}, ep.CheckpointWaiting},
		{"another deadline", ep.Timer{Generation: 2, Deadline: 2}, ep.CheckpointWaiting},
		{"the current timer", ep.Timer{Generation: 2, Deadline: 1}, ep.CheckpointExpired},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.timer.ID = step.Timer.ID
			fire := with(step, func(s *ep.Settle) { s.Step, s.Timer = ep.StepFire, c.timer })
			equal(t, c.want, cotaltest.Must(settle(fire))(t).Checkpoint.State)
		})
	}
}

// A fire expires a checkpoint by compare-and-set. So it loses to an extension that is stored after the fire's read (§13.9).
func TestFireLosesToAnExtension(t *testing.T) {
	t.Parallel()
	s, b := cotaltest.New(t, cotaltest.Options{}), cotaltest.NewBreaker()
	s.Services(reads.Start, canonicalizer.Start)
	env := s.Env()
	direct := env.Connect
	env.Connect = func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
		if l.Profile == "commit" {
			return s.Env(b.Option()).Connect(ctx, l)
		}
		return direct(ctx, l)
	}
	s.ServicesIn(env, commit.Start)
	w := newWorld(t, s)
	settle := w.settler(w.creds)
	_, records := w.stores()
	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.Name, s.ForMs = "a", long })
	status := cotaltest.Must(settle(step))(t).Checkpoint
	setTimer := func(generation uint64) ep.Settle { // the timer is overdue
		status.Timer.Generation, status.Timer.Deadline = generation, 1
		cotaltest.Must(records.Append(w.ctx, ep.CheckpointKey(w.def.Endpoint, status.Timer.ID, "status"), cotaltest.Must(ep.Marshal(status))(t), nil))(t)
		return with(step, func(s *ep.Settle) { s.Step, s.Timer = ep.StepFire, status.Timer })
	}

	stale, answered := setTimer(2), make(chan error, 1)
	var got ep.Settled
	b.FreezeBefore(1)
	go func() {
		var err error
		got, err = settle(stale)
		answered <- err
	}()
	receive(w, b.Tripped())
	current := setTimer(3)
	b.Thaw()
	cotaltest.OK(t, receive(w, answered))
	equal(t, status, got.Checkpoint)
	equal(t, ep.CheckpointExpired, cotaltest.Must(settle(current))(t).Checkpoint.State)
}
