package manager

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// takeStarts runs the accepted goals of the action start. A plane of an earlier release has registered none.
func (m *manager) takeStarts(ctx context.Context) error {
	registered, err := m.Registry.Lookup(ctx, ep.Manager)
	if ep.CodeOf(err) == ep.NotFound || err == nil && !registered.Contract.Journaled() {
		return nil
	} else if err != nil {
		return err
	}
	nc, err := m.work.Dial(ctx, "supervisor", duty.InAuthority, nil)
	if err != nil {
		return err
	}
	effects := &store.Durable{Conn: nc, Stream: m.Space.Stream("EPF"), Name: "eff_" + ep.Manager, Filter: m.Space.Subject("epf", ep.Manager, "dec.>")}
	m.work.Go(service, func(ctx context.Context) error { return effects.Consume(ctx, maxCallsOfOne, m.take) })
	return nil
}

// take starts a run for each decision that has none. A decision comes again until it is acknowledged.
func (m *manager) take(_ context.Context, batch []*store.Delivery) error {
	for _, decided := range batch {
		d, err := ep.ParseDecision(m.Space, ep.Manager, decided.Subject, decided.Data)
		if err != nil {
			continue // it stays pending, so that an operator notices
		} else if _, running := m.starting.LoadOrStore(decided.Subject, true); running {
			continue
		}
		r := &start{manager: m, decision: d, run: rand.Text()}
		m.work.Go(service, func(ctx context.Context) error {
			if d.Decision == ep.Accepted {
				if err := r.pursue(ctx); err != nil {
					return err
				}
			}
			defer m.starting.Delete(decided.Subject)
			_ = decided.Answer(ctx, store.Ack) // if it is lost, the next run finds the result
			return nil
		})
	}
	return nil
}

// start is one run of a goal.
type start struct {
	*manager
	decision *ep.Decision
	run      string
	outcome  *ep.Settle // set once the agent was launched, so that a failure to report does not launch it again
}

var errNoResult = errors.New("a goal of start has no result yet")

// pursue returns nil once the goal has a result.
func (s *start) pursue(ctx context.Context) error {
	answer, err := s.settle(ctx, s.step(ep.StepClaim))
	if err == nil && s.outcome == nil && !answer.Done() {
		answer, err = s.settle(ctx, s.step(ep.StepLaunch))
	}
	if err != nil || answer.Done() {
		return err
	} else if answer.Claim == nil || answer.Claim.Run != s.run {
		return errNoResult // the claim of an earlier manager has yet to expire
	}
	if s.outcome == nil {
		s.outcome = new(s.execute(ctx, answer.Claim))
	}
	_, err = s.settle(ctx, *s.outcome)
	return err
}

func (s *start) step(name string) ep.Settle {
	return ep.Settle{Step: name, Caller: s.decision.Caller, ID: s.decision.ID, Run: s.run}
}

// execute launches the agent, and returns the step that reports what became of it.
func (s *start) execute(ctx context.Context, claim *ep.Claim) ep.Settle {
	end := s.step(ep.StepFinish)
	switch claim.Launched {
	case s.run:
	case "":
		end.State, end.Error = ep.GoalCancelled, ep.Refuse(ep.Cancelled, "the caller has cancelled the goal")
		return end
	default:
		end.State, end.Error = ep.GoalUncertain, ep.Errorf(ep.Internal, ep.Unknown, "the manager was restarted meanwhile; list shows whether the agent runs")
		return end
	}
	end.Data, end.Error = rail.Run(ep.ManagerContract().Commands[ep.StartCommand], func() (any, error) { return s.spawn(ctx) })
	switch {
	case end.Error == nil:
		end.State = ep.GoalSucceeded
	case end.Error.Code == ep.Cancelled:
		end.State = ep.GoalCancelled
	case end.Error.Code == ep.DeadlineExceeded, end.Error.Code == ep.Unavailable && end.Error.Outcome == ep.Unknown:
		end.State = ep.GoalUncertain
	default:
		end.State = ep.GoalFailed
	}
	return end
}

// spawn returns when the agent is ready or has exited, or the goal is cancelled or over.
func (s *start) spawn(ctx context.Context) (any, error) {
	u, before, err := s.launch(ctx, s.decision.Caller, s.decision.Request.Args)
	if err != nil {
		return nil, err
	}
	for {
		if process, ready, err := s.readiness(ctx, u, before); ready || err != nil {
			return process, err
		}
		switch answer, err := s.settle(ctx, s.step(ep.StepKeep)); { // at the readiness deadline this stores the result uncertain
		case err != nil:
		case answer.Done():
			return nil, ep.Errorf(ep.DeadlineExceeded, ep.Unknown, "the goal has ended before the agent was ready")
		case answer.Claim != nil && answer.Claim.Cancel != "":
			if err := s.undo(ctx, u, before == 0); err != nil {
				return nil, err
			}
			return nil, ep.Errorf(ep.Cancelled, ep.Executed, "the caller has cancelled the goal, and %s is stopped again", u.ID)
		}
		if err := retry.Sleep(ctx, 2*firstPoll); err != nil {
			return nil, err
		}
	}
}

// settle sends a step to the commit service, which runs in the same process.
func (m *manager) settle(ctx context.Context, step ep.Settle) (answer ep.Settled, err error) {
	step.Endpoint, step.Incarnation = ep.Manager, ep.Incarnation{Instance: m.Self.UID, Epoch: m.Epoch}
	return m.delivery.Settle(ctx, m.Self, step)
}

// cancel looks the goal up under the authenticated caller, so a caller can cancel only its own goals.
func (m *manager) cancel(ctx context.Context, r *rail.Request) (any, error) {
	step := ep.Settle{Step: ep.StepCancel, Caller: r.Address.Caller, ID: r.ID}
	if err := ep.UnmarshalClosed(r.Args, &step.Cancel); err != nil {
		return nil, ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	answer, err := m.settle(ctx, step)
	if err != nil {
		return nil, err
	}
	return answer.OfCancel(step)
}

func noCheckpoint(context.Context, *rail.Request) (any, error) {
	return nil, ep.Refuse(ep.NotFound, "the manager has no checkpoints")
}
