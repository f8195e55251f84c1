package service

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/live"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

const (
	readerInterval = 2 * time.Second // time between checks of the reader's credential and buckets
	proofWait      = 5 * time.Second
)

// reader is the second connection of the service, with which it reads required rows.
type reader struct {
	rows  atomic.Pointer[rows.Reader]
	used  chan struct{}               // signaled at each login
	state atomic.Pointer[issuer.Need] // as of the last check

	mu      sync.Mutex
	dial    func(login []nats.Option) (*nats.Conn, error) // set while Run runs
	conn    *nats.Conn
	text    []byte          // the credential of conn
	rules   *login.Rules    // the rules that text was checked against
	expires time.Time       // expiry of the credential in text
	claims  *jwt.UserClaims // of that credential; nil for a seed
	failure string          // the last error that was logged
}

// ReadWith sets the connection for reading required rows, for callers that do not use [Service.Run]. The caller closes it.
func (s *Service) ReadWith(ctx context.Context, conn *nats.Conn) error {
	s.reader.rows.Store(rows.New(conn))
	return s.prove(ctx, s.reader.rows.Load(), s.rules.Current())
}

// startReader keeps the reader connected until stop is called. An unavailable bucket does not stop the service from starting: logins that
// need it are refused until it is back.
func (s *Service) startReader(ctx context.Context, dial func([]nats.Option) (*nats.Conn, error)) (stop func(), err error) {
	r := &s.reader
	r.mu.Lock()
	r.dial = dial
	r.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	stop = func() {
		cancel()
		group.Wait()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.dial = nil
		r.conn.Close()
	}
	if err := s.refreshReader(ctx); err != nil && ctx.Err() == nil && (errors.Is(err, ledger.ErrShape) || r.rows.Load() == nil) {
		stop()
		return nil, err
	}
	group.Go(func() {
		for s.pauseReader(ctx) {
			_ = s.refreshReader(ctx) // the error is logged
		}
	})
	return stop, nil
}

// pauseReader waits until the next check of the reader is due, and returns false if ctx ends. If the last check passed, it also waits for the
// next login, but for at most Config.Rest.
func (s *Service) pauseReader(ctx context.Context) bool {
	r := &s.reader
	r.mu.Lock()
	works := r.failure == ""
	r.mu.Unlock()
	soonest := time.After(readerInterval)
	if works && s.config.Rest > 0 {
		select {
		case <-ctx.Done():
		case <-r.used:
		case <-time.After(retry.Aligned(s.config.Rest)):
		}
	}
	select {
	case <-ctx.Done():
		return false
	case <-soonest:
		return true
	}
}

// refreshReader reconnects if the credential has changed, checks the buckets again, and logs when the result changes.
func (s *Service) refreshReader(ctx context.Context) (err error) {
	r := &s.reader
	r.mu.Lock()
	defer r.mu.Unlock()
	var unproved error
	rules := s.rules.Current()
	if rules.Reader != nil {
		err = s.connectReader(ctx, rules)
		unproved = s.prove(ctx, r.rows.Load(), rules)
	}
	if unproved != nil {
		s.metrics.unreadable.Set(1)
	} else {
		s.metrics.unreadable.Set(0)
	}
	err = cmp.Or(err, unproved)
	state := issuer.Need{Down: unproved != nil, Error: textOf(err)}
	if r.claims != nil && s.config.People == nil { // a plane renews its own
		state.From = r.claims.IssuedAt
		state.Until = r.claims.Expires
	}
	r.state.Store(&state)
	wake.Up(s.changed)
	switch {
	case ctx.Err() != nil:
	case err != nil && err.Error() != r.failure:
		r.failure = err.Error()
		s.log.Error("reader failed", "error", live.ForLog(r.failure), "rows_readable", unproved == nil)
	case err == nil && r.failure != "":
		r.failure = ""
		s.log.Info("reader recovered")
	}
	return err
}

func (s *Service) prove(ctx context.Context, through *rows.Reader, rules *login.Rules) error {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	err := through.Prove(ctx, rules.Buckets())
	if errors.Is(err, ledger.ErrShape) {
		return exit.Failed(err, rows.ShapeHint)
	}
	return err
}

// connectReader connects if the credential has changed. It replaces a working connection only if the new one works.
func (s *Service) connectReader(ctx context.Context, rules *login.Rules) error {
	r := &s.reader
	failed := func(err error) error {
		return exit.Failed(fmt.Errorf("the reader's credential: %w", err), rows.CredentialHint(rules))
	}
	if s.config.Reader == nil {
		return failed(errors.New("none was given"))
	}
	text, err := s.config.Reader()
	if err != nil {
		return failed(err)
	}
	same := r.conn != nil && bytes.Equal(text, r.text) && !r.conn.IsClosed()
	if same && rules == r.rules && (r.expires.IsZero() || time.Now().Before(r.expires)) {
		return nil
	}
	credential, err := rows.ParseCredential(rules, text, time.Now())
	if err != nil {
		return failed(err)
	}
	if same {
		r.rules = rules
		return nil
	}
	conn, err := r.dial(credential.Options)
	if err != nil {
		return failed(err)
	}
	next := rows.New(conn)
	if r.conn != nil {
		if err := s.prove(ctx, next, rules); err != nil && r.conn.IsConnected() {
			conn.Close()
			return failed(err)
		}
		time.AfterFunc(cmp.Or(s.config.Timeout, callout.DefaultTimeout), r.conn.Close) // let logins in flight finish first
		s.log.Info("reader renewed")
	}
	r.conn, r.text, r.rules, r.expires = conn, text, rules, credential.Expires
	r.claims = credential.Claims
	r.rows.Store(next)
	s.metrics.readerExpiry.Set(float64(max(credential.Expires.Unix(), 0)))
	return nil
}

// prepareReader rejects a reload that adds a bucket which cannot be read. Other reloads succeed even while the buckets are unavailable.
func (s *Service) prepareReader(old, next *login.Rules) error {
	if old == nil || !slices.ContainsFunc(next.Buckets(), func(name string) bool { return !slices.Contains(old.Buckets(), name) }) {
		return nil
	}
	r := &s.reader
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dial != nil {
		if err := s.connectReader(context.Background(), next); err != nil {
			return err
		}
	}
	return s.prove(context.Background(), r.rows.Load(), next)
}

// noticeReader is an option of the reader's connection. It has the report and the next check follow a disconnect at once.
func (s *Service) noticeReader(o *nats.Options) error {
	disconnected := o.DisconnectedErrCB
	o.DisconnectedErrCB = func(conn *nats.Conn, err error) {
		disconnected(conn, err)
		wake.Up(s.changed)
		wake.Up(s.reader.used)
	}
	return nil
}
