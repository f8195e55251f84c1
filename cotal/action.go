package cotal

import (
	"context"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Emit publishes an event that the contract declares, by its name or as <cluster>.<name>. It returns when the event is stored.
// The event carries the trace context of ctx.
func (s *Service) Emit(ctx context.Context, event string, payload any) error {
	var topics []string
	for topic := range s.Contract.Events {
		if topic == event || strings.HasSuffix(topic, "."+event) {
			topics = append(topics, topic)
		}
	}
	if len(topics) != 1 {
		return ep.Errorf(ep.NotFound, ep.Unknown, "%s declares %d events named %.80q, want one", s.Endpoint, len(topics), event)
	}
	return s.publish(ctx, "ev."+topics[0], payload, s.Contract.Events[topics[0]].Payload, rail.CorrelationOf(ctx))
}

// Progress tells the goal's caller how far it is.
func (r *Request) Progress(ctx context.Context, payload any) error {
	if r.run == nil || r.GoalID == "" {
		return r.onlyFor("an action")
	}
	return r.service.publish(ctx, ep.Join("goal", r.Caller.Tokens(), r.GoalID, "progress"), payload, nil, r.Correlation)
}

// onlyFor is a handler's mistake. The handler may have had effects before it.
func (r *Request) onlyFor(what string) error {
	return ep.Errorf(ep.FailedPrecondition, ep.Unknown, "%s is not %s", r.Op.Command, what)
}

func (s *Service) publish(ctx context.Context, topic string, payload any, schema *ep.Schema, trace ep.Correlation) error {
	data, err := ep.Marshal(payload)
	if err == nil && schema != nil {
		err = schema.Validate(data)
	}
	if err != nil {
		return ep.Errorf(ep.BadRequest, ep.Unknown, "the payload of %s: %v", topic, err)
	}
	_, err = s.send(ctx, "EPE", s.subject("epe", topic), ep.Event{V: 1, Topic: topic, TS: time.Now().UnixMilli(), Data: data, Correlation: trace})
	return err
}

// Once marks the start of an effect that must not start twice. It returns nil in one run of the submission at most. If an
// earlier run has got there and died, the handler returns this error, and a goal ends as uncertain.
func (r *Request) Once(ctx context.Context) error {
	if r.run == nil || r.run.pooled() {
		return r.onlyFor("a journal command without a pool")
	}
	answer, err := r.service.settle(ctx, r.run.step(ep.StepLaunch))
	switch c := answer.Claim; {
	case err != nil:
		return ep.Errorf(ep.CodeOf(err), ep.Unknown, "%v", err)
	case !r.run.has(answer):
		r.run.parked.Store(true)
		return ErrEnded
	case c.Launched == c.Run:
		return nil
	case c.Launched == "":
		r.run.cancelled.Store(true)
		return ep.Refuse(ep.Cancelled, "%v", ErrCancelled)
	}
	r.run.uncertain.Store(true)
	return ep.Errorf(ep.Internal, ep.Unknown, "an earlier run has started the effect, and has not reported its end")
}

// ClaimName takes a name of the endpoint for this submission, beyond its end. If another has it, that is already-exists.
func (r *Request) ClaimName(ctx context.Context, name string) error {
	if r.run == nil {
		return r.onlyFor("a journal command")
	}
	_, err := r.service.settle(ctx, ep.Settle{Step: ep.StepName, Caller: r.Caller, ID: r.ID, Name: name})
	return err
}

// ReleaseName frees a name, if the submission of that caller and id has it.
func (s *Service) ReleaseName(ctx context.Context, name string, caller ep.Caller, id string) error {
	_, err := s.settle(ctx, ep.Settle{Step: ep.StepUnname, Caller: caller, ID: id, Name: name})
	return err
}

// serve returns what answers an ephemeral command. The reserved commands of actions and pools take no handler of the author's.
func (j *journal) serve(command string) rail.Handler {
	own := map[string]rail.Handler{ep.CancelGoal: j.cancel, ep.Resume: j.resume, ep.LeaseWork: j.lease, ep.CommitWork: j.commit}[command]
	if command == ep.Describe {
		return j.answer
	} else if own == nil {
		return func(ctx context.Context, in *rail.Request) (any, error) {
			j.activity.begin()
			defer j.activity.end()
			return j.answer(ctx, in)
		}
	}
	return func(ctx context.Context, in *rail.Request) (any, error) {
		result, err := own(ctx, in)
		if failure, ok := err.(*Error); ok {
			failure.Received = false // the outcome of the step is that of the command
		}
		return result, err
	}
}

func closedArgs(in *rail.Request, args any) error {
	if err := ep.UnmarshalClosed(in.Args, args); err != nil {
		return ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	return nil
}

// cancel looks for the goal among those of the caller that the broker has authenticated, so no other can cancel it.
func (j *journal) cancel(ctx context.Context, in *rail.Request) (any, error) {
	step := ep.Settle{Step: ep.StepCancel, Caller: in.Address.Caller, ID: in.ID}
	if err := closedArgs(in, &step.Cancel); err != nil {
		return nil, err
	}
	switch answer, err := j.settle(ctx, step); {
	case err != nil:
		return nil, err
	case answer.Result == nil:
		return ep.GoalStatus{State: ep.GoalCancelling}, nil
	case answer.Claim != nil && answer.Claim.CancelID == in.ID && answer.Result.State == ep.GoalCancelled:
		return ep.GoalStatus{State: ep.GoalCancelled}, nil
	default:
		return nil, withOutcome(ep.Refuse(ep.FailedPrecondition, "goal %s is %s", step.Cancel.GoalID, answer.Result.State), answer.Result)
	}
}

func (j *journal) resume(ctx context.Context, in *rail.Request) (any, error) {
	step := ep.Settle{Step: ep.StepResume, Caller: in.Address.Caller, ID: in.ID}
	if err := closedArgs(in, &step.Resume); err != nil {
		return nil, err
	}
	answer, err := j.settle(ctx, step)
	return answer.Checkpoint, err
}
