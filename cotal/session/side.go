package session

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	beat       = time.Second           // interval of header-only messages, which repeat confirmations and reveal lost frames
	maxSilence = time.Minute           // the session closes if the peer is silent this long
	meetWait   = 30 * time.Second      // how long to wait for the peer to connect
	greetPause = 10 * time.Millisecond // the first interval of a caller that has heard nothing yet
	quietStart = 5 * time.Second       // a caller that is silent for this long is taken for one without the flow header
	flushWait  = 500 * time.Millisecond
)

// Authority is what one side of a session needs from the authority plane.
type Authority interface {
	// Redeem returns this side's login token. The serving side retries if the error is not-found.
	Redeem(ctx context.Context, id string) (exchange.Bearer, error)
	// Dial connects with the login token.
	Dial(b exchange.Bearer) (*nats.Conn, error)
	// Close closes the session, and returns when the credentials of both sides are revoked.
	Close(ctx context.Context, b exchange.Bearer, id string) error
	// Reason returns why the session has ended, or "" while it is open.
	Reason(ctx context.Context, b exchange.Bearer, id string) (string, error)
}

// Side is one party to a session.
type Side struct {
	Grant     Grant
	Serving   bool
	Authority Authority

	// The session ends when Life ends, and the peer then closes it at the plane. Running stays read-locked until the peer has been told.
	Life    context.Context
	Running *sync.RWMutex

	bearer exchange.Bearer
}

// Open returns when each side has received a message from the other. It waits for 30 s at most. The serving side also returns if the
// caller has redeemed the grant and stays silent for 5 s.
func (side Side) Open(ctx context.Context) (*Session, error) {
	ctx, cancel := context.WithTimeout(ctx, meetWait)
	defer cancel()
	defer context.AfterFunc(side.Life, cancel)()
	claims, err := side.Grant.Claims()
	if err != nil {
		return nil, err
	}
	for again := true; again; again = side.Serving && ep.CodeOf(err) == ep.NotFound && ctx.Err() == nil {
		side.bearer, err = side.Authority.Redeem(ctx, claims.ID)
	}
	if err != nil {
		return nil, err
	}
	s := &Session{side: side, claims: claims, in: inbox{window: uint64(claims.Window)},
		heard: make(chan struct{}), ended: make(chan struct{}), released: make(chan struct{})}
	if err := s.connect(); err != nil {
		_ = s.closeAtPlane(ctx) // on failure the session expires
		return nil, err
	}
	if side.Serving && s.nc.FlushWithContext(ctx) == nil {
		s.askReason(ctx) // tells the plane that this side listens, so it lets the caller in
	}
	select {
	case <-s.heard:
	case <-s.ended: // Receive has the reason
	case <-ctx.Done():
		if side.Life.Err() == nil { // otherwise watch ends the session, and tells why
			s.finish(wire.EndClosed, true)
		}
		return nil, ep.Errorf(ep.DeadlineExceeded, ep.Executed, "the other side has not connected to the session")
	}
	return s, nil
}

func (s *Session) connect() (err error) {
	send, hear := s.claims.Subjects()
	if s.side.Serving {
		send, hear = hear, send
	}
	if s.nc, err = s.side.Authority.Dial(s.side.bearer); err != nil {
		return err
	}
	s.subject = send
	msgs := make(chan *nats.Msg, s.bufferSize()) // any overflow is reported as dropped
	if _, err := s.nc.ChanSubscribe(hear, msgs); err != nil {
		s.nc.Close()
		return ep.Errorf(ep.Unavailable, ep.Executed, "%v", err)
	}
	s.side.Running.RLock()
	go s.reopen()
	go func() {
		defer s.side.Running.RUnlock()
		defer close(s.released)
		s.watch(msgs)
		_ = s.nc.FlushTimeout(flushWait) // if the end frame is lost, the other side asks the plane
		s.nc.Close()
		s.closeErr = s.closeAtPlane(s.side.Life)
	}()
	return nil
}

// watch runs until the session must end.
func (s *Session) watch(msgs chan *nats.Msg) {
	away, ticks := s.nc.StatusChanged(nats.RECONNECTING, nats.CLOSED), time.NewTicker(beat)
	defer ticks.Stop()
	expiry := time.NewTimer(time.Until(time.UnixMilli(s.claims.Expires)))
	defer expiry.Stop()
	greet, last := sync.OnceFunc(func() { s.beat(); close(s.heard) }), time.Now()
	pause := retry.NewBackoff(greetPause, beat)
	unanswered := time.After(pause.Next())
	if s.side.Serving {
		unanswered = time.After(quietStart)
	}
	for s.beat(); ; {
		select {
		case <-unanswered:
			if s.side.Serving {
				s.assumePlain()
				greet()
			} else {
				s.beat()
				unanswered = time.After(pause.Next())
			}
		case <-s.ended:
			return
		case msg := <-msgs:
			if s.arrive(msg) {
				last, unanswered = time.Now(), nil
				greet()
			}
		case <-s.side.Life.Done():
			s.finish(map[bool]string{false: wire.EndClosed, true: wire.EndManagerRestart}[s.side.Serving], true)
		case <-expiry.C:
			s.drain(msgs, wire.EndExpired)
		case <-away:
			s.drain(msgs, s.askReason(s.side.Life))
		case <-ticks.C:
			s.beat()
			if time.Since(last) > maxSilence && !s.hasPlainPeer() {
				s.drain(msgs, cmp.Or(s.askReason(s.side.Life), wire.EndClosed))
			} else if !s.nc.IsConnected() {
				s.drain(msgs, s.askReason(s.side.Life))
			}
		}
	}
}

// drain handles the buffered messages, and then ends the session if there is a reason. The reason in a buffered end frame takes precedence.
func (s *Session) drain(msgs chan *nats.Msg, reason string) {
	for range len(msgs) {
		s.arrive(<-msgs)
	}
	if reason != "" {
		s.finish(reason, true)
	}
}

func (s *Session) assumePlain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peer = plain
}

// hasPlainPeer reports whether the peer may be silent for any time.
func (s *Session) hasPlainPeer() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peer == plain
}

func (s *Session) beat() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publish(Frame{})
}

// askReason returns "" if the session is still open, or if the plane does not answer.
func (s *Session) askReason(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	reason, err := s.side.Authority.Reason(ctx, s.side.bearer, s.claims.ID)
	if ep.CodeOf(err) == ep.Expired {
		return wire.EndExpired // the login token lasts as long as the session
	}
	return reason
}

// closeAtPlane asks the plane to close the session. It also succeeds if the plane refuses the login token because the session has ended.
func (s *Session) closeAtPlane(ctx context.Context) error {
	err := s.side.Authority.Close(ctx, s.side.bearer, s.claims.ID)
	if code := ep.CodeOf(err); (code == ep.PermissionDenied || code == ep.Expired) && s.askReason(ctx) != "" {
		return nil
	}
	return err
}
