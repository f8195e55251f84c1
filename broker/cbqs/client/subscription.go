package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// DefaultWindow is how many bytes of Delivery frames Subscribe fetches ahead.
const DefaultWindow = 1 << 20

type subscriptionKey struct{ session, subscription cbqs.ID }

type delivery struct {
	*cbqs.Delivery
	size    int
	arrived time.Time
}

// A Subscription receives records and renews its credit as Next returns them. It buffers at most its window, or one frame if that is
// larger. Only one goroutine may call Next.
type Subscription struct {
	session *Session
	id      cbqs.ID
	opener  cbqs.ID // the id of its OpenSubscription
	leased  bool
	window  int64
	arrived time.Time // of the record that Next has last returned
	news    chan struct{}
	life    context.Context
	end     context.CancelCauseFunc

	// Conn.mu guards the rest.
	queue   []delivery
	queued  int64   // bytes in queue
	credit  int64   // granted and not yet used; the broker may have capped it
	needed  int64   // credit that the broker needs for its next frame, or 0
	renewal cbqs.ID // the id of the last Credit
}

// Subscribe opens a subscription with the default window. A zero SubscriptionID is replaced by a random one.
func (s *Session) Subscribe(ctx context.Context, open cbqs.OpenSubscription) (*Subscription, error) {
	return s.SubscribeWindow(ctx, open, DefaultWindow)
}

// SubscribeWindow is Subscribe with a window in bytes. With 0, a record is fetched only
// while Next waits, so that no lease runs out in the queue of a slow worker.
func (s *Session) SubscribeWindow(ctx context.Context, open cbqs.OpenSubscription, window uint32) (*Subscription, error) {
	if open.SubscriptionID == (cbqs.ID{}) {
		open.SubscriptionID = randomID()
	}
	call := s.conn.newCall(&open)
	sub := &Subscription{
		session: s, id: open.SubscriptionID, opener: call.id, leased: open.Group != nil,
		window: int64(window), news: make(chan struct{}, 1),
	}
	if err := sub.register(); err != nil {
		return nil, err
	}
	err := s.send(ctx, call.id, &open, call.lasting(sub.end))
	if err == nil {
		_, err = call.Wait(ctx)
	}
	if err != nil {
		if errors.Is(err, ErrUnanswered) {
			go sub.Close() // the subscription may be open at the broker
		} else {
			sub.end(err)
		}
		return nil, err
	}
	sub.renew()
	return sub, nil
}

// register adds the subscription to its connection. Call it before sending the request, since a DeliveryState may arrive before the
// response.
func (s *Subscription) register() error {
	c, key := s.session.conn, subscriptionKey{s.session.id, s.id}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.subscriptions[key]; old != nil && old.life.Err() == nil {
		return fmt.Errorf("the subscription %s is open already", s.id)
	}
	c.subscriptions[key] = s
	s.life, s.end = context.WithCancelCause(s.session.life)
	context.AfterFunc(s.life, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.subscriptions[key] == s {
			delete(c.subscriptions, key)
		}
	})
	return nil
}

// SetWindow changes the window. Credit that was granted stays. Call it from the goroutine that calls Next.
func (s *Subscription) SetWindow(window uint32) { s.window = int64(window) }

// ID returns the subscription's id.
func (s *Subscription) ID() cbqs.ID { return s.id }

// Next returns the next record. After the subscription ends, it returns the buffered records and then the cause. Cancelling ctx loses no
// record.
func (s *Subscription) Next(ctx context.Context) (*cbqs.Delivery, error) {
	for {
		ended := context.Cause(s.life)
		if d := s.take(); d != nil {
			if s.window > 0 {
				s.renew()
			}
			return d, nil
		}
		if ended != nil {
			return nil, ended
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		s.renew()
		select {
		case <-s.news:
		case <-s.life.Done():
		case <-ctx.Done():
		}
	}
}

// Arrived returns the time at which the client received the record that Next returned last. The record's lease was already running then,
// also while the record was buffered. Call Arrived from the goroutine that calls Next.
func (s *Subscription) Arrived() time.Time { return s.arrived }

// Buffered returns how many records Next can return without waiting.
func (s *Subscription) Buffered() int {
	s.session.conn.mu.Lock()
	defer s.session.conn.mu.Unlock()
	return len(s.queue)
}

// Close ends the subscription and waits up to 5 s for the broker to confirm. Its leases remain until they are acknowledged or expire.
func (s *Subscription) Close() {
	open := s.life.Err() == nil
	s.end(ErrClosed)
	s.session.conn.forget(s.opener)
	if open {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, _ = s.session.Do(ctx, &cbqs.CloseSubscription{SubscriptionID: s.id}) // if this fails, deliveries stop when the credit is used up
	}
}

func (s *Subscription) take() *cbqs.Delivery {
	s.session.conn.mu.Lock()
	defer s.session.conn.mu.Unlock()
	if len(s.queue) == 0 {
		return nil
	}
	d := s.queue[0]
	s.queue[0], s.queue = delivery{}, s.queue[1:]
	s.queued -= int64(d.size)
	s.arrived = d.arrived
	return d.Delivery
}

// renew sends more credit when half of the window is free, or when the queue is empty and the broker needs credit.
func (s *Subscription) renew() {
	c := s.session.conn
	c.mu.Lock()
	var more int64
	if s.needed > 0 && s.queued == 0 {
		more, s.needed = max(s.window, s.needed)-s.credit, 0
	} else if used := s.credit + s.queued; used <= s.window/2 {
		more = s.window - used
	}
	if more <= 0 {
		c.mu.Unlock()
		return
	}
	id := c.newID()
	delete(c.handlers, s.renewal) // otherwise handlers would pile up if the broker never answers a Credit
	s.credit, s.renewal = s.credit+more, id
	c.mu.Unlock()
	err := s.session.send(s.life, id, &cbqs.Credit{SubscriptionID: s.id, Bytes: uint32(more)}, func(f cbqs.ServerFrame) bool {
		if refusal, ok := f.(*cbqs.ErrorFrame); ok {
			s.end(&refusal.Err)
		}
		return false
	})
	if err != nil {
		s.end(err)
	}
}

func (s *Subscription) deliver(d *cbqs.Delivery, size int) error {
	switch {
	case int64(size) > s.credit:
		return fmt.Errorf("%w: it delivered %d bytes with a credit of only %d", ErrProtocol, size, s.credit)
	case d.Header.StreamID != s.session.grant.StreamID:
		return fmt.Errorf("%w: it sent a record of another stream", ErrProtocol)
	case s.leased != (d.Lease != nil):
		return fmt.Errorf("%w: it sent a group delivery without a lease, or a cursor delivery with one", ErrProtocol)
	}
	s.queue = append(s.queue, delivery{d, size, time.Now()})
	s.credit -= int64(size)
	s.queued += int64(size)
	s.needed = 0
	s.wake()
	return nil
}

func (s *Subscription) short(needed uint32) error {
	if needed > cbqs.MaxFrameBytes {
		return fmt.Errorf("%w: it asks for credit for a frame of %d bytes, above the frame limit", ErrProtocol, needed)
	}
	s.needed = int64(needed)
	s.wake()
	return nil
}

func (s *Subscription) wake() { wake.Up(s.news) }

// Floor returns the stream's first retained sequence if err is a CursorTooOld that reports that sequence.
func Floor(err error) (uint64, bool) {
	if refusal, ok := errors.AsType[*cbqs.Error](err); ok {
		return refusal.Floor()
	}
	return 0, false
}
