package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Errors that are not refusals by the broker.
var (
	ErrUnanswered = errors.New("no answer, so the request may or may not have taken effect")
	ErrClosed     = errors.New("closed by the caller")
	ErrLost       = errors.New("the connection is lost")
	ErrProtocol   = errors.New("the broker breaks the protocol")
)

// queuedFrames is how many frames may wait for the socket before senders block.
const queuedFrames = 256

// A Conn is one WebSocket, with any number of sessions. It is safe for concurrent use.
type Conn struct {
	ws        *websocket.Conn
	tcp       *batchWriter
	out       chan []byte
	prefix    cbqs.ID // shared by all request ids; the last 8 bytes are a counter
	requests  atomic.Uint64
	heard     atomic.Bool // a frame came since the last ping
	throttled atomic.Uint64
	life      context.Context
	end       context.CancelCauseFunc

	mu            sync.Mutex // also guards the state of subscriptions
	handlers      map[cbqs.ID]handler
	subscriptions map[subscriptionKey]*Subscription
}

// A handler receives the frames for one request id until it returns false. It runs under Conn.mu.
type handler func(cbqs.ServerFrame) (more bool)

func newConn(ws *websocket.Conn, tcp *batchWriter, silence time.Duration) *Conn {
	c := &Conn{
		ws: ws, tcp: tcp, out: make(chan []byte, queuedFrames), prefix: randomID(),
		handlers: map[cbqs.ID]handler{}, subscriptions: map[subscriptionKey]*Subscription{},
	}
	c.life, c.end = context.WithCancelCause(context.Background())
	ws.SetReadLimit(cbqs.MaxFrameBytes)
	go func() { c.fail(c.read()) }()
	go func() { c.fail(c.write()) }()
	go func() { c.fail(c.watch(silence)) }()
	return c
}

// Close ends the connection at once, with its sessions and subscriptions.
func (c *Conn) Close() { c.fail(ErrClosed) }

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.life.Done() }

// Err says why the connection has ended, or is nil.
func (c *Conn) Err() error { return context.Cause(c.life) }

// Throttled counts how often the broker said that the stream's delivered budget
// is exhausted (§13). That delays answers and refuses nothing.
func (c *Conn) Throttled() uint64 { return c.throttled.Load() }

func (c *Conn) fail(err error) {
	c.end(err)
	_ = c.tcp.Close() // close TCP first: closing TLS would block if the peer does not read
	_ = c.ws.CloseNow()
}

func lost(err error) error { return fmt.Errorf("%w: %v", ErrLost, err) }

func randomID() (id cbqs.ID) {
	rand.Read(id[:])
	return id
}

func (c *Conn) newID() cbqs.ID {
	id := c.prefix
	binary.BigEndian.PutUint64(id[24:], c.requests.Add(1))
	return id
}

// send queues a frame and registers h for its answers. If it fails, nothing was sent.
func (c *Conn) send(ctx context.Context, id cbqs.ID, f cbqs.ClientFrame, h handler) error {
	message, err := cbqs.EncodeClient(f)
	if err != nil {
		return err
	}
	if err := errors.Join(context.Cause(ctx), c.Err()); err != nil {
		return err
	}
	c.mu.Lock()
	c.handlers[id] = h
	c.mu.Unlock()
	select {
	case c.out <- message:
		return nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-c.Done():
		err = c.Err()
	}
	c.forget(id)
	return err
}

func (c *Conn) forget(id cbqs.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.handlers, id)
}

func (c *Conn) write() error {
	for {
		select {
		case <-c.Done():
			return nil
		case message := <-c.out:
			runtime.Gosched() // let the other callers queue their requests first, so that they share one write
			c.tcp.hold()
			err := c.ws.Write(context.Background(), websocket.MessageBinary, message)
			for n := len(c.out); n > 0 && err == nil; n-- {
				err = c.ws.Write(context.Background(), websocket.MessageBinary, <-c.out)
			}
			if err := errors.Join(err, c.tcp.release()); err != nil {
				// Give the reader time for the broker's last frames, which may explain the failure.
				_ = retry.Sleep(c.life, time.Second)
				return lost(err)
			}
		}
	}
}

// watch ends the connection if the broker sends nothing and answers no ping, as when its process is frozen.
func (c *Conn) watch(silence time.Duration) error {
	for retry.Sleep(c.life, silence) == nil {
		if c.heard.Swap(false) {
			continue
		}
		ctx, cancel := context.WithTimeout(c.life, silence)
		err := c.ws.Ping(ctx)
		cancel()
		if err != nil && !c.heard.Load() {
			return lost(errors.New("the broker does not answer pings"))
		}
	}
	return nil
}

func (c *Conn) read() error {
	var message bytes.Buffer
	for {
		kind, r, err := c.ws.Reader(context.Background())
		if err != nil {
			return lost(err)
		}
		message.Reset()
		if _, err := message.ReadFrom(r); err != nil {
			return lost(err)
		}
		if kind != websocket.MessageBinary {
			return fmt.Errorf("%w: it sent a text message", ErrProtocol)
		}
		frame, err := cbqs.DecodeServer(message.Bytes())
		if err != nil {
			return fmt.Errorf("%w: %v", ErrProtocol, err) // %v, so that callers do not take the decoder's code for a refusal
		}
		c.heard.Store(true)
		if err := c.route(frame, message.Len()); err != nil {
			return err
		}
	}
}

// route passes a frame to its subscription or handler. It drops a frame that has neither, since the caller may have given up.
func (c *Conn) route(frame cbqs.ServerFrame, size int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var id cbqs.ID
	switch f := frame.(type) {
	case *cbqs.Delivery:
		if s := c.subscriptions[subscriptionKey{f.SessionID, f.SubscriptionID}]; s != nil {
			return s.deliver(f, size)
		}
		return nil
	case *cbqs.DeliveryState:
		if s := c.subscriptions[subscriptionKey{f.SessionID, f.SubscriptionID}]; s != nil {
			return s.short(f.NeededBytes)
		}
		return nil
	case *cbqs.SessionChallenge:
		id = f.RequestID
	case *cbqs.SessionOpened:
		id = f.RequestID
	case *cbqs.Response:
		id = f.RequestID
	case *cbqs.ErrorFrame:
		if f.RequestID == nil {
			return c.unaddressed(&f.Err)
		}
		id = *f.RequestID
	}
	if h := c.handlers[id]; h != nil && !h(frame) {
		delete(c.handlers, id)
	}
	return nil
}

// unaddressed handles an error without a request id. RateLimited is only a notice (§13). Any other error may have ended any session or
// subscription, so the connection fails and no caller waits forever.
func (c *Conn) unaddressed(err *cbqs.Error) error {
	if err.Code != cbqs.RateLimited {
		return err
	}
	c.throttled.Add(1)
	return nil
}
