//go:build integration && unix

package processes

import (
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestCBQSFrozenWriter(t *testing.T) { rig.OnOneAndThree(t, rig.Sized(1, 10), freezeCBQS) }

// freezeCBQS thaws a replaced writer that has an append, an Ack and credit for a lease waiting in its socket.
func freezeCBQS(t *testing.T, servers, rounds int) {
	p := newCBQSProvider(t, servers)
	js, err := natstest.JetStream(p.space.Dial("plugin", "store", nil))
	p.must(err)
	last := func() uint64 {
		log, err := js.Stream(t.Context(), "LOG_main")
		p.must(err)
		return log.CachedInfo().State.LastSeq
	}
	for range rounds {
		frozen := p.writer()
		s := p.session(frozen)
		sub, err := s.SubscribeWindow(t.Context(), cbqs.OpenSubscription{Group: &cbqs.GroupSource{GroupID: p.createGroup(30_000)}}, 0)
		p.must(err)
		var sequence uint64
		for range 2 {
			sequence, err = s.Append(t.Context(), 0, []byte("before"))
			p.must(err)
		}
		leased, err := sub.Next(t.Context())
		p.must(err)

		p.must(frozen.cmd.Process.Signal(syscall.SIGSTOP))
		frozen.role.Store("standby") // makes p.writer wait for the other instance
		writer := p.session(p.writer())
		frozen.role.Store("frozen")
		var calls []*client.Call
		for _, request := range []cbqs.RequestBody{&cbqs.Append{}, &cbqs.Ack{Lease: *leased.Lease}, &cbqs.Credit{SubscriptionID: sub.ID(), Bytes: 1000}} {
			call, err := s.Send(t.Context(), request)
			p.must(err)
			calls = append(calls, call)
		}
		before := last()
		p.must(frozen.cmd.Process.Signal(syscall.SIGCONT))

		for _, call := range calls[:2] {
			if response, err := call.Wait(t.Context()); err == nil {
				t.Errorf("the replaced writer answers %#v", response)
			}
		}
		if d, err := sub.Next(t.Context()); err == nil {
			t.Errorf("the replaced writer leases record %d", d.Sequence)
		}
		if p.writer() == frozen || last() != before {
			t.Fatalf("the log has grown from %d to %d", before, last())
		}
		_, err = writer.Do(t.Context(), &cbqs.Ack{Lease: *leased.Lease})
		p.must(err)
		if next, err := writer.Append(t.Context(), 0, nil); err != nil || next != sequence+1 {
			t.Errorf("the new writer gives sequence %d, want %d: %v", next, sequence+1, err)
		}
	}
}
