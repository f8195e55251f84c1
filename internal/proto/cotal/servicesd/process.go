// Package servicesd is the process of "cotalctl services serve". It waits for the lease, has the plane lock out the previous copy, checks the
// stores, and then runs the services. It holds no key. Start at serveTerm in process.go. See docs/design/cotal.md#the-services-logins.
package servicesd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/lease"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	firstPause, lastPause = 50 * time.Millisecond, 500 * time.Millisecond // backoff between two terms
	releaseWait           = 2 * time.Second
	leaseLeft             = 9 * time.Second // after the plane's last renewal; a login within this time saves another takeover
)

// Config describes the process.
type Config struct {
	Plane    *api.Client
	Server   string // URLs of the broker; the plane's if empty
	Options  []nats.Option
	Services []services.Service
	Holder   string        // names the copy in the lease; random if ""
	Renew    time.Duration // how often the lease is renewed; 1 s if 0

	// Own is optional. It carries the incarnation that this copy works in to the next [Process] with the same Holder. That one needs no
	// takeover, which would wait for every server.
	Own *ep.Incarnation

	Registered func() <-chan struct{} // optional: see [duty.Env]
	TakingOver func()                 // optional: called when the copy starts waiting for a takeover

	Log        *slog.Logger
	LogDropped func() float64 // optional: the number of lost log lines
}

// Process is one copy of the services.
type Process struct {
	config  Config
	lease   lease.Lease
	metrics metrics
	trial   daemon.Trial
	state   atomic.Value         // one of the states below
	term    atomic.Pointer[term] // the last one

	// own is an incarnation in which no other copy can work, so this copy may use it without a takeover.
	own    *ep.Incarnation
	proved bool
	warned atomic.Pointer[setback] // nil once the copy has worked or waited again
}

type setback struct {
	reason error
	at     time.Time
}

// ErrRestart is the cause with which to end [Process.Run] if another Process will take its place. The lease is then kept.
var ErrRestart = errors.New("the services are restarted")

// States of a process.
const starting, waiting, working = "starting", "waiting", "working"

// New returns a process. It connects to nothing.
func New(c Config) *Process {
	p := &Process{config: c, lease: lease.Lease{Holder: cmp.Or(c.Holder, rand.Text()), Renew: c.Renew}, own: cmp.Or(c.Own, new(ep.Incarnation))}
	p.state.Store(starting)
	p.metrics = newMetrics(p)
	return p
}

// Working reports whether this is the active copy of the services, not a standby.
func (p *Process) Working() bool { return p.state.Load() == working }

// Ready reports whether this copy is working or is waiting for another copy's lease, and has all its connections.
func (p *Process) Ready() bool { return p.state.Load() != starting && p.term.Load().connected() }

// works reports whether this copy is ready, and can read the lease.
func (p *Process) works() bool {
	return p.Ready() && p.trial.Passes(func(ctx context.Context) error {
		t := p.term.Load()
		_, err := lease.Holder(ctx, t.supervisor, t.env.Space)
		return err
	})
}

// Run waits for the lease and works until ctx ends, and then stops cleanly. It waits indefinitely for an unreachable plane or server. It
// fails only if retrying cannot help.
func (p *Process) Run(ctx context.Context) error {
	for pause := retry.NewBackoff(firstPause, lastPause); ; {
		err := p.serveTerm(ctx)
		if p.state.Swap(starting) != starting {
			pause.Reset()
		}
		if ctx.Err() != nil {
			p.config.Log.Info("stopped")
			return nil
		} else if final := refusal(err); final != nil {
			return final
		}
		p.warn(err)
		_ = pause.Sleep(ctx) // if ctx has ended, the next term returns at once
	}
}

// warn logs why this copy does not work, unless that has not changed.
func (p *Process) warn(reason error) {
	text := reason.Error()
	if last := p.warned.Swap(&setback{reason, time.Now()}); last != nil && last.reason.Error() == text {
		return
	}
	attrs := []any{"reason", text}
	if failure, ok := errors.AsType[*api.Error](reason); ok && failure.Hint != "" {
		attrs = append(attrs, "hint", failure.Hint)
	}
	p.config.Log.Warn("not working", attrs...)
}

// LastFailure returns when an attempt to start has last failed, or the zero time.
func (p *Process) LastFailure() time.Time { return cmp.Or(p.warned.Load(), &setback{}).at }

// causes tells a probe why this copy is not ready. Anybody may read that, and most errors have an address.
func (p *Process) causes() []string {
	last := p.warned.Load()
	if last == nil {
		return lasting.Silent()
	}
	if failure, ok := errors.AsType[*api.Error](last.reason); ok && failure.Code == api.FailedPrecondition {
		return append(lasting.Silent(), failure.Message)
	}
	return append(lasting.Silent(), "the last attempt to start has failed; the log has the reason")
}

// enter is for the states in which this copy is ready.
func (p *Process) enter(state string) {
	p.warned.Store(nil)
	p.state.Store(state)
}

// refusal returns the fatal error for err, or nil if the process should retry.
func refusal(err error) error {
	switch failure, _ := errors.AsType[*api.Error](err); {
	case errors.Is(err, errBelowFloor), errors.Is(err, store.ErrEdited):
		return exit.Refused(err, "restore its configuration; cotalctl doctor shows how it differs from the contract")
	case errors.Is(err, store.ErrMarker):
		return exit.Refused(err, "Cotal never deletes this key; restore the bucket from a backup")
	case failure != nil && (failure.Code == api.Unauthenticated || failure.Code == api.PermissionDenied):
		return exit.Refused(err, failure.Hint)
	}
	return nil
}

// serveTerm waits for the lease, takes over if necessary, and runs the services until the term ends.
func (p *Process) serveTerm(ctx context.Context) error {
	joined, err := p.join(ctx)
	if err != nil {
		return err
	}
	p.lease.Space = ep.Space(joined.Space)
	t, err := p.beginTerm(ctx, joined)
	if err != nil {
		return err
	}
	defer t.close()
	if err := p.awaitLease(t); err != nil {
		return t.cause(err)
	}
	// Ask the plane again while holding the lease: any earlier copy then worked in the returned incarnation or in an older one.
	err = p.lease.While(t.ctx, t.supervisor, func() (err error) {
		joined, err = p.join(ctx)
		return err
	})
	if err != nil {
		return t.cause(err)
	}
	if joined.Incarnation != *p.own || joined.Incarnation != t.Incarnation || joined.Pending {
		t.close()
		if t, err = p.takeOver(ctx, joined); err != nil {
			return err
		}
		defer t.close()
	}
	return p.work(ctx, t)
}

func (p *Process) join(ctx context.Context) (api.Services, error) {
	joined, err := api.JoinServices.Call(ctx, p.config.Plane, api.Done{})
	if joined.New {
		*p.own = joined.Incarnation
	}
	return joined, err
}

// awaitLease takes the lease. It checks the streams and buckets first, so that a copy that cannot work does not displace one that can.
func (p *Process) awaitLease(t *term) error {
	if !p.proved {
		if err := t.proveStores(); err != nil {
			return err
		}
	}
	p.proved = true
	onWait := func(holder string) {
		p.proved = false
		p.enter(waiting)
		p.config.Log.Info(waiting, "for", ep.Cut(holder, 64), "epoch", t.Epoch)
	}
	released, err := p.lease.TakeIf(t.ctx, t.supervisor, onWait, func() error { return p.mayReplace(t) })
	if err == nil && released != (ep.Incarnation{}) {
		*p.own = released
	}
	return err
}

// mayReplace fails if this copy would need a takeover that cannot finish now.
func (p *Process) mayReplace(t *term) error {
	if *p.own == t.Incarnation {
		return nil
	}
	if p.config.TakingOver != nil {
		p.config.TakingOver()
	}
	_, err := api.MayReplace.Call(t.ctx, p.config.Plane, api.Done{})
	if isOlderPlane(err) {
		return nil
	}
	return err
}

func isOlderPlane(err error) bool { return errors.Is(err, api.Status(http.StatusNotFound)) }

func refusedByPlane(err error) bool {
	failure, answered := errors.AsType[*api.Error](err)
	return answered && failure.Status() < http.StatusInternalServerError
}

// replace asks for one takeover until the plane has finished or refused it. A new one would begin at the start.
func (p *Process) replace(ctx context.Context, of ep.Incarnation) error {
	for pause := retry.NewBackoff(firstPause, lastPause); ; {
		_, err := api.ReplaceServices.Call(ctx, p.config.Plane, api.Replacement{Of: of, Holder: p.lease.Holder})
		if isOlderPlane(err) {
			_, err = api.TakeoverServices.Call(ctx, p.config.Plane, of)
			return err
		}
		if err == nil || refusedByPlane(err) || ctx.Err() != nil {
			return err
		}
		p.state.Store(starting)
		p.warn(err)
		_ = pause.Sleep(ctx) // if ctx has ended, the next call fails at once
	}
}

// takeOver ends the epoch in seen, and begins a term in the next one.
func (p *Process) takeOver(ctx context.Context, seen api.Services) (*term, error) {
	p.config.Log.Info("taking over", "epoch", seen.Epoch)
	if p.config.TakingOver != nil {
		p.config.TakingOver()
	}
	if err := p.replace(ctx, seen.Incarnation); err != nil {
		return nil, err
	}
	seen.Epoch++
	var t *term
	err := retry.For(ctx, leaseLeft, lastPause, func() (again bool, err error) {
		t, err = p.beginTerm(ctx, seen)
		return !refusedByPlane(err), err
	})
	if err != nil {
		return nil, err
	}
	// Two copies may have requested the same takeover, but at most one has held the lease throughout.
	if err := p.lease.Confirm(t.ctx, t.supervisor); err != nil {
		defer t.close()
		return nil, t.cause(err)
	}
	*p.own = t.Incarnation
	p.metrics.takeovers.Inc()
	return t, nil
}

// work runs the services until the term ends. It releases the lease if the process is about to exit.
func (p *Process) work(ctx context.Context, t *term) error {
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		t.end(p.lease.Keep(t.ctx, t.supervisor))
	}()
	t.end(p.runServices(t))
	<-kept
	err := t.cause(nil)
	if ctx.Err() != nil && context.Cause(ctx) != ErrRestart || refusal(err) != nil {
		*p.own = ep.Incarnation{}
		patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWait)
		defer cancel()
		if err := p.lease.Release(patience, t.supervisor, t.Incarnation); err != nil {
			p.config.Log.Warn("the lease is not released; a standby takes over when it expires", "error", err)
		}
	}
	return err
}

func (p *Process) runServices(t *term) error {
	if !p.proved {
		if err := t.proveStores(); err != nil {
			return err
		}
	}
	p.proved = false
	running, err := services.Start(t.ctx, t.env, p.config.Services...)
	if err != nil {
		return err
	}
	defer running.Stop()
	p.enter(working)
	p.metrics.epoch.Set(float64(t.Epoch))
	p.config.Log.Info(working, "space", t.env.Space, "lifecycle", t.Instance, "epoch", t.Epoch)
	select {
	case <-t.ctx.Done():
		return nil
	case <-running.Context().Done():
		return context.Cause(running.Context())
	}
}
