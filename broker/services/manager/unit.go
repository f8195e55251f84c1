package manager

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// recheck is how often a unit checks for outside changes to its lifecycle.
const recheck = 2 * time.Second

// unit keeps one lifecycle's program running, one process at a time.
type unit struct {
	Holder
	m       *manager
	program Program
	poked   chan struct{} // signals that a command has changed the status or the lifecycle
	gone    chan struct{} // closed when both the lifecycle and its process have ended

	retiring atomic.Int32              // number of retire calls in progress
	screen   atomic.Pointer[screen]    // nil while no process runs
	exit     atomic.Pointer[string]    // how the last process ended
	spared   atomic.Pointer[time.Time] // an agent that stopped itself is not signalled before this time
	next     duty.Issued               // the credential file for the next process
	issued   time.Time
	died     uint64 // the epoch of the last process that exited unexpectedly
}

func (u *unit) poke() { wake.Up(u.poked) }

// run returns nil when the lifecycle has ended. After an error it can be called again.
func (u *unit) run(ctx context.Context) error {
	for done := false; !done; {
		var err error
		if done, err = u.step(ctx); err != nil && ep.CodeOf(err) != ep.Conflict {
			return fmt.Errorf("program %s as %s: %w", u.Program, u.ID, err)
		} else if err != nil { // another write came first, or the plane is running an operation on this lifecycle
			u.pause(ctx, lastPoll/4)
		}
	}
	u.m.mu.Lock()
	defer u.m.mu.Unlock()
	if u.m.units[u.ID] == u {
		delete(u.m.units, u.ID)
	}
	close(u.gone)
	return nil
}

// retire retires the lifecycle. It waits for a takeover in progress, and keeps the unit from starting another.
func (u *unit) retire(ctx context.Context) error {
	u.retiring.Add(1)
	defer u.poke()
	defer u.retiring.Add(-1)
	for {
		if err := u.m.Plane.Retire(ctx, u.Caller); ep.CodeOf(err) != ep.Conflict || retry.Sleep(ctx, lastPoll/4) != nil {
			return err
		}
	}
}

// observed is a unit's stored status, with the state of its lifecycle.
type observed struct {
	ep.ServiceStatus
	current bool   // the lifecycle is active
	epoch   uint64 // the lifecycle's epoch
}

func (u *unit) observe(ctx context.Context) (o observed, err error) {
	if o.ServiceStatus, _, err = u.m.status(ctx, u.Holder); err != nil {
		return o, err
	}
	head, err := duty.Mapping(ctx, u.m.records, u.ID)
	o.current, o.epoch = head.Current(u.Target()) == nil, head.Epoch
	return o, err
}

// step reads the stored state, starts the next process if one is wanted, and returns when that has ended.
func (u *unit) step(ctx context.Context) (done bool, err error) {
	o, policy, err := u.recordDeath(ctx)
	switch {
	case err != nil:
		return false, err
	case o.State == ep.Escalated:
		err := u.m.retireEscalated(ctx, u.Holder, o.ServiceStatus)
		return err == nil, err
	case !o.current:
		return true, nil
	case u.retiring.Load() > 0:
		u.pause(ctx, lastPoll)
		return false, nil
	}
	if err := u.prepare(ctx, o); err != nil { // do this even if no process is wanted, to revoke the last process's credential
		return false, err
	}
	var work *activator
	if policy.Mode == ep.OnDemand {
		if work, err = u.m.openActivator(ctx, u.Endpoint); err != nil {
			return false, err
		}
		defer work.close()
	}
	if wanted, err := u.awaitDemand(ctx, work); !wanted {
		return false, err
	}
	if err := u.prepare(ctx, o); err != nil || u.retiring.Load() > 0 { // a retirement may have been waiting for the takeover in prepare
		return false, err
	}
	return false, u.launch(ctx, work)
}

// prepare gets the credential file for the next process, in an epoch that no process has run in. It never uses epoch 1 of an instance,
// because "endpoint add" gave that file to the operator.
func (u *unit) prepare(ctx context.Context, o observed) (err error) {
	if len(u.next.Creds) == 0 || u.next.Epoch <= o.Epoch || u.next.Epoch < o.epoch || time.Since(u.issued) > time.Minute {
		u.issued = time.Now()
		u.next, err = u.m.Plane.Takeover(ctx, u.Caller, max(o.Epoch, o.epoch-1, 1))
	}
	return err
}

// recordDeath counts a restart if the last process died. No process runs at this point, so a status of "running" means that it died,
// perhaps under an earlier manager. If the epoch has advanced since, the operator ended the process, which does not count.
func (u *unit) recordDeath(ctx context.Context) (o observed, policy ep.Policy, err error) {
	err = u.m.mediate(ctx, u.Holder, func(med *admission.Mediator) (err error) {
		if o, err = u.observe(ctx); err != nil || !o.current || o.State == ep.Escalated {
			return err
		}
		byHand := u.Endpoint != "" && o.Epoch == 1 // epoch 1 belongs to the credential from "endpoint add", which the manager never uses
		if !byHand && o.Epoch == o.epoch && (running(o.ServiceStatus) || u.died == o.Epoch) {
			if err := u.m.noteRestart(ctx, med, u.Holder, o.Epoch); err != nil {
				return err
			} else if o, err = u.observe(ctx); err != nil {
				return err
			}
		}
		policy, _, err = u.m.policy(ctx, med, u.Holder)
		return err
	})
	return o, policy, err
}

// stopped reports whether an agent was stopped by a caller or by its own clean exit. It is false for instances, which report "stopped" at
// every exit.
func (u *unit) stopped(s ep.ServiceStatus) bool { return u.Endpoint == "" && s.State == ep.Stopped }

// awaitDemand returns true when a process is wanted, or false if the lifecycle or its epoch changes first.
func (u *unit) awaitDemand(ctx context.Context, work *activator) (bool, error) {
	o, err := u.observe(ctx)
	for wait := firstPoll; err == nil && o.current && o.epoch == u.next.Epoch; o, err = u.observe(ctx) {
		wanted := !u.stopped(o.ServiceStatus)
		if work != nil {
			wanted, err = work.waiting(ctx)
		}
		if wanted || err != nil {
			return err == nil, err
		}
		u.pause(ctx, wait)
		wait = min(2*wait, lastPoll)
	}
	return false, err
}

func (u *unit) pause(ctx context.Context, wait time.Duration) {
	select {
	case <-time.After(wait):
	case <-u.poked:
	case <-ctx.Done():
	}
}

// launch records in the status that the epoch is used, and only then starts a process in it.
func (u *unit) launch(ctx context.Context, work *activator) (err error) {
	file, epoch := u.next.Creds, u.next.Epoch
	w := &watch{unit: u, epoch: epoch, work: work, busy: time.Now()}
	if w.presence, _, err = u.readPresence(ctx); err != nil {
		return err
	}
	status, err := u.m.edit(ctx, u.Holder, func(s *ep.ServiceStatus) bool {
		may := s.Epoch < epoch && s.State != ep.Escalated && !u.stopped(*s)
		s.Epoch, s.State = epoch, ep.Starting
		return may
	})
	if err != nil || status.Epoch != epoch || status.State != ep.Starting {
		return err
	}
	return w.run(ctx, file)
}
