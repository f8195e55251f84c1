package rail

import (
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// line is a reusable reply subscription, with the nonce in its subject. It carries one call at a time (§13.2).
type line struct {
	address ep.Address
	subject string
	events  chan *nats.Msg
	close   func()

	earlier   int  // number of earlier calls on this line
	over      bool // true once the line must not be reused; guarded by idleLines.mu
	lastReply string
	lastBy    ep.Incarnation
}

func (c *Caller) listen(a ep.Address, backlog int) (*line, error) {
	nonce := a.Nonce
	l := &line{address: a, subject: a.Subject(), events: make(chan *nats.Msg, backlog)}
	sub, err := c.Conn.ChanSubscribe(a.Replies(), l.events)
	if err != nil {
		return nil, err
	}
	c.pending.Store(nonce, l.events)
	unwatch := c.Refusals.On(l.subject, func() { c.signal(nonce, refused) })
	l.close = func() {
		unwatch()
		c.pending.Delete(nonce)
		_ = sub.Unsubscribe() // fails only on a closed connection
	}
	return l, nil
}

// responder returns the incarnation that a reply subject names. If the call went to one instance, it rejects replies from the others.
func (l *line) responder(subject string) (ep.Incarnation, bool) {
	if subject != l.lastReply {
		by, ok := l.address.Responder(subject)
		if !ok || l.address.Rail == ep.Inst && by.Instance != l.address.Instance {
			return by, false
		}
		l.lastReply, l.lastBy = subject, by
	}
	return l.lastBy, true
}

// reusable reports whether the call may reuse the nonce and subscription of an answered call (docs/design/cotal.md#calls). The instance that got the
// earlier call knows that nonce. So the request id must be random: a reply has to repeat it, and only this call's receiver has it.
func reusable(call Call) bool { return call.Rail != ep.All && call.ID == "" }

const (
	lineLife     = time.Second
	maxIdleLines = 64

	// All processes that share a credential file answer on the instance rail, and a slow process can send all its answers at once. The
	// backlog has room for the answers of eight processes, so that they cannot crowd out the awaited one.
	lineCalls   = 32
	lineBacklog = 8 * lineCalls
)

// idleLines is a pool of lines for reuse. Reuse is faster: a new subject misses all of the server's caches, and a new wildcard subscription
// makes the server scan one cache twice.
type idleLines struct {
	mu    sync.Mutex
	lines []*line
}

// take returns a line to the same address, whatever its nonce, or nil.
func (idle *idleLines) take(a ep.Address) *line {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	for i, l := range slices.Backward(idle.lines) {
		if a.Nonce = l.address.Nonce; a == l.address {
			for len(l.events) > 0 { // discard late answers to the previous call
				<-l.events
			}
			idle.lines, l.earlier = slices.Delete(idle.lines, i, i+1), l.earlier+1
			return l
		}
	}
	return nil
}

// keep adds the line to the pool, and reports whether it did. If not, the caller closes the line.
func (idle *idleLines) keep(l *line) bool {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	if l.over || l.earlier+1 >= lineCalls || len(idle.lines) >= maxIdleLines {
		return false
	}
	if l.earlier == 0 {
		time.AfterFunc(lineLife, func() { idle.end(l) })
	}
	idle.lines = append(idle.lines, l)
	return true
}

func (idle *idleLines) end(l *line) {
	idle.mu.Lock()
	i := slices.Index(idle.lines, l)
	if l.over = true; i >= 0 {
		idle.lines = slices.Delete(idle.lines, i, i+1)
	}
	idle.mu.Unlock()
	if i >= 0 {
		l.close()
	}
}
