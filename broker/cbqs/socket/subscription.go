package socket

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/internal/transport"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var errNotYours = cbqs.Errorf(cbqs.SubscriptionNotYours, "the session has no such subscription")

// subscription is an open subscription. Its id is unique on its connection.
type subscription struct {
	id       cbqs.ID
	opener   cbqs.ID // the request id of its OpenSubscription
	session  *session
	source   *queue.Source
	cursor   bool
	ctx      context.Context
	cancel   context.CancelFunc
	credited chan struct{}
	written  chan struct{}    // signals that the frame or batch that deliver waits for is written
	accepted transport.Moment // when the socket last took a frame of the batch, or the batch was queued

	ended  bool
	credit uint64
	batch  []cbqs.Delivery // deliveries that wait to be written
	sent   uint64          // the sequence of the last delivery
}

func (c *conn) subscribe(call *call, open *cbqs.OpenSubscription) error {
	s := call.session
	if err := s.Grant.Authorize(open); err != nil {
		return err
	}
	if err := c.reserve(open.SubscriptionID, call.snapshot.Params.MaxSubscriptionsPerConnection); err != nil {
		return err
	}
	source, err := s.queue.Subscribe(c.ctx, &s.Grant, open)
	if err != nil {
		c.subscriptions.give()
		return err
	}
	sub := &subscription{
		id: open.SubscriptionID, opener: call.id, session: s, source: source, cursor: open.Cursor != nil,
		credited: make(chan struct{}, 1), written: make(chan struct{}, 1),
	}
	sub.ctx, sub.cancel = context.WithCancel(s.ctx)
	call.written = sub.written
	c.workers.Go(func() { c.deliver(sub) })
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.subscribed[sub.id] = sub; s.ended {
		c.endSubscription(sub, nil)
	}
	return nil
}

// reserve takes a slot for a new subscription. Only the reader adds subscriptions, so the id stays free.
func (c *conn) reserve(id cbqs.ID, limit uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.subscribed[id] != nil:
		return cbqs.Errorf(cbqs.SubscriptionNotYours, "the id is in use on this connection")
	case uint64(len(c.subscribed)) >= limit:
		return cbqs.Errorf(cbqs.SubscriptionLimitExceeded, "a connection may have at most %d subscriptions", limit)
	case !c.subscriptions.take():
		return cbqs.Errorf(cbqs.SubscriptionLimitExceeded, "the broker has too many subscriptions")
	}
	return nil
}

// endSubscription drops the subscription's unsent deliveries. If why is not nil, it is sent to the client. It needs c.mu.
func (c *conn) endSubscription(sub *subscription, why error) {
	if sub.ended {
		return
	}
	sub.ended, sub.batch = true, nil
	sub.cancel()
	delete(c.subscribed, sub.id)
	c.subscriptions.give()
	if why != nil {
		c.send(item{frame: c.refusal(&sub.opener, why), payer: sub.session})
	}
}

// withOwn runs f under c.mu if the subscription belongs to the call's session (§11.1).
func (c *conn) withOwn(call *call, id cbqs.ID, f func(*subscription)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.subscribed[id]
	if sub == nil || sub.session != call.session {
		return errNotYours
	}
	f(sub)
	return nil
}

func (c *conn) unsubscribe(call *call, r *cbqs.CloseSubscription) error {
	return c.withOwn(call, r.SubscriptionID, func(sub *subscription) { c.endSubscription(sub, nil) })
}

func (c *conn) credit(call *call, r *cbqs.Credit) error {
	return c.withOwn(call, r.SubscriptionID, func(sub *subscription) {
		// Do not reduce the credit if the chain has lowered its limit: a queued batch may rely on that credit.
		sub.credit = max(sub.credit, min(sub.credit+uint64(r.Bytes), call.snapshot.Params.MaxSubscriptionCreditBytes))
		wake.Up(sub.credited)
	})
}

func (c *conn) deferAttempts(call *call, r *cbqs.DeferAttempts) error {
	if err := call.session.Grant.Authorize(r); err != nil {
		return err
	}
	return c.withOwn(call, r.SubscriptionID, func(sub *subscription) { sub.source.DeferAttempts() })
}

// progress answers GetCursorProgress. The result never includes an unsent record, because the source counts a batch only after it is
// written.
func (c *conn) progress(call *call, r *cbqs.GetCursorProgress) (cbqs.ResponseBody, error) {
	if err := call.session.Grant.Authorize(r); err != nil {
		return nil, err
	}
	var sub *subscription
	var sent uint64
	if err := c.withOwn(call, r.SubscriptionID, func(own *subscription) { sub, sent = own, own.sent }); err != nil {
		return nil, err
	}
	if !sub.cursor {
		return nil, cbqs.Errorf(cbqs.SubscriptionNotYours, "the subscription is not a cursor")
	}
	progress := sub.source.Progress()
	progress.SubscriptionID, progress.ScannedThrough = sub.id, max(progress.ScannedThrough, sent)
	return &progress, nil
}
