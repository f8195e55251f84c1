package manager

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	readiness = ep.ReadinessMs * time.Millisecond
	grace     = 10 * time.Second // time between asking a process to stop and killing it
	leaveWait = time.Second      // replaces grace when the manager itself stops, because the next manager is waiting
	renewal   = time.Minute      // a process is restarted this long before its credential expires
	readWait  = 5 * time.Second
)

// watch supervises one process of a unit.
type watch struct {
	*unit
	epoch    uint64
	work     *activator // nil unless the endpoint is virtual
	busy     time.Time  // when work was last seen
	presence uint64     // the sequence of the agent's presence entry before the start
	ready    bool
	logged   string

	unrenewed bool // the last renewal has failed
}

// run returns when the process has ended.
func (w *watch) run(ctx context.Context, file []byte) error {
	screen := newScreen()
	p, err := w.m.Launch(w.Program, file, screen)
	if err != nil {
		return w.ended(ctx, err)
	}
	w.m.Count(service, "started")
	w.m.Log.Info("started", "service", service, "program", w.Program, "principal", w.ID, "epoch", w.epoch)
	screen.feed(p)
	w.screen.Store(screen)
	defer func() { w.screen.Store(nil); screen.end(w.reason(ctx)) }()
	for began := time.Now(); ; {
		wait := recheck
		if w.work != nil {
			wait = min(lastPoll, max(w.program.Idle/4, firstPoll))
		} else if w.Endpoint == "" && !w.ready && time.Since(began) < readiness {
			wait = firstPoll
		}
		select {
		case <-p.Done():
			return w.ended(ctx, p.Err())
		case <-ctx.Done():
			return w.leave(ctx, p)
		case <-w.poked:
		case <-time.After(wait):
		}
		w.renew(ctx, p)
		if !w.wanted(ctx) {
			w.stop(ctx, p)
			return nil
		}
	}
}

// renew replaces the credential file in the last third of its time. A client looks for the next one in the last quarter.
func (w *watch) renew(life context.Context, p Process) {
	plane, can := w.m.Plane.(Renewer)
	process, takes := p.(Renewable)
	if !can || !takes || !w.program.Renews || w.next.Expires.Sub(w.m.Now()) > w.next.Expires.Sub(w.issued)/3 {
		return
	}
	ctx, cancel := context.WithTimeout(life, readWait)
	defer cancel()
	next, err := plane.Renew(ctx, w.Caller, w.epoch)
	if err == nil {
		err = process.Renew(next.Creds)
	}
	if err == nil {
		w.next, w.issued = next, time.Now()
	} else if life.Err() == nil {
		w.m.Count(service, "failed")
		if !w.unrenewed {
			w.m.Log.Warn("not renewed", "service", service, "program", w.Program, "error", err)
		}
	}
	w.unrenewed = err != nil
}

// stop ends a process that is no longer wanted.
func (w *watch) stop(ctx context.Context, p Process) {
	defer context.AfterFunc(ctx, func() { p.Stop(leaveWait) })()
	if until := w.spared.Load(); until != nil {
		select {
		case <-p.Done():
		case <-time.After(time.Until(*until)):
		}
	}
	p.Stop(grace)
	w.m.Log.Info("stopped", "service", service, "program", w.Program, "principal", w.ID, "epoch", w.epoch)
}

// ended handles an exit that the manager did not request. An agent that exits with code 0 has finished its work, and is not restarted.
func (w *watch) ended(ctx context.Context, cause error) error {
	if cause == nil && w.Endpoint == "" {
		w.exit.Store(new("exit code 0"))
		for ctx.Err() == nil && w.report(ctx, w.m.move(ctx, w.Holder, w.epoch, ep.Stopped)) != nil {
			w.pause(ctx, recheck) // retry: without this status the next step would count the exit as a crash
		}
		return nil
	} else if cause == nil {
		cause = errors.New("exit code 0")
	}
	w.died = w.epoch
	w.exit.Store(new(cause.Error()))
	w.m.Log.Warn("exited", "service", service, "program", w.Program, "principal", w.ID, "epoch", w.epoch, "error", cause)
	return nil
}

// leave ends the process because the manager is stopping. It sets the status first, so that the next manager does not count a crash.
func (w *watch) leave(ctx context.Context, p Process) error {
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveWait)
	defer cancel()
	_ = w.m.move(last, w.Holder, w.epoch, ep.Restarting) // if this fails, the next manager counts one restart
	p.Stop(leaveWait)
	return ctx.Err()
}

// reason returns why a process has ended, as it is reported to the attached sessions.
func (w *watch) reason(ctx context.Context) string {
	bounded, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	if o, err := w.observe(bounded); ctx.Err() != nil {
		return wire.EndManagerRestart
	} else if err == nil && !o.current {
		return wire.EndTargetDespawn
	}
	return wire.EndProcessExit
}

// wanted reports whether the process should keep running. It returns true if it cannot read the state.
func (w *watch) wanted(life context.Context) bool {
	ctx, cancel := context.WithTimeout(life, readWait)
	defer cancel()
	o, err := w.observe(ctx)
	switch {
	case err != nil:
	case !o.current || o.epoch != w.epoch || w.Endpoint == "" && !running(o.ServiceStatus):
		return false
	case w.next.Expires.Sub(w.m.Now()) < renewal:
		if err = w.m.move(ctx, w.Holder, w.epoch, ep.Restarting); err == nil {
			return false
		}
	case w.work != nil:
		var idle bool
		if idle, err = w.passivate(ctx); idle {
			return false
		}
	case w.Endpoint == "" && !w.ready:
		err = w.noteReady(ctx)
	}
	_ = w.report(life, err)
	return true
}

// report counts a failure, logs it unless it repeats the previous one, and returns it.
func (w *watch) report(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		w.logged = ""
	} else if w.m.Count(service, "failed"); err.Error() != w.logged {
		w.logged = err.Error()
		w.m.Log.Error("failed", "service", service, "program", w.Program, "error", w.logged)
	}
	return err
}

// passivate reports whether the process has been idle long enough to stop. It sets the status first, so that a successor does not count the
// exit as a death.
func (w *watch) passivate(ctx context.Context) (bool, error) {
	if waiting, err := w.work.waiting(ctx); waiting || err != nil {
		w.busy = time.Now()
		return false, err
	} else if time.Since(w.busy) < w.program.Idle {
		return false, nil
	}
	err := w.m.move(ctx, w.Holder, w.epoch, ep.Stopped)
	return err == nil, err
}

func (w *watch) noteReady(ctx context.Context) error {
	seq, present, err := w.readPresence(ctx)
	if err != nil || !present || seq <= w.presence {
		return err
	}
	err = w.m.move(ctx, w.Holder, w.epoch, ep.Ready)
	w.ready = err == nil
	return err
}

// readPresence reads an agent's presence entry. Any agent can damage the entry; the only effect is that a spawn reports "uncertain".
func (u *unit) readPresence(ctx context.Context) (seq uint64, present bool, err error) {
	if u.Endpoint != "" {
		return 0, false, nil
	}
	e, err := u.m.presence.Get(ctx, u.ID)
	if errors.Is(err, store.ErrMarker) {
		return e.Seq, false, nil
	}
	var p wire.Presence
	return e.Seq, ep.Unmarshal(e.Data, &p) == nil && p.LifecycleUID == u.UID && p.Status != wire.StatusOffline, err
}
