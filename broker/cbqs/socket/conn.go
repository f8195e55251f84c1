package socket

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sync/semaphore"

	"github.com/cotalctl/cotalctl/broker/internal/transport"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	drainWait = time.Second            // on shutdown, how long running requests may take beyond the batch window
	closeWait = 500 * time.Millisecond // how long the peer has to read the close frame
	recheck   = time.Second            // longest sleep before a clock or parameter is read again
)

// ending is the status and reason of a close frame.
type ending struct {
	status websocket.StatusCode
	reason string
}

func (e *ending) Error() string { return e.reason }

var (
	gone       = &ending{reason: "the peer is gone"}
	stopping   = &ending{websocket.StatusGoingAway, "the broker is stopping"}
	noSession  = &ending{websocket.StatusPolicyViolation, "no session was completed in time"}
	incomplete = &ending{websocket.StatusPolicyViolation, "a message was not completed in time"}
	silent     = &ending{websocket.StatusPolicyViolation, "the peer does not answer pings"}
	stalled    = &ending{websocket.StatusPolicyViolation, "the peer does not read"}
	idle       = &ending{websocket.StatusNormalClosure, "the last session has ended"}
	broken     = &ending{websocket.StatusInternalError, "the broker has failed"}
)

// conn is one WebSocket.
type conn struct {
	*Handler
	peer      string // the address without its port
	replaced  bool   // another connection took its slot; written only while the connection is in Handler.strangers
	ws        *websocket.Conn
	transport *transport.Conn
	ctx       context.Context
	end       context.CancelCauseFunc // takes an *ending
	workers   sync.WaitGroup
	window    *semaphore.Weighted // limits the total weight of requests whose answers are not written yet
	wake      chan struct{}       // wakes the writer
	reading   atomic.Bool         // true while the reader waits for the peer rather than for the broker
	pingDue   atomic.Bool
	pongDue   atomic.Pointer[[]byte]
	failed    sync.Once // logs only the first Internal error

	unproven transport.Moment // time of the upgrade; cleared by the first session
	unused   transport.Moment // when the last session ended; cleared while one is open

	// Used only by the reader.
	buffer    bytes.Buffer
	inMessage bool

	budget budget // used only by the writer

	// mu also guards the fields of sessions and subscriptions. Queue callbacks lock it, so never call a queue while holding it.
	mu         sync.Mutex
	outbox     []item
	challenges map[cbqs.ID]*challenge
	bySession  map[cbqs.ID]*session
	subscribed map[cbqs.ID]*subscription
}

func newConn(h *Handler) *conn {
	c := &conn{
		Handler: h, window: semaphore.NewWeighted(windowBytes), wake: make(chan struct{}, 1), budget: budget{held: map[*session][]item{}},
		challenges: map[cbqs.ID]*challenge{}, bySession: map[cbqs.ID]*session{}, subscribed: map[cbqs.ID]*subscription{},
	}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	c.unproven.Set()
	return c
}

// serve runs the connection until it is closed and its resources are released.
func (c *conn) serve() {
	c.ws.SetReadLimit(-1) // with a limit, the library would close the connection before FrameTooLarge is sent
	c.workers.Go(c.read)
	c.workers.Go(c.write)
	c.watch()

	defer c.transport.Cut()
	defer time.AfterFunc(closeWait, c.transport.Cut).Stop()
	_ = c.transport.SetReadDeadline(time.Unix(1, 0))
	c.workers.Wait()
	c.release()
	why, _ := errors.AsType[*ending](context.Cause(c.ctx))
	if why == gone {
		_ = c.ws.CloseNow()
		return
	}
	c.config.Log.Debug("a connection is closed", "peer", c.transport.RemoteAddr().String(), "reason", why.reason)
	_ = c.ws.Close(why.status, why.reason)
	c.transport.Linger()
}

// watch enforces the deadlines and schedules pings until the connection ends.
func (c *conn) watch() {
	timer, ping := time.NewTimer(0), time.NewTicker(c.config.Ping)
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.Handler.ctx.Done():
			c.drain()
			return
		case <-ping.C:
			c.pingDue.Store(true)
			c.wakeWriter()
		case <-timer.C:
			c.dropExpiredChallenges()
			timer.Reset(c.checkDeadlines())
		}
	}
}

// checkDeadlines ends the connection if a deadline has passed, and returns the time until the next one.
func (c *conn) checkDeadlines() time.Duration {
	params := c.config.Chain.Params()
	handshake, blocked := milliseconds(params.SessionHandshakeTimeoutMS), c.transport.Writing.Age()
	if blocked > 0 || !c.reading.Load() { // the broker cannot send a ping or read a pong now, so do not count the peer as silent
		c.transport.Heard.Set()
	}
	next := recheck
	for _, d := range []struct {
		left time.Duration
		why  *ending
	}{
		{handshake - c.unproven.Age(), noSession},
		{handshake - c.transport.Receiving.Age(), incomplete},
		{milliseconds(params.SlowConsumerTimeoutMS) + c.config.Stall - blocked, stalled},
		{3*c.config.Ping - c.transport.Heard.Age(), silent},
		{c.config.Idle - c.unused.Age(), idle},
	} {
		if d.left <= 0 {
			c.end(d.why)
		}
		next = min(next, d.left)
	}
	return next
}

// drain acquires the whole window. That stops the reader and waits until running requests are answered.
func (c *conn) drain() {
	ctx, cancel := context.WithTimeout(c.ctx, milliseconds(c.config.Chain.Params().CommitBatchMaxMS)+drainWait)
	defer cancel()
	_ = c.window.Acquire(ctx, windowBytes)
	c.end(stopping)
}

// release frees the slots that a connection holds. Call it after the connection's goroutines have returned.
func (c *conn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.challenges {
		c.dropChallenge(id)
	}
	for _, s := range c.bySession {
		c.endSession(s, gone)
		c.dropSession(s)
	}
}

// refusal returns the frame for an error. An Internal frame carries no details, so the first such cause on each connection is logged.
func (c *conn) refusal(requestID *cbqs.ID, err error) *cbqs.ErrorFrame {
	f := cbqs.Refuse(requestID, err)
	if f.Err.Code == cbqs.Internal && c.ctx.Err() == nil {
		c.failed.Do(func() { c.config.Log.Warn("a request has failed", "error", err) })
	}
	return f
}
