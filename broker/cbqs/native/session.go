package native

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	idleTime    = 10 * time.Minute // an idle session is then dropped; the next request opens a new one
	openTimeout = 10 * time.Second
)

// session serves the requests of one grant in their order. It opens and ends by the rules of a WebSocket session (§7).
type session struct {
	service        *Service
	prefixes       Prefixes
	grant          *cbqs.Grant
	calls, answers chan *call // each has room for all pending calls

	ctx context.Context // bounds reads, leases and feeds; cancelled when the grant becomes invalid
	end context.CancelFunc

	// Only run writes these. admitted and queue are set once, before any other goroutine starts.
	admitted *cbqs.Session
	queue    *queue.Queue
	feeds    map[string]*feed

	pending, bytes, sources int // guarded by service.mu
}

func newSession(s *Service, g *cbqs.Grant) *session {
	se := &session{service: s, prefixes: PrefixesOf(s.cfg.Space, g), grant: g, feeds: map[string]*feed{},
		calls: make(chan *call, maxPending), answers: make(chan *call, maxPending)}
	se.ctx, se.end = context.WithCancel(s.open)
	return se
}

func (se *session) run() {
	defer se.end()
	idle := time.NewTimer(idleTime)
	defer idle.Stop()
	for ; ; idle.Reset(idleTime) {
		// Answers have priority: while one waits for the delivered rate, no new request starts.
		calls := se.calls
		if len(se.answers) > 0 {
			calls = nil
		}
		select {
		case c := <-se.answers:
			se.answer(c)
		case c := <-calls:
			se.serve(c)
		case <-idle.C:
			if se.service.forget(se) {
				return
			}
		case <-se.service.ctx.Done():
			return
		}
	}
}

func (se *session) serve(c *call) {
	r, malformed := decode(c.method, c.data, se.grant.Lanes)
	snapshot, err := se.open()
	if err = cmp.Or(malformed, err); err != nil {
		se.finish(c, nil, err)
		return
	}
	switch open, ok := r.body.(*cbqs.OpenSubscription); {
	case !ok:
		se.queue.Do(se.service.ctx, se.grant, snapshot, r.body, func(body cbqs.ResponseBody, err error) { se.finish(c, body, err) })
	case r.feed != "":
		se.finish(c, &cbqs.OK{}, se.watch(r, open))
	default:
		se.pull(c, r, open)
	}
}

// open returns the snapshot for a request. If the session is not admitted yet, it tries to admit it.
func (se *session) open() (*cbqs.Snapshot, error) {
	if se.admitted != nil {
		return se.check()
	}
	cfg, g := se.service.cfg, se.grant
	ctx, cancel := context.WithTimeout(se.service.ctx, openTimeout)
	defer cancel()
	s, err := cfg.Chain.Get(ctx, g.StreamID)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(s.ChainInstanceID[:], g.ChainInstanceID[:chainBytes]) {
		g.ChainInstanceID = s.ChainInstanceID
	}
	admitted, err := cbqs.TrustedSession(g, s, se.service.nowMS())
	if err = cmp.Or(cfg.Chain.CheckAge(s), err); err != nil {
		return nil, err
	}
	if se.queue, err = cfg.Queues.Get(ctx, g.StreamID); err != nil {
		return nil, err
	}
	se.admitted = admitted
	se.service.wg.Go(se.guard)
	return se.check()
}

// check returns the latest snapshot, and an error if the grant is no longer valid.
func (se *session) check() (*cbqs.Snapshot, error) {
	s := se.service.cfg.Chain.Latest(se.grant.StreamID)
	return s, se.admitted.Check(s, se.service.nowMS())
}

// guard cancels waiting requests and feeds when the grant becomes invalid, so that they take no more leases and use none of the stream's rate.
func (se *session) guard() {
	for se.ctx.Err() == nil {
		changed, now := se.service.cfg.Chain.Changed(se.grant.StreamID), se.service.nowMS()
		if _, err := se.check(); err != nil {
			se.end()
		}
		select {
		case <-changed:
		case <-time.After(time.Duration(se.grant.ExpiresAtMS-now+1) * time.Millisecond):
		case <-se.ctx.Done():
		}
	}
}

// finish queues an answer. It never blocks.
func (se *session) finish(c *call, body cbqs.ResponseBody, err error) {
	c.body, c.err = body, err
	se.answers <- c
}

func (se *session) answer(c *call) {
	se.spend(frameBytes(c.body, c.err))
	se.service.release(se, c)
	if c.err != nil {
		se.service.publish(c.reply, errorMessage(c.err))
	} else {
		se.service.publish(c.reply, responseMessage(c.body))
	}
}

// spend waits until the delivered rate allows an answer. An invalid grant is not charged, so it cannot use up the stream's rate.
func (se *session) spend(frameBytes int) {
	for se.admitted != nil && se.ctx.Err() == nil {
		if _, err := se.check(); err != nil {
			return
		}
		wait := se.queue.Spend(frameBytes)
		if wait == 0 {
			return
		}
		_ = retry.Sleep(se.ctx, wait)
	}
}
