//go:build integration

package cbqsd_test

import (
	"bytes"
	"errors"
	"math"
	"net/http"
	"os"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/socket"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func socketLimits(l socket.Limits) func(*cbqstest.Config) {
	return func(c *cbqstest.Config) { c.Limits = l }
}

// The timeout is lowered only after the handshakes, so that a busy machine has time for them.
func TestSocketDeadlines(t *testing.T) {
	t.Parallel()
	r := newSocketRig(t)
	st := r.Stream(t)
	var partial []*socketPeer
	for _, begun := range [][]byte{
		{0x82},                          // one byte of a header
		{0x82, 0x80 | 9, 0, 0, 0, 0, 2}, // one byte of a payload
		{0x02, 0x81, 0, 0, 0, 0, 2},     // a first fragment
		{0x02, 0x80, 0, 0, 0, 0, 0x8a, 0x80, 0, 0, 0, 0}, // an empty fragment, and a pong
		{0x82, 0x80, 0, 0, 0, 0, 0x82},                   // a whole message, and one byte in the same packet
		{0x8a, 0x80, 0, 0, 0, 0, 0x82},                   // a pong, and one byte
	} {
		p := r.holder(t, st)
		p.writeBelow(begun...)
		partial = append(partial, p)
	}
	whole := r.holder(t, st)
	whole.writeBelow(0x89, 0x80, 0, 0, 0, 0) // a ping begins no message
	mute, unproven := r.stranger(t), r.stranger(t)
	grant, _ := st.Grant()
	specAs[*cbqs.SessionChallenge](t, unproven.present(grant))

	r.SetParam("cbqs.session_handshake_timeout_ms", 500)
	for _, p := range partial {
		p.closed(websocket.StatusPolicyViolation, "a message was not completed in time")
	}
	for _, p := range []*socketPeer{mute, unproven, r.stranger(t)} {
		p.closed(websocket.StatusPolicyViolation, "no session was completed in time")
	}
	r.SetParam("cbqs.session_handshake_timeout_ms", 10_000)
	whole.quiet()
}

func TestSocketSlowConsumer(t *testing.T) {
	t.Parallel()
	r := newSocketRig(t)
	st := r.Stream(t)
	slow, short := r.holder(t, st), r.holder(t, st)
	slow.fill(12, cbqs.MaxPayloadBytes)
	waiting, _ := short.replay()
	id, opener := slow.replay()
	r.SetParam("cbqs.slow_consumer_timeout_ms", 200)
	slow.send(&cbqs.Credit{SubscriptionID: id, Bytes: math.MaxUint32})
	natstest.Until(t, "the broker ends the subscription", func() bool { return r.broker.Sockets().SlowConsumers == 1 })
	r.SetParam("cbqs.slow_consumer_timeout_ms", 60_000)
	for {
		if f, ok := slow.next().(*cbqs.ErrorFrame); ok {
			if f.Err.Code != cbqs.SlowConsumer || *f.RequestID != opener {
				t.Errorf("got %v for %v, want SlowConsumer for %v", &f.Err, f.RequestID, opener)
			}
			break
		}
	}
	slow.quiet()

	// A consumer without credit does not count as slow. Credit is capped, here at two and a half frames.
	const frame = 120 + cbqs.MaxPayloadBytes
	r.SetParam("cbqs.max_subscription_credit_bytes", frame*5/2)
	short.send(&cbqs.Credit{SubscriptionID: waiting, Bytes: math.MaxUint32})
	if delivered, _ := short.untilShort(); delivered != 2*frame {
		t.Errorf("got %d bytes, want %d", delivered, 2*frame)
	}
}

func TestSocketClosesAPeerThatDoesNotRead(t *testing.T) {
	t.Parallel()
	r := newSocketRig(t, socketLimits(socket.Limits{Stall: time.Millisecond}))
	st := r.Stream(t)
	p, other := r.holder(t, st), r.holder(t, st)
	requests := p.maskedRequests(1000)
	for sent := 0; ; sent += len(requests) {
		natstest.OK(p.t, p.tls.SetWriteDeadline(time.Now().Add(300*time.Millisecond)))
		if _, err := p.tls.Write(requests); errors.Is(err, os.ErrDeadlineExceeded) {
			break
		} else if err != nil || sent > 128<<20 {
			t.Fatalf("the broker took %d bytes of requests: %v", sent, err)
		}
	}
	other.quiet()
	other.raw.Conn.CloseNow()
	r.SetParam("cbqs.slow_consumer_timeout_ms", 100)
	natstest.Until(t, "the broker closes the connection", func() bool {
		s := r.broker.Sockets()
		return s.Connections+s.Sessions == 0
	})
}

// The lowest delivered rate keeps the answers back, so that the test does not depend on the kernel's buffers.
func TestSocketWindow(t *testing.T) {
	t.Parallel()
	const window, requests = 4096, 5000
	r := newSocketRig(t)
	st := r.Stream(t)
	p, admin := r.holder(t, st), r.holder(t, st)
	elsewhere := r.holder(t, r.Stream(t))
	fast := st.Snapshot().Params.Settings()
	slow := fast
	slow.MaxDeliveredBytesPerSec = 1
	admin.ok(&cbqs.SetStreamSettings{Settings: slow})
	before := r.broker.Sockets().Frames
	sent := make(chan error, 1)
	data := p.maskedRequests(requests)
	go func() {
		_, err := p.tls.Write(data)
		sent <- err
	}()
	natstest.Until(t, "the window is full", func() bool { return r.broker.Sockets().Frames-before > window })
	elsewhere.quiet()
	if got := r.broker.Sockets().Frames - before; got > window+10 {
		t.Errorf("the broker has read %d frames, want about %d", got, window)
	}
	admin.ok(&cbqs.SetStreamSettings{Settings: fast})
	for answers := 0; answers < requests; {
		if _, ok := p.next().(*cbqs.Response); ok {
			answers++
		}
	}
	natstest.OK(p.t, <-sent)
}

// maskedRequests returns n WebSocket messages, each with a small request.
func (p *socketPeer) maskedRequests(n int) []byte {
	request := p.encode(&cbqs.Request{SessionID: p.id, Body: &cbqs.GetStreamSettings{}})
	return bytes.Repeat(append([]byte{0x82, 0x80 | byte(len(request)), 0, 0, 0, 0}, request...), n)
}

func TestSocketFindsSilentPeers(t *testing.T) {
	t.Parallel()
	r := newSocketRig(t, socketLimits(socket.Limits{Ping: 100 * time.Millisecond}))
	r.stranger(t)
	natstest.Until(t, "the broker closes a peer that answers no ping", func() bool { return r.broker.Sockets().Connections == 0 })
	// A busy machine may keep a live peer from answering in time, but not every time.
	natstest.Until(t, "a peer that answers outlives three pings", func() bool {
		p := r.stranger(t)
		defer p.raw.Conn.CloseNow()
		for p.pings < 6 {
			time.Sleep(20 * time.Millisecond)
			if p.raw.Conn.Write(t.Context(), websocket.MessageBinary, nil) != nil {
				return false
			}
			if _, err := p.raw.Read(); err != nil {
				return false
			}
		}
		return true
	})
}

// The clock stands still, so the budget refills only when the test says so.
func TestSocketDeliveredRate(t *testing.T) {
	t.Parallel()
	var now atomic.Int64
	now.Store(time.Now().UnixNano())
	r := newSocketRig(t, func(c *cbqstest.Config) { c.Now = func() time.Time { return time.Unix(0, now.Load()) } })
	st := r.Stream(t)
	p := r.stranger(t)
	early := func(g *cbqs.Grant) { g.NotBeforeMS -= 600_000 }
	sessions := []cbqs.ID{p.open(st.Grant(early)).id, p.open(st.Grant(early)).id}
	const appended, perSecond = 43, 10
	settings := st.Snapshot().Params.Settings()
	settings.MaxDeliveredBytesPerSec = perSecond * appended
	p.id = sessions[0]
	p.ok(&cbqs.SetStreamSettings{Settings: settings})

	for range 2 {
		now.Add(int64(2 * time.Second))
		for i := range 2 * perSecond {
			p.id = sessions[i%2]
			p.send(&cbqs.Append{})
		}
		for range perSecond {
			nextFrame[*cbqs.Response](p)
		}
		if f := nextFrame[*cbqs.ErrorFrame](p); f.Err.Code != cbqs.RateLimited || f.RequestID != nil {
			t.Fatalf("got %v for %v, want RateLimited without a request id", &f.Err, f.RequestID)
		}
		p.raw.SendBytes(nil) // belongs to no session, so its answer overtakes the held ones
		p.expectError("the next frame", nil, cbqs.MalformedFrame)
		now.Add(int64(time.Second))
		for range perSecond {
			nextFrame[*cbqs.Response](p)
		}
	}

	// An ended session keeps its slot while its final frame waits for the rate.
	r.SetParam("cbqs.max_sessions_per_connection", 2)
	st.Revoke()
	for _, p.id = range sessions {
		p.send(&cbqs.Append{})
	}
	same(t, "a third session", cbqs.SessionLimitExceeded, p.try(st.Grant(early)))
	natstest.Until(t, "the ends are sent", func() bool {
		now.Add(int64(10 * time.Millisecond))
		return r.broker.Sockets().Sessions == 0
	})
	p.open(st.Grant(early))
}

// It is not parallel, because it counts the goroutines of the process.
func TestSocketLimitsAndStop(t *testing.T) {
	r := newSocketRig(t, socketLimits(socket.Limits{Connections: 3, Sessions: 3, Subscriptions: 3, Idle: 50 * time.Millisecond}))
	r.SetParam("cbqs.max_sessions_per_connection", 2)
	r.SetParam("cbqs.max_subscriptions_per_connection", 2)
	st, revoked := r.Stream(t), r.Stream(t)
	a, b, c := r.holder(t, st), r.holder(t, revoked), r.stranger(t)
	if _, answer, _ := websocket.Dial(t.Context(), r.broker.Endpoint, &websocket.DialOptions{HTTPClient: r.HTTP}); answer == nil ||
		answer.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("a fourth connection: got %v, want 503", answer)
	}
	grant, holder := st.Grant()
	specAs[*cbqs.SessionChallenge](t, a.present(grant))
	for p, limit := range map[*socketPeer]string{a: "a connection", c: "the broker"} {
		if err := &specAs[*cbqs.ErrorFrame](t, p.present(grant)).Err; !errors.Is(err, cbqs.SessionLimitExceeded) || !strings.Contains(err.Error(), limit) {
			t.Errorf("got %v, want SessionLimitExceeded of %s", err, limit)
		}
	}
	a.ok(replayFrom(1))
	a.ok(replayFrom(1))
	a.refused(cbqs.SubscriptionLimitExceeded, replayFrom(1))
	b.ok(replayFrom(1))
	b.refused(cbqs.SubscriptionLimitExceeded, replayFrom(1))

	revoked.Revoke() // frees the slots of b
	b.closed(websocket.StatusNormalClosure, "the last session has ended")
	c.id = c.open(grant, holder).id
	c.ok(replayFrom(1))

	running := c.send(&cbqs.Append{})
	c.ok(&cbqs.GetStreamSettings{}) // a round trip, so the broker has read the append
	a.writeBelow(0x82)
	if !socketRuns(t) {
		t.Fatal("the test does not see the socket's goroutines")
	}
	r.broker.Stop()
	specAs[*cbqs.Response](t, c.answer(running))
	c.closed(websocket.StatusGoingAway, "the broker is stopping")
	natstest.Until(t, "the socket's goroutines return", func() bool { return !socketRuns(t) })
}

func socketRuns(t *testing.T) bool {
	var stacks strings.Builder
	natstest.OK(t, pprof.Lookup("goroutine").WriteTo(&stacks, 1))
	return strings.Contains(stacks.String(), "broker/cbqs/socket.")
}
