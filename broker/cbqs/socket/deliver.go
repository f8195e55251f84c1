package socket

import (
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// turnBytes is how much a subscription may send before the others on its connection get a turn. A single frame may exceed it.
const turnBytes = 256 << 10

// deliver is the goroutine of a subscription. It begins when the Ok that opens the subscription is written.
func (c *conn) deliver(sub *subscription) {
	defer sub.source.Close()
	sub.awaitWritten()
	var needed, reported uint32 // the size of the next frame, if the credit did not cover it
	var err error
	for err == nil && sub.ctx.Err() == nil {
		var batch []cbqs.Delivery
		batch, needed, err = sub.source.Next(sub.ctx, min(c.balance(sub), max(turnBytes, uint64(needed))))
		switch {
		case len(batch) > 0:
			reported = 0
			c.takeTurn(sub, batch)
		case err == nil && uint64(needed) > c.balance(sub):
			if needed != reported {
				reported = needed
				c.reportShort(sub, needed)
			}
			sub.awaitCredit()
		}
	}
	if sub.ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.endSubscription(sub, err)
	}
}

func (c *conn) balance(sub *subscription) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return sub.credit
}

func (sub *subscription) awaitWritten() {
	select {
	case <-sub.written:
	case <-sub.ctx.Done():
	}
}

// awaitCredit waits for more credit, or for recheck to pass: meanwhile the group may be deleted, or the record may expire or go to another
// holder.
func (sub *subscription) awaitCredit() {
	select {
	case <-sub.credited:
	case <-time.After(recheck):
	case <-sub.ctx.Done():
	}
}

func (c *conn) reportShort(sub *subscription, needed uint32) {
	c.mu.Lock()
	if !sub.ended {
		short := &cbqs.DeliveryState{SessionID: sub.session.ID, SubscriptionID: sub.id, NeededBytes: needed}
		c.send(item{frame: short, payer: sub.session, written: sub.written})
	}
	c.mu.Unlock()
	sub.awaitWritten()
}

// takeTurn queues a batch and waits until it is written. If no frame is written within the timeout, it ends the subscription with
// SlowConsumer (§11.2).
func (c *conn) takeTurn(sub *subscription, batch []cbqs.Delivery) {
	c.mu.Lock()
	if !sub.ended {
		sub.batch = batch
		sub.accepted.Set()
		c.send(item{turn: sub, written: sub.written})
	}
	c.mu.Unlock()
	for {
		timeout := milliseconds(c.config.Chain.Latest(sub.session.Grant.StreamID).Params.SlowConsumerTimeoutMS)
		left := timeout - sub.accepted.Age()
		if left <= 0 {
			c.slowConsumers.Add(1)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.endSubscription(sub, cbqs.Errorf(cbqs.SlowConsumer, "the subscription had credit and accepted nothing for %v", timeout))
			return
		}
		select {
		case <-sub.written:
			return
		case <-sub.ctx.Done():
			return
		case <-time.After(left):
		}
	}
}

// writeTurn sends a subscription's batch, stopping if the subscription or its session ends. The source has already charged the delivered
// rate.
func (c *conn) writeTurn(sub *subscription) error {
	for {
		c.mu.Lock()
		data, err := c.nextDelivery(sub)
		c.mu.Unlock()
		if data == nil {
			return err
		}
		if err := c.writeMessage(data); err != nil {
			return err
		}
		sub.accepted.Set()
	}
}

// nextDelivery removes and encodes the first frame of the batch, and subtracts its size from the credit. It needs c.mu.
func (c *conn) nextDelivery(sub *subscription) ([]byte, error) {
	if len(sub.batch) == 0 || c.check(sub.session) == nil {
		sub.batch = nil
		return nil, nil
	}
	d := &sub.batch[0]
	d.SessionID, d.SubscriptionID = sub.session.ID, sub.id
	data, err := c.encode(d)
	sub.batch, sub.sent = sub.batch[1:], d.Sequence
	sub.credit -= min(sub.credit, uint64(len(data)))
	return data, err
}
