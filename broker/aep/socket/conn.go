package socket

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/internal/transport"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// How long a connection may take to end.
const (
	revokedWait = 500 * time.Millisecond
	stopWait    = 2 * time.Second
	endWait     = 10 * time.Second
)

// ending says why a connection ends.
type ending struct {
	reason string
	status websocket.StatusCode
	code   string // code of an error frame to send first, or ""
	asleep bool   // the client may be suspended, and read the last frames much later
}

func (e *ending) Error() string { return e.reason }

var (
	gone       = &ending{reason: "the client has closed the connection"}
	stopping   = &ending{reason: "the instance is stopping", status: websocket.StatusGoingAway}
	revoked    = &ending{reason: "the login has ended", status: websocket.StatusPolicyViolation}
	silent     = &ending{reason: "the client does not answer ping", status: websocket.StatusPolicyViolation, asleep: true}
	stalled    = &ending{reason: "the client does not read", status: websocket.StatusPolicyViolation, asleep: true}
	unreadable = &ending{reason: "the event log cannot be read; resume", status: websocket.StatusTryAgainLater, asleep: true}
	noCommands = &ending{reason: "commands can no longer be delivered", status: websocket.StatusTryAgainLater, asleep: true}
	slowSender = &ending{reason: "a message took too long to arrive", status: websocket.StatusPolicyViolation}
	binary     = &ending{reason: "binary frames are reserved", status: websocket.StatusUnsupportedData, code: "binary-unsupported"}
)

// conn is one socket. While idle it runs one goroutine for reading, one per subscription, and one for commands if it accepts them.
type conn struct {
	config    *Config
	stop      context.Context // the Handler's context
	login     *login.Login
	quota     *quota
	ws        *websocket.Conn
	transport *transport.Conn

	ctx      context.Context // context.Cause always returns an *ending
	end      context.CancelCauseFunc
	work     context.Context // outlives ctx, so that received events are still stored
	stopWork context.CancelFunc
	timer    *time.Timer
	greeted  atomic.Bool
	pinging  atomic.Bool
	senders  sync.WaitGroup // goroutines that send events and commands

	queue queue
	// Used by the queue's worker alone.
	role          string
	refused       bool          // the hello was refused
	link          *control.Link // nil for a consumer
	subscriptions map[string]*subscriber
	handled       string // the id of the last event that was stored or refused

	writing     sync.Mutex
	writesEnded bool // the last frame is sent, or a write has failed
	delivered   delivered
}

func newConn(h *Handler, l *login.Login, q *quota, ws *websocket.Conn, t *transport.Conn) *conn {
	c := &conn{config: &h.config, stop: h.ctx, login: l, quota: q, ws: ws, transport: t}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	c.work, c.stopWork = context.WithCancel(l.Context())
	c.queue.changed.L, c.queue.handle = &c.queue.mu, c.handle
	return c
}

// serve runs the connection until it is closed and its resources are released.
func (c *conn) serve() {
	defer c.stopWork()
	defer context.AfterFunc(c.login.Context(), func() { c.endWithin(revoked, revokedWait) })()
	defer context.AfterFunc(c.stop, func() { c.endWithin(stopping, stopWait) })()
	c.timer = time.AfterFunc(time.Hour, c.tick)
	c.timer.Reset(c.config.Hello)
	defer c.timer.Stop()

	finished := make(chan struct{})
	context.AfterFunc(c.ctx, func() {
		c.finish()
		close(finished)
	})
	c.read()
	c.end(gone)
	<-finished
}

// endWithin ends the connection within wait, even if a slower shutdown has begun. Half of the time is reserved for the last frames.
func (c *conn) endWithin(why *ending, wait time.Duration) {
	if c.stop.Err() != nil { // a stopping instance also ends its logins; report the root cause
		why = stopping
	}
	c.end(why)
	time.AfterFunc(wait/2, c.stopWork)
	time.AfterFunc(wait, c.transport.Cut)
}

// finish handles the queued messages, waits for the senders, and tells the client why the connection ends (§3.5 item 4).
func (c *conn) finish() {
	why, _ := errors.AsType[*ending](context.Cause(c.ctx))
	wait := endWait
	if why.asleep {
		wait = c.config.Stall
	}
	defer c.transport.Cut()
	defer time.AfterFunc(wait, c.transport.Cut).Stop()
	if why == gone {
		_ = c.ws.CloseNow()
	}
	c.queue.close()
	c.senders.Wait()
	if why == gone {
		return
	}
	c.sendClosing(why)
	if unanswered := c.ws.Close(why.status, "") != nil; unanswered && why.asleep { // sendClosing has already sent the reason
		c.transport.Linger()
	}
}

func (c *conn) sendClosing(why *ending) {
	var frames [][]byte
	if why.code != "" {
		frames = append(frames, encode(errorOf(why)))
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.greeted.Load() {
		frames = append(frames, encode(closingFrame{"closing", why.reason, c.delivered.sorted(), c.delivered.truncated, c.handled}))
	}
	c.writeLocked(frames...)
	c.writesEnded = true
}

// tick enforces the hello deadline, and afterwards checks liveness (§3.5 item 5).
func (c *conn) tick() {
	if c.ctx.Err() != nil {
		return
	}
	c.timer.Reset(c.config.Ping)
	switch blocked := c.transport.Writing.Age(); {
	case !c.greeted.Load():
		c.end(noHello("the client sent no hello in time"))
	case blocked > c.config.Stall:
		c.end(stalled)
	case blocked > c.config.Ping/2 || c.queue.full(): // backpressure blocks the ping or the pong, so do not count this as silence
		c.transport.Heard.Set()
	case c.transport.Heard.Age() >= 3*c.config.Ping:
		c.end(silent)
	case c.pinging.CompareAndSwap(false, true):
		c.send(pingFrame{"ping", encode(time.Now().UnixMilli())})
		c.pinging.Store(false)
	}
}

func (c *conn) send(frame any) { c.write(encode(frame)) }

func (c *conn) write(frames ...[]byte) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.writeLocked(frames...)
}

// writeLocked sets no deadline, because the closing frame could not follow a partly written frame. tick detects stalled writes instead.
func (c *conn) writeLocked(frames ...[]byte) {
	if c.writesEnded {
		return
	}
	err := c.transport.Join(func() error {
		for _, frame := range frames {
			if err := c.ws.Write(context.Background(), websocket.MessageText, frame); err != nil {
				return err
			}
		}
		return nil
	})
	c.writesEnded = err != nil // do not end the connection yet: read fails too, after draining the client's messages
}

// retry retries a request while the broker is unavailable, for up to Limits.Patience.
func (c *conn) retry(ctx context.Context, request func() error) error {
	for start := time.Now(); ; {
		err := request()
		if code, _ := refusal(err); code != unavailable || time.Since(start) > c.config.Patience {
			return err
		}
		if retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}
