//go:build integration

package cbqsd_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestSocket(t *testing.T) {
	t.Parallel()
	r := newSocketRig(t)
	for name, test := range map[string]func(*testing.T, *cbqstest.Stream){
		"bad frames":         r.badFrames,
		"large frames":       r.largeFrames,
		"credit":             r.credit,
		"turns":              r.turns,
		"end of a group":     r.endOfGroup,
		"end of a session":   r.endOfSession,
		"subscription's ids": r.subscriptionIDs,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, r.Stream(t))
		})
	}
}

// expectError checks that the next frame is an error with the code, and with the request id that §14 derives from the message.
func (p *socketPeer) expectError(name string, message []byte, code cbqs.Code) {
	p.t.Helper()
	var id *cbqs.ID
	if len(message) >= 34 {
		id = new(cbqs.ID(message[2:]))
	}
	if got := nextFrame[*cbqs.ErrorFrame](p); got.Err.Code != code || !cmp.Equal(id, got.RequestID) {
		p.t.Errorf("%s: got %v for the request %v, want %v for %v", name, &got.Err, got.RequestID, code, id)
	}
}

func (p *socketPeer) encode(f cbqs.ClientFrame) []byte {
	p.t.Helper()
	data := natstest.Must(cbqs.EncodeClient(f))(p.t)
	return data
}

// appendOf returns an Append with a payload of any size, which the codec would not write.
func (p *socketPeer) appendOf(payloadBytes int) []byte {
	data := p.encode(&cbqs.Request{RequestID: cbqstest.NewID(), SessionID: p.id, Body: &cbqs.Append{}})
	return append(binary.BigEndian.AppendUint32(data[:len(data)-4], uint32(payloadBytes)), make([]byte, payloadBytes)...)
}

func (r socketRig) badFrames(t *testing.T, st *cbqstest.Stream) {
	p := r.holder(t, st)
	grant, _ := st.Grant()
	good := p.appendOf(5)
	open := p.encode(&cbqs.OpenSession{RequestID: cbqstest.NewID(), Grant: *grant})
	proof := p.encode(&cbqs.CompleteSession{RequestID: cbqstest.NewID()})
	with := func(message []byte, at int, b byte) []byte { return slices.Replace(bytes.Clone(message), at, at+1, b) }
	foreign := with(good, 34, ^good[34])
	for _, c := range []struct {
		name    string
		message []byte
		want    cbqs.Code
	}{
		{"empty", nil, cbqs.MalformedFrame},
		{"33 bytes", good[:33], cbqs.MalformedFrame},
		{"34 bytes", good[:34], cbqs.MalformedFrame},
		{"a short append", good[:len(good)-1], cbqs.MalformedFrame},
		{"a long append", append(bytes.Clone(good), 0), cbqs.MalformedFrame},
		{"a short grant", open[:len(open)-1], cbqs.MalformedFrame},
		{"a long grant", append(bytes.Clone(open), 0), cbqs.MalformedFrame},
		{"a short proof", proof[:len(proof)-1], cbqs.MalformedFrame},
		{"a long proof", append(bytes.Clone(proof), 0), cbqs.MalformedFrame},
		{"version 1", with(good, 0, 1), cbqs.UnsupportedVersion},
		{"frame tag 0", with(good, 1, 0), cbqs.MalformedFrame},
		{"frame tag 4", with(good, 1, 4), cbqs.MalformedFrame},
		{"method 0", with(good, 66, 0), cbqs.UnknownMethod},
		{"method 20", with(good, 66, 20), cbqs.UnknownMethod},
		{"another session", foreign, cbqs.SessionNotOpen},
		{"another session, short", foreign[:len(foreign)-1], cbqs.MalformedFrame},
		{"another session, method 20", with(foreign, 66, 20), cbqs.UnknownMethod},
	} {
		p.raw.SendBytes(c.message)
		p.expectError(c.name, c.message, c.want)
	}
	natstest.OK(p.t, p.raw.Conn.Write(t.Context(), websocket.MessageText, good))
	p.expectError("text", good, cbqs.MalformedFrame)

	p.raw.SendBytes(good)
	same[cbqs.ResponseBody](t, "the next append", &cbqs.Appended{Sequence: 1}, nextFrame[*cbqs.Response](p).Body)
}

func (r socketRig) largeFrames(t *testing.T, st *cbqstest.Stream) {
	p, stranger := r.holder(t, st), r.stranger(t)
	head := len(p.appendOf(0))
	for _, c := range []struct {
		name         string
		peer         *socketPeer
		payloadBytes int
		want         cbqs.Code
	}{
		{"1 MiB without a session", stranger, cbqs.MaxPayloadBytes, cbqs.SessionNotOpen},
		{"5 MiB + 1 without a session", stranger, cbqs.MaxFrameBytes + 1 - head, cbqs.FrameTooLarge},
		{"5 MiB", p, cbqs.MaxFrameBytes - head, cbqs.MessageTooLarge},
		{"5 MiB + 1", p, cbqs.MaxFrameBytes + 1 - head, cbqs.FrameTooLarge},
		{"6 MiB", p, 6 << 20, cbqs.FrameTooLarge},
	} {
		message := p.appendOf(c.payloadBytes)
		c.peer.raw.SendBytes(message)
		c.peer.expectError(c.name, message, c.want)
	}

	fragments, err := p.raw.Conn.Writer(t.Context(), websocket.MessageBinary)
	natstest.OK(p.t, err)
	for fragment := range slices.Chunk(p.appendOf(cbqs.MaxPayloadBytes), 10_000) {
		natstest.Must(fragments.Write(fragment))(p.t)
	}
	natstest.OK(p.t, fragments.Close())
	same[cbqs.ResponseBody](t, "the next append", &cbqs.Appended{Sequence: 1}, nextFrame[*cbqs.Response](p).Body)
}

// untilShort reads until it has seen both a response and a CreditShort. It returns the bytes of the deliveries and the credit needed.
func (p *socketPeer) untilShort() (delivered, needed int) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), cbqstest.Patience)
	defer cancel()
	for answered := false; !answered || needed == 0; {
		_, message, err := p.raw.Conn.Read(ctx)
		natstest.OK(p.t, err)
		frame := natstest.Must(cbqs.DecodeServer(message))(p.t)
		switch f := frame.(type) {
		case *cbqs.Delivery:
			delivered += len(message)
		case *cbqs.DeliveryState:
			if needed = int(f.NeededBytes); len(message) != 71 {
				p.t.Errorf("CreditShort has %d bytes, want 71", len(message))
			}
		case *cbqs.Response:
			answered = true
		default:
			p.t.Fatalf("got %+v", f)
		}
	}
	return delivered, needed
}

func (r socketRig) credit(t *testing.T, st *cbqstest.Stream) {
	const frame = 120 + 100
	p := r.holder(t, st)
	p.fill(20, 100)
	id, _ := p.replay()
	progress := func(want uint64) {
		t.Helper()
		if got := p.ok(&cbqs.GetCursorProgress{SubscriptionID: id}).(*cbqs.CursorProgress); got.ScannedThrough != want || got.SubscriptionID != id {
			t.Errorf("got the progress %+v, want %d", got, want)
		}
	}
	p.ok(&cbqs.Credit{SubscriptionID: id, Bytes: frame - 1})
	p.quiet() // neither a delivery nor a second CreditShort
	progress(0)

	for _, c := range []struct{ credit, frames, through int }{{1, 1, 1}, {10*frame + frame - 1, 10, 11}, {1, 1, 12}} {
		p.send(&cbqs.Credit{SubscriptionID: id, Bytes: uint32(c.credit)})
		if delivered, needed := p.untilShort(); delivered != c.frames*frame || needed != frame {
			t.Fatalf("credit %d: got %d bytes and a need of %d, want %d and %d", c.credit, delivered, needed, c.frames*frame, frame)
		}
		progress(uint64(c.through))
	}

	p.send(&cbqs.Credit{SubscriptionID: id, Bytes: 1 << 20})
	closing := p.send(&cbqs.CloseSubscription{SubscriptionID: id})
	for {
		if f, ok := p.next().(*cbqs.Response); ok && f.RequestID == closing {
			break
		}
	}
	p.quiet()
	p.refused(cbqs.SubscriptionNotYours, &cbqs.Credit{SubscriptionID: id, Bytes: 1})
}

// turns checks that a subscription with a backlog larger than the socket's buffers does not starve a second one.
func (r socketRig) turns(t *testing.T, st *cbqstest.Stream) {
	const records, payload = 48, 256 << 10
	p := r.holder(t, st)
	p.fill(records, payload)
	first, _ := p.replay()
	second, _ := p.replay()
	p.send(&cbqs.Credit{SubscriptionID: first, Bytes: 64 << 20})
	p.send(&cbqs.Credit{SubscriptionID: second, Bytes: 120 + payload})
	var sent uint64
	for served := false; sent < records; {
		switch f := p.next().(type) {
		case *cbqs.Delivery:
			if f.SubscriptionID == second {
				served = true
			} else if sent++; f.Sequence != sent || sent == records && !served {
				t.Fatalf("got the sequence %d, want %d; the second subscription was served: %t", f.Sequence, sent, served)
			}
			p.send(&cbqs.GetCursorProgress{SubscriptionID: first})
		case *cbqs.Response:
			if progress, ok := f.Body.(*cbqs.CursorProgress); ok && progress.ScannedThrough > sent {
				t.Fatalf("the progress is %d after %d deliveries", progress.ScannedThrough, sent)
			}
		}
	}
}

func (r socketRig) endOfGroup(t *testing.T, st *cbqstest.Stream) {
	p := r.holder(t, st)
	p.fill(1, 10)
	group := p.group(func(c *cbqs.GroupConfig) { c.VisibilityTimeoutMS, c.MaxVisibilityMS = 30_000, 30_000 })
	open := specJoin(group)
	opener := p.send(open)
	if delivered, needed := p.untilShort(); delivered != 0 || needed != 152+10 {
		t.Errorf("got %d bytes and a need of %d, want 0 and 162", delivered, needed)
	}
	p.refused(cbqs.SubscriptionNotYours, &cbqs.GetCursorProgress{SubscriptionID: open.SubscriptionID})
	p.ok(&cbqs.DeleteGroup{GroupID: group.GroupID})
	same(t, "a subscription without credit", cbqs.GroupNotFound, specCode(p.answer(opener)))
	p.quiet()
}

// Appends run across the grant's expiry: each is stored and answered before the end, or refused after it.
func (r socketRig) endOfSession(t *testing.T, st *cbqstest.Stream) {
	p := r.holder(t, st)
	lasting := p.id
	for life := 200 * time.Millisecond; ; life *= 2 { // a busy machine may need longer for the handshake
		g, key := st.Grant(func(g *cbqs.Grant) { g.ExpiresAtMS = uint64(r.Now().Add(life).UnixMilli()) })
		f := p.present(g)
		if challenge, ok := f.(*cbqs.SessionChallenge); ok {
			f = p.complete(natstest.Must(g.Prove(key, challenge))(t))
		}
		if specCode(f) != cbqs.GrantExpired {
			p.id = specAs[*cbqs.SessionOpened](t, f).SessionID
			break
		}
	}
	stored, pending := uint64(0), 0
	for ended := false; !ended || pending > 0; {
		for ; !ended && pending < 50; pending++ {
			p.send(&cbqs.Append{})
		}
		frame := p.next()
		switch f, refused := frame.(*cbqs.ErrorFrame); {
		case !ended && !refused:
			stored, pending = stored+1, pending-1
		case !ended && f.Err.Code == cbqs.GrantExpired:
			ended = true
		case ended && refused && f.Err.Code == cbqs.SessionNotOpen:
			pending--
		default:
			t.Fatalf("got %+v; the session has ended: %t", frame, ended)
		}
	}
	p.id = lasting
	same[cbqs.ResponseBody](t, "the next append", &cbqs.Appended{Sequence: stored + 1}, p.ok(&cbqs.Append{}))
}

func (r socketRig) subscriptionIDs(t *testing.T, st *cbqstest.Stream) {
	p, open := r.holder(t, st), replayFrom(1)
	p.ok(open)
	p.refused(cbqs.SubscriptionNotYours, open)
	r.holder(t, st).ok(open) // another connection has its own ids
	p.ok(&cbqs.CloseSubscription{SubscriptionID: open.SubscriptionID})
	p.ok(open)
}
