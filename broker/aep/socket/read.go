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
	smallMessage = 16 << 10 // a larger one needs a slot of the quota
	queueBytes   = 32 << 10 // reading pauses while more than this waits
	maxMessage   = eventlog.MaxEventBytes
	maxDiscarded = 64 << 20 // of a message that is too large; more closes the connection
)

// message is what a client has sent in one piece.
type message struct {
	text    []byte // cut off if it is too large; nil for a binary frame
	large   bool   // it holds a slot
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
			c.queue.add(message{}) // rejected in its turn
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

// readLarge has a deadline, because others may wait for the slot.
func (c *conn) readLarge(start []byte, r io.Reader) ([]byte, error) {
	defer time.AfterFunc(3*c.config.Ping, func() { c.end(slowSender) }).Stop()
	text, err := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(start), r), maxMessage+1))
	if err == nil && len(text) > maxMessage {
		_, err = io.Copy(io.Discard, r)
	}
	return text, err
}

// queue hands messages in order to a worker, which runs only while there are any. What arrives meanwhile is the next batch.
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

// close admits no more, and waits until the rest is handled.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Broadcast()
	for q.working {
		q.changed.Wait()
	}
}
