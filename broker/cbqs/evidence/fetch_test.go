package evidence_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/broker/cbqs/evidence"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// broker is a fake that serves a history. It can misbehave in ways that the real broker does not.
type broker struct {
	history
	floor   uint64
	order   []uint64 // delivery order; nil means ascending
	evictAt uint64   // retention removes this record just before its delivery
	repeats bool     // always answer with the latest receipt

	open *cbqs.Request
}

func (b *broker) answer(p *clienttest.Peer, r *cbqs.Request) {
	switch body := r.Body.(type) {
	case *cbqs.GetCheckpoint:
		for _, receipt := range slices.Backward(b.receipts) {
			if body.CheckpointID == nil || b.repeats || *body.CheckpointID == receipt.ID() {
				p.Reply(r, &cbqs.Checkpoint{Receipt: receipt.Receipt})
				return
			}
		}
		p.Refuse(r, cbqs.CheckpointNotFound)
		return
	case *cbqs.OpenSubscription:
		if b.open = r; body.Cursor.Start.Sequence < b.floor {
			p.Refuse(r, cbqs.TooOld(b.floor))
			return
		}
	case *cbqs.Credit:
		defer b.deliver(p)
	}
	p.Reply(r, &cbqs.OK{})
}

func (b *broker) deliver(p *clienttest.Peer) {
	open := b.open.Body.(*cbqs.OpenSubscription)
	if b.order == nil {
		b.order = []uint64{1, 2, 3, 4, 5, 6, 7}
	}
	for _, n := range b.order {
		switch {
		case n < open.Cursor.Start.Sequence:
		case n == b.evictAt:
			b.floor = n + 1
			p.Refuse(b.open, cbqs.TooOld(b.floor))
			return
		default:
			p.Send(&cbqs.Delivery{
				SessionID: b.open.SessionID, SubscriptionID: open.SubscriptionID,
				Header: cbqs.RecordHeader{StreamID: stream}, Sequence: n, Payload: []byte{b.payloads[n-1]},
			})
		}
	}
}

func TestFetch(t *testing.T) {
	t.Parallel()
	h := signed(provider, "ab cde fg")
	late := history{h.receipts[1:], h.payloads}
	for name, c := range map[string]struct {
		broker broker
		o      evidence.Options
		lanes  cbqs.Scope
		want   string
	}{
		"honest":            {broker: broker{history: h}, want: "valid records=7"},
		"lanes interleaved": {broker: broker{history: h, order: []uint64{2, 4, 6, 1, 3, 5, 7}}, want: "valid records=7"},
		"one lane":          {broker: broker{history: h}, lanes: cbqs.ScopeOf(0), want: "unverifiable records=0 1-7:not_fetched"},
		"retention":         {broker: broker{history: late, floor: 4}, want: "valid records=2 1-3:not_retained 4-5:split_batch"},
		"overtaken":         {broker: broker{history: h, evictAt: 4}, want: "valid records=4 3-4:not_retained 5-5:split_batch"},
		"since the anchor":  {broker: broker{history: h}, o: evidence.Options{Anchor: h.receipts[1]}, want: "valid records=2 anchored 1-5:before_anchor"},
		"nothing new":       {broker: broker{history: h}, o: evidence.Options{Anchor: h.receipts[2]}, want: "valid records=2 anchored 1-5:before_anchor"},
		"all":               {broker: broker{history: h}, o: evidence.Options{Anchor: h.receipts[1], All: true}, want: "valid records=7 anchored"},

		"other records":     {broker: broker{history: history{h.receipts, "abcdXfg"}}, want: "invalid source records=2"},
		"withheld receipts": {broker: broker{history: late}, want: "invalid source records=0"},
		"a walk in circles": {broker: broker{history: h, repeats: true}, want: "invalid source records=0"},
		"rewritten": {broker: broker{history: signed(provider, "aX cde fg")}, o: evidence.Options{Anchor: h.receipts[1]},
			want: "invalid provider records=0 proof=2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := clienttest.Serve(t, clienttest.Script(c.broker.answer))
			if c.lanes.Kind != 0 {
				s.Grant.Lanes = c.lanes
			}
			var file bytes.Buffer
			if err := evidence.Fetch(t.Context(), &file, s.Session(t), c.o); err != nil {
				t.Fatal(err)
			}
			got, err := evidence.Check(&file, snapshot(), c.o)
			if err != nil {
				t.Fatal(err)
			}
			if summary(got) != c.want {
				t.Errorf("got %s (%s), want %s", summary(got), got.Reason, c.want)
			}
		})
	}
}

func TestWithheldRecordIsNoVerdict(t *testing.T) {
	t.Parallel()
	b := broker{history: signed(provider, "ab cde fg"), order: []uint64{1, 2, 3, 5, 6, 7}}
	s := clienttest.Serve(t, clienttest.Script(b.answer)).Session(t)
	err := evidence.Fetch(t.Context(), new(bytes.Buffer), s, evidence.Options{Patience: 100 * time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "in time") {
		t.Errorf("got %v, want an end of patience", err)
	}
}
