// Package evictord is the process of "cotalctl plane evictor": its credentials and their renewal, its log, metrics and probes. Start in
// process.go.
package evictord

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire"
)

// watchInterval is how often the credentials are read again.
const watchInterval = 2 * time.Second

// Config describes the process. Unset fields come from the space directory, which is not read if all three files are named.
type Config struct {
	Dir, Space              string
	Creds, Observer, Kicker string   // .creds files
	Accounts                []string // accounts to scan, in addition to that of Creds and those in the directory

	Callers     []wire.Principal
	AuthTimeout time.Duration // the servers' auth timeout; 0 means their default
	Timeout     time.Duration // how long to wait for a server's answer
	Options     []nats.Option
	Log         *slog.Logger
	LogDropped  func() float64   // optional: the number of lost log lines
	Reload      <-chan os.Signal // optional: a signal reloads the credentials at once
	StopsLast   bool             // its callers stop before it, so it need not finish their requests

	// Pool is set if the process runs evictors for many spaces. Run then does not wait for a server to become reachable.
	Pool *Pool
}

// Process serves evictions for one space.
type Process struct {
	config          Config
	instance        string // the instance id in the credentials that it mints
	ledgerUnchecked bool   // true if the accounts do not come from a directory, so findLedger must check them
	current         atomic.Pointer[session]
	draining        sync.WaitGroup // waits for replaced sessions to close
	metrics         metrics
	trial           daemon.Trial
	warnings        warnings
}

// New checks the credentials. It connects to nothing.
func New(c Config) (*Process, error) {
	p := &Process{config: c, instance: strings.ToLower(rand.Text()[:26]), ledgerUnchecked: c.FilesOnly()}
	if !c.FilesOnly() {
		if err := p.config.fromDirectory(); err != nil {
			return nil, err
		}
	}
	creds, err := p.load()
	if err != nil {
		return nil, err
	}
	p.config.Space, p.metrics = creds.identity.Space, newMetrics(p)
	return p, nil
}

// Run serves until ctx ends, and then drains. It waits indefinitely for an unreachable server. attrs are added to the log line "ready".
func (p *Process) Run(ctx context.Context, servers string, attrs ...any) error {
	s, err := p.await(ctx, servers)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return explained(servers, err)
	}
	p.use(s)
	p.config.Log.Info("ready", append([]any{"url", connect.Redacted(s.conns[0].ConnectedUrl()), "space", p.config.Space}, attrs...)...)
	err = p.watch(ctx, servers)
	if s = p.current.Swap(nil); p.config.StopsLast {
		s.service.Abort()
	}
	s.close()
	p.draining.Wait()
	if err != nil {
		return explained(servers, err)
	}
	p.config.Log.Info("drained")
	return nil
}

// Ready reports whether all three connections are up.
func (p *Process) Ready() bool {
	s := p.current.Load()
	return s != nil && s.connected()
}

// works reports whether the evictor is ready, and can confirm an eviction.
func (p *Process) works() bool { return p.Ready() && p.trial.Passes(p.try) }

func (p *Process) try(ctx context.Context) error {
	s := p.current.Load()
	if s == nil {
		return errors.New("the evictor has stopped")
	}
	return s.evictor.Check(ctx)
}

func explained(servers string, err error) error {
	if _, ok := errors.AsType[*exit.Error](err); ok {
		return err
	}
	return connect.Explained(connect.Redacted(servers), err)
}

func (p *Process) await(ctx context.Context, servers string) (*session, error) {
	for {
		creds, err := p.load()
		if err != nil {
			return nil, err
		}
		s, err := p.open(ctx, servers, creds)
		if !connect.Unreachable(err) || p.config.Pool != nil {
			return s, err
		}
		p.warn("waiting for a server", "url", connect.Redacted(servers), "error", err)
		if err := retry.Sleep(ctx, retryWait); err != nil {
			return nil, err
		}
	}
}

func (p *Process) watch(ctx context.Context, servers string) error {
	for {
		s := p.current.Load()
		for _, c := range s.all() {
			if c.used(0.8) {
				p.warn("a credential expires", "profile", c.profile, "at", c.expires(), "hint", c.hint())
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case err := <-s.closed:
			return err
		case <-time.After(retry.Aligned(watchInterval)):
		case <-p.config.Reload:
		}
		if i := slices.IndexFunc(s.conns[1:], (*nats.Conn).IsClosed); i >= 0 { // pooled connections do not report to s.closed
			return lasting.Closed(s.conns[1+i])
		} else if s.connected() && !slices.ContainsFunc(s.all(), credential.stale) {
			continue
		}
		if err := p.renew(ctx, servers); err != nil && ctx.Err() == nil {
			p.warn("credentials not renewed", "error", err)
		}
	}
}

// renew switches to changed credentials. The old session keeps serving until the new one is up.
func (p *Process) renew(ctx context.Context, servers string) error {
	creds, err := p.load()
	same := func(a, b credential) bool { return bytes.Equal(a.text, b.text) }
	if err != nil || slices.EqualFunc(creds.all(), p.current.Load().all(), same) {
		return err
	}
	s, err := p.open(ctx, servers, creds)
	if err != nil {
		return err
	}
	p.use(s)
	p.config.Log.Info("credentials renewed")
	return nil
}

func (p *Process) use(s *session) {
	for _, c := range s.all() {
		p.metrics.expiry.WithLabelValues(c.profile).Set(float64(c.claims.Expires))
	}
	if old := p.current.Swap(s); old != nil {
		p.draining.Go(old.close)
	}
}
