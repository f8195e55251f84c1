package socket

import (
	"bytes"
	"context"
	"io"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
)

const (
	smallMessage = 16 << 10 // a larger message needs a slot of quota.large
	queueBytes   = 32 << 10 // reading pauses while more than this is queued
	maxMessage   = eventlog.MaxEventBytes
	maxDiscarded = 64 << 20 // bytes discarded from an oversized message; beyond this the connection is closed
)

// message is one WebSocket message from the client.
type message struct {
	text    []byte // cut off if it is too large; nil for a binary frame
	large   bool   // holds a slot of quota.large
	arrived time.Time
}

func (m message) tooLarge() bool { return len(m.text) > maxMessage }

// read returns when the connection fails or is closed.
func (c *conn) read() {
	c.ws.SetReadLimit(maxDiscarded)
	for {
		kind, r, err := c.ws.Reader(context.Background())
		if err != nil {
			return
		}
		if kind != websocket.MessageText {
			c.queue.add(message{}) // queue it, so that earlier messages are handled before the rejection
			_, err = io.Copy(io.Discard, r)
		} else {
			err = c.readText(r)
		}
		if err != nil {
			return
		}
	}
}

func (c *conn) readText(r io.Reader) (err error) {
	var m message
	if m.text, err = io.ReadAll(io.LimitReader(r, smallMessage)); err == nil && len(m.text) == smallMessage {
		if m.large = c.quota.large.wait(c.ctx); !m.large {
			_, err = io.Copy(io.Discard, r)
			return err
		}
		m.text, err = c.readLarge(m.text, r)
	}
	if (err != nil || !c.queue.add(m)) && m.large {
		c.quota.large.give()
	}
	return err
}

// readLarge reads the rest of a large message. It has a deadline, because other sockets may be waiting for the slot.
func (c *conn) readLarge(start []byte, r io.Reader) ([]byte, error) {
	defer time.AfterFunc(3*c.config.Ping, func() { c.end(slowSender) }).Stop()
	text, err := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(start), r), maxMessage+1))
	if err == nil && len(text) > maxMessage {
		_, err = io.Copy(io.Discard, r)
	}
	return text, err
}

// queue passes messages in order to a worker, which runs only while the queue is not empty. Messages that arrive meanwhile form the next
// batch.
type queue struct {
	handle func([]message)

	mu              sync.Mutex
	changed         sync.Cond
	waiting         []message
	bytes           int
	working, closed bool
}

// add waits for room. It reports false if the queue is closed.
func (q *queue) add(m message) bool {
	m.arrived = time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.bytes > queueBytes && !q.closed {
		q.changed.Wait()
	}
	if q.closed {
		return false
	}
	q.waiting, q.bytes = append(q.waiting, m), q.bytes+max(len(m.text), 256)
	if !q.working {
		q.working = true
		go q.work()
	}
	return true
}

func (q *queue) work() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		batch := q.waiting
		q.waiting, q.bytes = nil, 0
		q.changed.Broadcast()
		q.mu.Unlock()
		q.handle(batch)
		q.mu.Lock()
	}
	q.working = false
	q.changed.Broadcast()
}

func (q *queue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes > queueBytes
}

// close rejects new messages, and waits until the queued ones are handled.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Broadcast()
	for q.working {
		q.changed.Wait()
	}
}
