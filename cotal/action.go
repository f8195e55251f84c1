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
		return ep.Errorf(ep.NotFound, ep.Unknown, "%s declares %d events named %.80q; the name must match exactly one", s.Endpoint, len(topics), event)
	}
	return s.publish(ctx, "ev."+topics[0], payload, s.Contract.Events[topics[0]].Payload, rail.CorrelationOf(ctx))
}

// Progress reports the goal's progress to its caller.
func (r *Request) Progress(ctx context.Context, payload any) error {
	if r.run == nil || r.GoalID == "" {
		return r.onlyFor("an action")
	}
	return r.service.publish(ctx, ep.Join("goal", r.Caller.Tokens(), r.GoalID, "progress"), payload, nil, r.Correlation)
}

// onlyFor returns the error for a [Request] method that does not apply to this kind of command. The error's outcome is unknown, because
// the handler may already have had effects.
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

// Once marks the start of an effect that must not start twice. It returns nil in at most one run of the submission. If an earlier run
// called Once and then died, Once returns an error. The handler should return that error; a goal then ends as uncertain.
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
	return ep.Errorf(ep.Internal, ep.Unknown, "an earlier run started the effect and did not report its outcome")
}

// ClaimName reserves a name for this submission, unique within the endpoint. The name stays reserved after the submission ends. If another
// submission has the name, the error has the code already-exists.
func (r *Request) ClaimName(ctx context.Context, name string) error {
	if r.run == nil {
		return r.onlyFor("a journal command")
	}
	_, err := r.service.settle(ctx, ep.Settle{Step: ep.StepName, Caller: r.Caller, ID: r.ID, Name: name})
	return err
}

// ReleaseName frees a name if the submission with the given caller and id has claimed it.
func (s *Service) ReleaseName(ctx context.Context, name string, caller ep.Caller, id string) error {
	_, err := s.settle(ctx, ep.Settle{Step: ep.StepUnname, Caller: caller, ID: id, Name: name})
	return err
}

// Migrate stores the inventory that a migration of the endpoint works on, and returns a generation for its names that no other migration
// gets (§13.7). While id is the latest migration, a repeated call returns the same one. The endpoint needs a journal command.
func (s *Service) Migrate(ctx context.Context, id string, inventory any) (generation uint64, err error) {
	data, err := ep.Marshal(inventory)
	if err != nil {
		return 0, declined(ep.BadRequest, "the inventory is not I-JSON: %v", err)
	} else if !s.Contract.Journaled() {
		return 0, declined(ep.FailedPrecondition, "%s has no journal command, and so no commit path", s.Endpoint)
	}
	answer, err := s.settle(ctx, ep.Settle{Step: ep.StepMigrate, ID: id, Data: data})
	if err != nil {
		return 0, err
	}
	return answer.Manifest.Generation, nil
}

func closedArgs(in *rail.Request, args any) error {
	if err := ep.UnmarshalClosed(in.Args, args); err != nil {
		return ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	return nil
}

// cancel looks the goal up under the authenticated caller, so a caller can cancel only its own goals.
func (j *journal) cancel(ctx context.Context, in *rail.Request) (any, error) {
	step := ep.Settle{Step: ep.StepCancel, Caller: in.Address.Caller, ID: in.ID}
	if err := closedArgs(in, &step.Cancel); err != nil {
		return nil, err
	}
	answer, err := j.settle(ctx, step)
	if err != nil {
		return nil, err
	}
	return answer.OfCancel(step)
}

func (j *journal) resume(ctx context.Context, in *rail.Request) (any, error) {
	step := ep.Settle{Step: ep.StepResume, Caller: in.Address.Caller, ID: in.ID}
	if err := closedArgs(in, &step.Resume); err != nil {
		return nil, err
	}
	slot, err := ep.ParseSlot(in.Auth)
	if err != nil {
		return nil, err
	}
	step.Data = slot.Resume
	answer, err := j.settle(ctx, step)
	return answer.Checkpoint, err
}
