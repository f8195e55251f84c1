package socket

import (
	"context"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// item is a frame that waits for the socket, or the turn of a subscription.
type item struct {
	frame   cbqs.ServerFrame
	turn    *subscription
	payer   *session        // the session whose stream is charged for the frame (§13), or nil
	ends    bool            // this is the final frame of payer
	weight  int64           // window weight of the request, released when this answer is written
	written chan<- struct{} // gets a value when the item is written; it must have room
}

// send queues items. It needs c.mu.
func (c *conn) send(items ...item) {
	if c.ctx.Err() == nil {
		c.outbox = append(c.outbox, items...)
		c.wakeWriter()
	}
}

func (c *conn) wakeWriter() { wake.Up(c.wake) }

// write sends queued items until the connection ends. Items that arrive during one write are batched into the next.
func (c *conn) write() {
	var items []item
	var refilled <-chan time.Time
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.wake:
		case <-refilled:
		}
		c.mu.Lock()
		items, c.outbox = c.outbox, items[:0]
		c.mu.Unlock()
		if c.transport.Join(func() error { return c.writeAll(items) }) != nil {
			c.end(gone)
		}
		clear(items)
		if refilled = nil; len(c.budget.held) > 0 {
			refilled = time.After(time.Until(c.budget.retry))
		}
	}
}

func (c *conn) writeAll(items []item) error {
	if err := c.writeHeld(); err != nil {
		return err
	}
	for _, it := range items {
		var err error
		if held := c.budget.held[it.payer]; held != nil {
			c.budget.held[it.payer] = append(held, it)
		} else {
			err = c.writeOrHold(it)
		}
		if err != nil {
			return err
		}
	}
	return c.writeControl()
}

// writeItem writes one item. It returns false if the delivered rate does not allow that yet.
func (c *conn) writeItem(it item) (written bool, err error) {
	if it.turn != nil {
		written, err = true, c.writeTurn(it.turn)
	} else {
		written, err = c.writeFrame(it.frame, it.payer)
	}
	if !written {
		return false, err
	}
	if it.ends {
		c.mu.Lock()
		c.dropSession(it.payer)
		c.mu.Unlock()
	}
	c.window.Release(it.weight)
	wake.Up(it.written)
	return true, err
}

func (c *conn) writeFrame(frame cbqs.ServerFrame, payer *session) (written bool, err error) {
	data, err := c.encode(frame)
	if err != nil {
		return false, err
	}
	if payer != nil {
		if wait := payer.queue.Spend(len(data)); wait > 0 {
			return false, c.exhausted(wait)
		}
	}
	if _, ok := frame.(*cbqs.ErrorFrame); ok {
		c.errors.Add(1)
	}
	return true, c.writeMessage(data)
}

func (c *conn) encode(frame cbqs.ServerFrame) ([]byte, error) {
	data, err := cbqs.EncodeServer(frame)
	if err != nil {
		c.config.Log.Error("cannot encode a frame", "error", err)
		c.end(broken)
	}
	return data, err
}

// writeMessage writes without a deadline, because a partly written frame would break the connection. checkDeadlines detects a stalled
// write.
func (c *conn) writeMessage(data []byte) error {
	return c.ws.Write(context.Background(), websocket.MessageBinary, data)
}

// writeControl sends the ping and the pong that are due (RFC 6455 §5.5). It bypasses the library, which would set a deadline of 5 s.
func (c *conn) writeControl() (err error) {
	const ping, pong = 0x89, 0x8a
	if payload := c.pongDue.Swap(nil); payload != nil {
		_, err = c.transport.Write(append([]byte{pong, byte(len(*payload))}, *payload...))
	}
	if c.pingDue.Swap(false) && err == nil {
		_, err = c.transport.Write([]byte{ping, 0})
	}
	return err
}
