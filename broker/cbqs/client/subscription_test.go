package client_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var cursor = cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: cbqs.AnyScope()}}

func deliveryFor(open *cbqs.Request, sequence, size int) *cbqs.Delivery {
	return &cbqs.Delivery{
		SessionID: open.SessionID, SubscriptionID: open.Body.(*cbqs.OpenSubscription).SubscriptionID,
		Header: cbqs.RecordHeader{StreamID: cbqs.ID{1}}, Sequence: uint64(sequence), Payload: make([]byte, size),
	}
}

// feeder delivers records of the given sizes under the credit rules of §11.2, then ends the subscription.
func feeder(sizes []int, maxCredit int, sent *atomic.Int32) clienttest.Script {
	var open *cbqs.Request
	var credit int
	return func(p *peer, r *cbqs.Request) {
		switch body := r.Body.(type) {
		case *cbqs.OpenSubscription:
			open = r
		case *cbqs.Credit:
			credit = min(credit+int(body.Bytes), maxCredit)
		}
		p.Reply(r, &cbqs.OK{})
		for i := int(sent.Load()); i < len(sizes); i++ {
			d := deliveryFor(open, i+1, sizes[i])
			size := len(clienttest.Encode(d))
			if size > credit {
				p.Send(&cbqs.DeliveryState{SessionID: d.SessionID, SubscriptionID: d.SubscriptionID, NeededBytes: uint32(size)})
				return
			}
			credit -= size
			sent.Add(1)
			p.Send(d)
		}
		p.Refuse(open, cbqs.GroupNotFound)
	}
}

func TestCreditIsRenewed(t *testing.T) {
	t.Parallel()
	sizes := []int{0, 900, 10, 10, 5000, 700, 700, 700, 0, 5000, 5000, 1}
	for name, c := range map[string]struct{ window, maxCredit int }{
		"all fits":                   {1 << 20, 1 << 26},
		"a record above the window":  {1000, 1 << 26},
		"the broker caps the credit": {1 << 20, 5200},
		"one at a time":              {0, 1 << 26},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var sent atomic.Int32
			s := session(t, feeder(sizes, c.maxCredit, &sent))
			sub, err := s.SubscribeWindow(t.Context(), cursor, uint32(c.window))
			if err != nil {
				t.Fatal(err)
			}
			for i, size := range sizes {
				d, err := sub.Next(t.Context())
				if err != nil || d.Sequence != uint64(i+1) || len(d.Payload) != size {
					t.Fatalf("record %d: got %v, %v", i+1, d, err)
				}
				if c.window == 0 {
					s.Do(t.Context(), &cbqs.Ack{}) // a round trip, so that the broker has seen all earlier credit
					if int(sent.Load()) != i+1 {
						t.Fatalf("%d records are sent, and %d taken", sent.Load(), i+1)
					}
				}
			}
			if _, err := sub.Next(t.Context()); !errors.Is(err, cbqs.GroupNotFound) || s.Err() != nil {
				t.Errorf("the end: got %v, and the session has %v", err, s.Err())
			}
		})
	}
}

func TestDeliveryAgainstTheRules(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		send func(*peer, *cbqs.Delivery)
		want error
	}{
		"none broken":    {func(p *peer, d *cbqs.Delivery) { p.Send(d) }, nil},
		"above credit":   {func(p *peer, d *cbqs.Delivery) { d.Payload = make([]byte, 1000); p.Send(d) }, client.ErrProtocol},
		"another stream": {func(p *peer, d *cbqs.Delivery) { d.Header.StreamID[1]++; p.Send(d) }, client.ErrProtocol},
		"a lease":        {func(p *peer, d *cbqs.Delivery) { d.Lease = new(cbqs.ID); p.Send(d) }, client.ErrProtocol},
		"asks for 4 GiB": {func(p *peer, d *cbqs.Delivery) {
			p.Send(&cbqs.DeliveryState{SessionID: d.SessionID, SubscriptionID: d.SubscriptionID, NeededBytes: 1<<32 - 1})
		}, client.ErrProtocol},
		"the session ends": {func(p *peer, _ *cbqs.Delivery) { p.Send(cbqs.Refuse(&p.Complete, cbqs.StreamNotActive)) }, cbqs.StreamNotActive},
		"no request id":    {func(p *peer, _ *cbqs.Delivery) { p.Send(cbqs.Refuse(nil, cbqs.SlowConsumer)) }, cbqs.SlowConsumer},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var open *cbqs.Request
			s := session(t, func(p *peer, r *cbqs.Request) {
				if p.Reply(r, &cbqs.OK{}); open == nil {
					open = r
				} else {
					c.send(p, deliveryFor(open, 1, 10))
				}
			})
			sub, err := s.SubscribeWindow(t.Context(), cursor, 1000)
			if err == nil {
				_, err = sub.Next(t.Context())
			}
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
