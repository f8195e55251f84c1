package socket

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var errNotOpen = cbqs.Errorf(cbqs.SessionNotOpen, "the session is not open on this connection")

// challenge is a session that waits for the client to prove its key. It holds a slot of Handler.sessions.
type challenge struct {
	*cbqs.Handshake
	stream cbqs.ID
}

// session is an open session, or an ended one whose final frame is not written yet. An ended session keeps its slot until then, which
// limits the frames that wait for the delivered rate.
type session struct {
	*cbqs.Session
	opener cbqs.ID // the request id of its CompleteSession
	queue  *queue.Queue
	ctx    context.Context
	cancel context.CancelFunc

	ended   bool
	running int    // requests without an answer
	last    []item // the final frame and later refusals; sent after all running requests are answered, so that a stored record never looks refused
}

func randomID() (id cbqs.ID) {
	rand.Read(id[:])
	return id
}

// openSession sends a challenge or returns the refusal. It makes the cheap checks before verifying the signature.
func (c *conn) openSession(f *cbqs.OpenSession, weight int64) error {
	if chain, known := c.config.Chain.ChainInstance(); known && chain != f.Grant.ChainInstanceID {
		return cbqs.Errorf(cbqs.ChainInstanceMismatch, "check 1: the grant is for the chain %s, not %s", f.Grant.ChainInstanceID, chain)
	}
	snapshot, err := c.config.Chain.Get(c.ctx, f.Grant.StreamID)
	if err != nil {
		return err
	}
	if err := c.config.Chain.CheckAge(snapshot); err != nil {
		return err
	}
	handshake, err := cbqs.NewHandshake(f, snapshot, c.nowMS(), randomID(), randomID())
	if err != nil {
		return err
	}
	c.dropExpiredChallenges()
	c.mu.Lock()
	defer c.mu.Unlock()
	if limit := snapshot.Params.MaxSessionsPerConnection; uint64(len(c.challenges)+len(c.bySession)) >= limit {
		return cbqs.Errorf(cbqs.SessionLimitExceeded, "a connection may have at most %d sessions and open challenges", limit)
	}
	if !c.sessions.take() {
		return cbqs.Errorf(cbqs.SessionLimitExceeded, "the broker has too many sessions")
	}
	c.challenges[handshake.Challenge.SessionID] = &challenge{handshake, f.Grant.StreamID}
	c.send(item{frame: &handshake.Challenge, weight: weight})
	return nil
}

func (c *conn) dropExpiredChallenges() {
	now := c.nowMS()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, open := range c.challenges {
		if now >= open.Challenge.ExpiresAtMS {
			c.dropChallenge(id)
		}
	}
}

// dropChallenge must be called with c.mu held.
func (c *conn) dropChallenge(id cbqs.ID) {
	delete(c.challenges, id)
	c.sessions.give()
}

// completeSession opens a session, or returns the refusal. In both cases the challenge is used up.
func (c *conn) completeSession(f *cbqs.CompleteSession, weight int64) error {
	c.mu.Lock()
	open := c.challenges[f.Proof.SessionID]
	delete(c.challenges, f.Proof.SessionID)
	c.mu.Unlock()
	if open == nil {
		return cbqs.Errorf(cbqs.InvalidProofOfPossession, "the connection has no such challenge: it may have expired or been answered")
	}
	snapshot := c.config.Chain.Latest(open.stream)
	s, err := c.prove(open, f, snapshot)
	if err != nil {
		c.sessions.give()
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bySession[s.ID] = s
	c.unused.Clear()
	c.send(item{frame: &cbqs.SessionOpened{RequestID: f.RequestID, SessionID: s.ID, SnapshotHeight: snapshot.Height}, weight: weight})
	c.workers.Go(func() { c.watchSession(s) })
	return nil
}

func (c *conn) prove(open *challenge, f *cbqs.CompleteSession, snapshot *cbqs.Snapshot) (*session, error) {
	proven, err := open.Complete(&f.Proof, snapshot, c.nowMS())
	if err != nil {
		return nil, err
	}
	if err := c.config.Chain.CheckAge(snapshot); err != nil {
		return nil, err
	}
	c.unproven.Clear() // loading the stream does not count against the client's deadline
	c.unused.Clear()
	c.know(c)
	q, err := c.config.Queues.Get(c.ctx, open.stream)
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.noteUnused()
		return nil, err
	}
	s := &session{Session: proven, opener: f.RequestID, queue: q}
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	return s, nil
}

// watchSession ends a session at its grant's expiry or revocation, even if it sends nothing (§7).
func (c *conn) watchSession(s *session) {
	timer := time.NewTimer(recheck)
	for s.ctx.Err() == nil {
		changed := c.config.Chain.Changed(s.Grant.StreamID)
		c.mu.Lock()
		c.check(s)
		c.mu.Unlock()
		timer.Reset(min(time.UnixMilli(int64(s.Grant.ExpiresAtMS)+1).Sub(c.config.Now()), recheck))
		select {
		case <-s.ctx.Done():
		case <-changed:
		case <-timer.C:
		}
	}
}

// check returns the latest snapshot if the session is still valid. Otherwise it ends the session and returns nil. It needs c.mu.
func (c *conn) check(s *session) *cbqs.Snapshot {
	snapshot := c.config.Chain.Latest(s.Grant.StreamID)
	if err := s.Check(snapshot, c.nowMS()); err != nil {
		c.endSession(s, err)
	}
	if s.ended {
		return nil
	}
	return snapshot
}

// endSession ends a session with its subscriptions. It needs c.mu.
func (c *conn) endSession(s *session, why error) {
	if s.ended {
		return
	}
	s.ended = true
	s.cancel()
	for _, sub := range c.subscribed {
		if sub.session == s {
			c.endSubscription(sub, nil)
		}
	}
	s.last = []item{{frame: cbqs.Refuse(&s.opener, why), payer: s, ends: true}}
	c.sendLast(s)
}

// sendLast queues the last frames of a session that has ended, once none of its requests is running. It needs c.mu.
func (c *conn) sendLast(s *session) {
	if s.ended && s.running == 0 {
		c.send(s.last...)
		s.last = nil
	}
}

// dropSession must be called with c.mu held.
func (c *conn) dropSession(s *session) {
	c.sessions.give()
	delete(c.bySession, s.ID)
	c.noteUnused()
}

// noteUnused starts the idle timer if the connection has no session. It needs c.mu.
func (c *conn) noteUnused() {
	if len(c.bySession) == 0 {
		c.unused.Set()
	}
}

func (c *conn) isOpen(id cbqs.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.bySession[id]
	return s != nil && !s.ended
}
