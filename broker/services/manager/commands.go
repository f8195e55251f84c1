package manager

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxCallsOfOne = 32
	answerMargin  = 500 * time.Millisecond // spawn stops waiting this long before the caller's deadline
)

func (m *manager) server(nc *nats.Conn) *rail.Server {
	return &rail.Server{Conn: nc, Space: m.Space, Endpoint: ep.Manager, Self: ep.Incarnation{Instance: m.Self.UID, Epoch: m.Epoch},
		MaxPerCaller: maxCallsOfOne, Observe: func(a ep.Address, failure *ep.Error, _ time.Duration) {
			result := "ok"
			if failure != nil {
				result = string(failure.Code)
			}
			m.Count(service+"-"+a.Command, result)
			if a.Command != ep.Describe && a.Command != ep.ListCommand {
				m.Log.Info("called", "service", service, "command", a.Command, "caller", a.Caller.ID, "result", result)
			}
		}}
}

func (m *manager) listen(server *rail.Server) error {
	for name, handle := range map[string]rail.Handler{ep.Describe: m.Describe(ep.Manager, ep.ManagerContract),
		ep.SpawnCommand: m.spawn, ep.ListCommand: m.list, ep.CancelGoal: m.cancel, ep.Resume: noCheckpoint,
		ep.StopCommand: m.onAgent(m.stopAgent), ep.DespawnCommand: m.onAgent(m.despawn), ep.AttachCommand: m.onAgent(m.attach)} {
		if err := server.Listen(m.work.Context(), ep.ManagerContract().Commands[name], handle, ep.All, ep.Inst); err != nil {
			return err
		}
	}
	return server.Conn.Flush()
}

func (m *manager) all(ctx context.Context) ([]*unit, error) {
	select {
	case <-m.loaded:
	case <-ctx.Done():
		return nil, ep.Refuse(ep.Unavailable, "the manager is waiting for the authority plane")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.units), func(a, b *unit) int { return cmp.Compare(a.ID, b.ID) }), nil
}

func (u *unit) process(o observed) ep.Process {
	p := ep.Process{Program: u.Program, Target: u.Target(), Endpoint: u.Endpoint, Epoch: o.Epoch, State: o.State, Restarts: len(o.Restarts)}
	if !o.current && o.State != ep.Escalated {
		p.State = ep.Retired
	} else if o.State == "" && u.Endpoint == "" {
		p.State = ep.Starting
	} else if o.State == "" {
		p.State = ep.Stopped
	}
	return p
}

func (m *manager) list(ctx context.Context, _ *rail.Request) (any, error) {
	units, err := m.all(ctx)
	answer := ep.Processes{Programs: m.agentPrograms()}
	for _, u := range units {
		o, err := u.observe(ctx)
		if err != nil {
			return nil, ep.Refuse(ep.Unavailable, "%v", err)
		}
		answer.Processes = append(answer.Processes, u.process(o))
	}
	return answer, err
}

func (m *manager) spawn(ctx context.Context, r *rail.Request) (any, error) {
	u, before, err := m.launch(ctx, r.Address.Caller, r.Args)
	if err != nil {
		return nil, err
	}
	return m.awaitReady(ctx, u, before)
}

// launch checks the arguments of spawn or start, and admits the agent.
func (m *manager) launch(ctx context.Context, caller ep.Caller, data []byte) (*unit, uint64, error) {
	var args ep.Spawn
	if err := ep.Unmarshal(data, &args); err != nil {
		return nil, 0, ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	p, listed := m.agentProgram(args.Program)
	who := wire.Principal{Owner: caller.Principal().Owner, Actor: cmp.Or(args.Actor, args.Program)}
	if !listed {
		return nil, 0, ep.Refuse(ep.NotFound, "the manager has no agent program %q; it has %v. "+
			"The operator lists programs in the file of --programs, for cotalctl up or services serve", args.Program, m.agentPrograms())
	} else if err := who.Validate(); err != nil {
		return nil, 0, ep.Refuse(ep.BadRequest, "%v", err)
	}
	return m.admit(ctx, caller, who.Dot(), p)
}

// admit creates a new agent, or wakes a stopped one. It returns the last epoch in which the agent ran.
func (m *manager) admit(ctx context.Context, parent ep.Caller, principal string, p Program) (*unit, uint64, error) {
	m.spawning.Lock()
	defer m.spawning.Unlock()
	units, err := m.all(ctx)
	if err != nil {
		return nil, 0, err
	}
	if others := slices.DeleteFunc(units, func(u *unit) bool { return u.Program != p.Name || u.ID == principal }); len(others) >= p.Max {
		return nil, 0, ep.Refuse(ep.ResourceExhausted, "%s has %d agents, which is its max: despawn one", p.Name, len(others))
	}
	var first duty.Issued // not with the call's context: a spawned agent needs its unit even if the caller has gone
	if lineage, ok := m.Own.(Lineage); ok {
		first, err = lineage.SpawnChild(m.work.Context(), parent, principal, p.Name)
	} else {
		first, err = m.Own.Spawn(m.work.Context(), principal, p.Name)
	}
	if err != nil {
		return nil, 0, err
	}
	h, woken := Holder{Caller: first.Self, Program: p.Name}, false
	status, err := m.edit(m.work.Context(), h, func(s *ep.ServiceStatus) bool {
		stopped := s.State == ep.Stopped
		s.State, woken = ep.Restarting, woken || stopped
		return stopped
	})
	u := m.adopt(h, p, first)
	if u.poke(); err == nil && !woken && status.State != "" {
		err = ep.Refuse(ep.AlreadyExists, "%s is %s as lifecycle %s", principal, status.State, h.UID)
	}
	return u, status.Epoch, err
}

// awaitReady waits until the agent is present or has exited, at most until just before the caller's deadline.
func (m *manager) awaitReady(ctx context.Context, u *unit, before uint64) (any, error) {
	deadline, _ := ctx.Deadline()
	limit := time.Now().Add(min(readiness, time.Until(deadline)-answerMargin))
	for {
		answer, ready, err := m.readiness(ctx, u, before)
		if ready || err != nil {
			return answer, err
		} else if time.Now().After(limit) {
			answer.State = ep.Uncertain
			return answer, nil
		}
		if err := retry.Sleep(ctx, firstPoll); err != nil {
			return nil, err
		}
	}
}

// readiness reports whether a launched agent is present. If it has exited instead, the spawn is taken back.
func (m *manager) readiness(ctx context.Context, u *unit, before uint64) (_ ep.Process, ready bool, err error) {
	o, err := u.observe(ctx)
	switch {
	case err != nil:
	case o.current && o.Epoch > before && o.State == ep.Ready:
		ready = true
	case !o.current || o.State == ep.Stopped || slices.ContainsFunc(o.Restarts, func(r ep.Restart) bool { return r.Epoch > before }):
		err = m.abandon(ctx, u, before == 0)
	}
	return u.process(o), ready, err
}

func (m *manager) abandon(ctx context.Context, u *unit, retire bool) error {
	how := cmp.Or(u.exit.Load(), new("it was stopped"))
	if err := m.undo(ctx, u, retire); err != nil {
		return ep.Errorf(ep.Unavailable, ep.Executed, "%s exited before it was ready, and may be restarted: %v", u.Program, err)
	}
	return ep.Errorf(ep.FailedPrecondition, ep.Executed, "%s exited before it was ready: %s", u.Program, *how)
}

// undo takes a spawn back: it retires a new agent, and stops one that existed before.
func (m *manager) undo(ctx context.Context, u *unit, retire bool) (err error) {
	if retire {
		_, err = m.despawn(ctx, u, nil)
	} else {
		_, err = m.stopAgent(ctx, u, nil)
	}
	return err
}

// onAgent returns a handler that looks up the call's target among the spawned agents. The broker has already checked the mode and the
// owner.
func (m *manager) onAgent(handle func(context.Context, *unit, *rail.Request) (any, error)) rail.Handler {
	return func(ctx context.Context, r *rail.Request) (any, error) {
		target := r.TargetOf(r.Address)
		units, err := m.all(ctx)
		if err != nil {
			return nil, err
		}
		head, err := m.mapping(ctx, *target)
		if err != nil {
			return nil, err
		}
		for _, u := range units {
			if u.Endpoint == "" && u.UID == head.UID {
				return handle(ctx, u, r)
			}
		}
		return nil, ep.Refuse(ep.NotFound, "the manager has not spawned %s", target.Caller().ID)
	}
}

// stopAgent ends the process, and keeps the lifecycle for a later spawn. An agent that stops itself gets time to receive the answer.
func (m *manager) stopAgent(ctx context.Context, u *unit, r *rail.Request) (any, error) {
	itself := r != nil && r.Address.Caller == u.Caller
	if itself {
		u.spared.Store(new(time.Now().Add(recheck)))
	}
	status, err := m.edit(ctx, u.Holder, func(s *ep.ServiceStatus) bool {
		may := s.State != ep.Escalated && s.State != ep.Stopped
		s.State = ep.Stopped
		return may
	})
	if err != nil {
		return nil, err
	}
	answer := u.process(observed{ServiceStatus: status, current: true})
	s := u.screen.Load()
	if u.poke(); s == nil || itself {
		return answer, nil
	}
	return answer, await(ctx, s.ended)
}

func (m *manager) despawn(ctx context.Context, u *unit, _ *rail.Request) (any, error) {
	if err := u.retire(ctx); err != nil {
		return nil, err
	}
	o, err := u.observe(ctx)
	return u.process(o), errors.Join(err, await(ctx, u.gone))
}

func await(ctx context.Context, event <-chan struct{}) error {
	select {
	case <-event:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
