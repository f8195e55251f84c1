package service

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

const (
	tendInterval   = 250 * time.Millisecond
	standingBy     = "taking no logins, because no issuer's keys are known"
	standingByHint = "other instances get the logins until a key fetch succeeds"
)

// canVerify reports whether any issuer's identities can be verified. Only issuers of tokens need keys from elsewhere.
func (s *Service) canVerify() bool {
	tokens := s.rules.Keys()
	return len(tokens) == 0 || len(tokens) < len(s.rules.Current().Issuers) ||
		slices.ContainsFunc(tokens, func(status identity.Status) bool { return status.Keys > 0 })
}

// tend keeps the beacon and the subscription in step with the service, until stop is called.
func (s *Service) tend(ctx context.Context, conn *nats.Conn, dial func(name string) (*nats.Conn, error)) (stop func()) {
	if !s.config.Reports {
		return func() {}
	}
	interval := max(tendInterval, s.config.Rest/5)
	b := &beacon{dial: dial, log: s.log, beats: interval < issuer.BeatInterval}
	r := &reporter{Service: s}
	b.show(ctx, r.report().Name())
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { s.watchHerd(ctx, conn) })
	group.Go(func() {
		defer func() { b.conn.Close() }()
		for {
			select {
			case <-ctx.Done():
				return
			case <-s.changed:
			case <-time.After(retry.Aligned(interval)):
			}
			if conn.IsConnected() {
				s.followKeys(conn)
				b.show(ctx, r.report().Name())
			}
			b.beat()
		}
	})
	return func() { cancel(); group.Wait() }
}

// followKeys leaves the queue group while the instance would refuse every login, so that the servers ask the others.
func (s *Service) followKeys(conn *nats.Conn) {
	var err error
	switch running, able := s.running.Load(), s.canVerify(); {
	case running != nil && !able:
		s.running.Store(nil)
		err = running.Drain()
		s.log.Warn(standingBy, "hint", standingByHint)
	case running == nil && able:
		if err = s.takeLogins(conn); err == nil {
			s.log.Info("taking logins")
		}
	}
	if err != nil {
		s.log.Error("connection error", "error", err)
	}
}

// beacon is the connection whose name says what the instance serves.
type beacon struct {
	beats bool // false in a process with many spaces, which must stay idle
	dial  func(name string) (*nats.Conn, error)
	log   *slog.Logger

	conn   *nats.Conn
	failed bool
	beaten time.Time
}

// beat shows that the process is alive, if that is due.
func (b *beacon) beat() {
	if b.beats && b.conn != nil && !b.failed && time.Since(b.beaten) >= issuer.BeatInterval {
		b.beaten = time.Now()
		_ = b.conn.Publish(issuer.Beat, nil) // it fails only without a connection, and then the servers list none
	}
}

// show replaces the connection if it has another name. The old one stays until then, so the instance is never taken for current.
func (b *beacon) show(ctx context.Context, name string) {
	if b.conn != nil && !b.conn.IsClosed() && name == b.conn.Opts.Name {
		return
	}
	next, err := b.dial(name)
	if err != nil && !b.failed && ctx.Err() == nil {
		b.log.Warn("apply cannot see which policy this instance serves", "error", err)
	}
	b.failed = err != nil
	if b.failed {
		return
	}
	b.conn.Close()
	b.conn = next
	b.beaten = time.Time{}
	b.beat()
	_ = next.FlushTimeout(flushWait) // an instance that has never beaten is not taken for frozen
}
