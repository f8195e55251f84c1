package client_test

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type peer = clienttest.Peer

func session(t testing.TB, script clienttest.Script) *client.Session {
	return clienttest.Serve(t, script).Session(t)
}

// echo answers an append, using its lane id as the sequence.
func echo(p *peer, r *cbqs.Request) {
	p.Reply(r, &cbqs.Appended{Sequence: r.Body.(*cbqs.Append).LaneID})
}

func TestAnswersFindTheirCallers(t *testing.T) {
	t.Parallel()
	const callers = 1024
	var held []*cbqs.Request
	s := session(t, func(p *peer, r *cbqs.Request) {
		if held = append(held, r); len(held) == callers {
			for i := range held {
				echo(p, held[callers-1-i])
			}
		}
	})
	var wg sync.WaitGroup
	for want := range uint64(callers) {
		wg.Go(func() {
			if got, err := s.Append(t.Context(), want, nil); got != want || err != nil {
				t.Errorf("got %d, %v, want %d", got, err, want)
			}
		})
	}
	wg.Wait()
}

func TestSendKeepsTheOrder(t *testing.T) {
	t.Parallel()
	var next uint64
	s := session(t, func(p *peer, r *cbqs.Request) {
		p.Reply(r, &cbqs.Appended{Sequence: next})
		next++
	})
	calls := make([]*client.Call, 1000)
	for i := range calls {
		var err error
		if calls[i], err = s.Send(t.Context(), &cbqs.Append{Payload: make([]byte, i%3*i)}); err != nil {
			t.Fatal(err)
		}
	}
	for i, call := range calls {
		if got, err := call.Wait(t.Context()); err != nil || got.(*cbqs.Appended).Sequence != uint64(i) {
			t.Fatalf("call %d: got %v, %v", i, got, err)
		}
	}
}

func TestUnknownCodeIsPreserved(t *testing.T) {
	t.Parallel()
	want := cbqs.Error{Code: cbqs.Internal, Message: "later", Details: []byte{7}}
	s := session(t, func(p *peer, r *cbqs.Request) {
		message := clienttest.Encode(&cbqs.ErrorFrame{RequestID: &r.RequestID, Err: want})
		binary.BigEndian.PutUint16(message[2+1+32:], 4711)
		p.SendBytes(message)
	})
	_, err := s.Append(t.Context(), 0, nil)
	got, _ := errors.AsType[*cbqs.Error](err)
	if diff := cmp.Diff(&cbqs.Error{Code: 4711, Message: want.Message, Details: want.Details}, got); diff != "" {
		t.Error(diff)
	}
}

func TestExhaustedBudgetRefusesNothing(t *testing.T) {
	t.Parallel()
	s := session(t, func(p *peer, r *cbqs.Request) {
		p.Send(cbqs.Refuse(nil, cbqs.RateLimited))
		p.Reply(&cbqs.Request{}, &cbqs.OK{}) // a response to no request
		echo(p, r)
	})
	if got, err := s.Append(t.Context(), 5, nil); got != 5 || err != nil || s.Conn().Throttled() != 1 {
		t.Errorf("got %d, %v, throttled %d times", got, err, s.Conn().Throttled())
	}
}

func TestWhatIsNoAnswerIsNoRefusal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script clienttest.Script
		want   error
	}{
		"hangs up":      {func(p *peer, _ *cbqs.Request) { p.CloseNow() }, client.ErrLost},
		"junk":          {func(p *peer, _ *cbqs.Request) { p.SendBytes([]byte{2, 99}) }, client.ErrProtocol},
		"text":          {func(p *peer, _ *cbqs.Request) { p.Write(context.Background(), websocket.MessageText, nil) }, client.ErrProtocol},
		"5 MiB + 1":     {func(p *peer, _ *cbqs.Request) { p.SendBytes(make([]byte, cbqs.MaxFrameBytes+1)) }, client.ErrLost},
		"wrong body":    {func(p *peer, r *cbqs.Request) { p.Reply(r, &cbqs.OK{}) }, client.ErrProtocol},
		"wrong frame":   {func(p *peer, r *cbqs.Request) { p.Send(&cbqs.SessionOpened{RequestID: r.RequestID}) }, client.ErrProtocol},
		"no request id": {func(p *peer, _ *cbqs.Request) { p.Send(cbqs.Refuse(nil, cbqs.SlowConsumer)) }, client.ErrLost},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := session(t, c.script)
			_, err := s.Append(t.Context(), 0, nil)
			if _, refused := errors.AsType[*cbqs.Error](err); refused || !errors.Is(err, client.ErrUnanswered) || !errors.Is(err, c.want) {
				t.Errorf("got %v, want no answer and %v", err, c.want)
			}
			if _, err := s.Append(t.Context(), 0, nil); err == nil || errors.Is(err, client.ErrUnanswered) {
				t.Errorf("the next request: got %v, want it not sent", err)
			}
		})
	}
}

func TestGivingUpLeavesTheSessionWhole(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	var first *cbqs.Request
	s := session(t, func(p *peer, r *cbqs.Request) {
		if first == nil {
			first = r
			cancel()
			return
		}
		echo(p, first)
		echo(p, r)
	})
	if _, err := s.Append(ctx, 1, nil); !errors.Is(err, client.ErrUnanswered) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want no answer", err)
	}
	if got, err := s.Append(t.Context(), 2, nil); got != 2 || err != nil {
		t.Errorf("got %d, %v, want 2", got, err)
	}
}

func TestEndOfASessionAnswersWhatWasStored(t *testing.T) {
	t.Parallel()
	s := session(t, func(p *peer, r *cbqs.Request) {
		p.Send(cbqs.Refuse(&p.Complete, cbqs.GrantExpired))
		echo(p, r)
	})
	if got, err := s.Append(t.Context(), 1, nil); got != 1 || err != nil {
		t.Errorf("got %d, %v, want 1", got, err)
	}
	if _, err := s.Append(t.Context(), 2, nil); !errors.Is(err, cbqs.GrantExpired) || s.Conn().Err() != nil {
		t.Errorf("got %v, and the connection has %v", err, s.Conn().Err())
	}
}

// BenchmarkAppend runs 1,024 callers on one connection. The result includes the work of the fake broker.
func BenchmarkAppend(b *testing.B) {
	s := session(b, echo)
	payload := make([]byte, 256)
	b.ReportAllocs()
	b.ResetTimer()
	var wg sync.WaitGroup
	for first := range 1024 {
		wg.Go(func() {
			for i := first; i < b.N; i += 1024 {
				if _, err := s.Append(b.Context(), 0, payload); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}
