package cotal

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	guardWait       = 5 * time.Second
	guardCheckpoint = "_guard"
	obligationLife  = 5 * time.Minute
	maxObligations  = 16
)

// Obey applies one restriction that a guard has set (an attenuation) before the handler runs. It may refuse the request, or narrow r.Args.
type Obey func(ctx context.Context, r *Request, value json.RawMessage) error

// Obey sets the function that applies attenuations of a kind. A request with an attenuation of any other kind is refused. Call it before
// [Service.Run].
func (s *Service) Obey(kind string, apply Obey) {
	if s.gate.obeyed == nil {
		s.gate.obeyed = map[string]Obey{}
	}
	s.gate.obeyed[kind] = apply
}

// guard returns nil only if the command's guard allows the request (§13.6). If the guard holds it, guard waits for a resume and asks again.
func (s *Service) guard(ctx context.Context, r *Request) error {
	q := ep.GuardQuestion{Request: ep.GuardedRequest{Endpoint: s.Endpoint, Command: r.Command.Name, Caller: r.Caller, RequestID: r.ID,
		GoalID: r.GoalID, Target: r.Target, Args: r.Args}}
	if r.GoalID != "" {
		q.Checkpoint = ep.CheckpointToken(r.Key, r.SourceSeq, guardCheckpoint)
	}
	for {
		answer, err := s.askGuard(ctx, r, q)
		switch {
		case err != nil:
			return err
		case answer.Decision == ep.Allow:
			return s.obey(ctx, r)
		case answer.Decision != ep.Hold || q.Checkpoint == "" || q.Resumed || !answer.Holder.Valid():
			return ep.Refuse(ep.PermissionDenied, "guard %s has answered %.16q: %s", r.Command.Guard, answer.Decision, cmp.Or(answer.Reason, "no reason"))
		}
		within := time.Duration(min(answer.HoldMs, milliseconds(ep.MaxWait))) * time.Millisecond
		held, err := r.CheckpointFor(ctx, answer.Holder, guardCheckpoint, within)
		if err != nil {
			return err
		} else if q.AnswerID, err = held.Wait(ctx); err != nil {
			return err
		}
		q.Resumed = true
	}
}

// askGuard calls the guard, verifies the obligations in its answer, and adds them to the request.
func (s *Service) askGuard(ctx context.Context, r *Request, q ep.GuardQuestion) (answer ep.GuardAnswer, err error) {
	name, wait := r.Command.Guard, guardWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2) // leave time to send the denial to the caller
	}
	asking, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var data json.RawMessage
	guard, err := s.conn.Endpoint(asking, name)
	if err == nil {
		err = guard.Call(asking, ep.GuardCommand, q, &data)
	}
	if err == nil {
		err = ep.UnmarshalClosed(data, &answer) // an unknown field could be a restriction
	}
	if ctx.Err() != nil {
		return answer, context.Cause(ctx)
	} else if err != nil {
		return answer, ep.Refuse(ep.PermissionDenied, "guard %s has not allowed it: %v", name, err)
	} else if len(answer.Obligations) > maxObligations {
		return answer, ep.Refuse(ep.PermissionDenied, "guard %s has set %d obligations; the limit is %d", name, len(answer.Obligations), maxObligations)
	}
	trust := s.conn.trust(ctx)
	for _, signed := range answer.Obligations {
		more, err := trust.Obligation(signed, name, q.Request)
		if transient(err) {
			return answer, err
		} else if err != nil {
			return answer, ep.Refuse(ep.PermissionDenied, "guard %s: %v", name, err)
		}
		r.Obligations = append(r.Obligations, more...)
	}
	return answer, nil
}

func (s *Service) obey(ctx context.Context, r *Request) error {
	for _, a := range r.Obligations {
		apply := s.gate.obeyed[a.Kind]
		if apply == nil || r.leased { // a pool worker gets the item unchanged, so no obligation can be applied
			return ep.Refuse(ep.PermissionDenied, "guard %s has set the obligation %.64q, which this instance cannot apply", r.Command.Guard, a.Kind)
		} else if err := apply(ctx, r, a.Value); err != nil {
			return ep.Refuse(ep.PermissionDenied, "obligation %.64q of guard %s: %v", a.Kind, r.Command.Guard, err)
		}
	}
	return nil
}

// Verdict is what a guard decides. The zero value denies.
type Verdict struct {
	Decision string // ep.Allow, ep.Deny or ep.Hold
	Reason   string // shown to the caller

	Holder ep.Caller     // the caller that may resume a hold; empty means this instance
	For    time.Duration // how long a hold lasts

	Obligations []ep.Attenuation // limits that the guarded endpoint must apply
}

// Guard makes the service a guard. Its definition must include [ep.GuardDefinition]. If decide returns an error, the request is denied.
// Call it before [Service.Run].
func (s *Service) Guard(decide func(ctx context.Context, q ep.GuardQuestion) (Verdict, error)) {
	s.Handle(ep.GuardCommand, func(ctx context.Context, r *Request) (any, error) {
		var q ep.GuardQuestion
		if err := r.Decode(&q); err != nil {
			return nil, err
		}
		v, err := decide(ctx, q)
		if err != nil {
			return nil, err
		}
		answer := ep.GuardAnswer{Decision: cmp.Or(v.Decision, ep.Deny), Reason: v.Reason}
		if v.Decision == ep.Hold {
			if answer.Holder, answer.HoldMs = cmp.Or(v.Holder, s.conn.self), milliseconds(v.For); answer.HoldMs == 0 {
				return nil, ep.Refuse(ep.Internal, "a verdict of hold needs a duration in For")
			}
		}
		if len(v.Obligations) > 0 {
			signed, err := s.signObligation(q.Request, v.Obligations)
			answer.Obligations = append(answer.Obligations, signed)
			return answer, err
		}
		return answer, nil
	})
}

func (s *Service) signObligation(r ep.GuardedRequest, attenuations []ep.Attenuation) (json.RawMessage, error) {
	signer, err := s.signer()
	if err != nil {
		return nil, err
	}
	digest, err := ep.DigestOf(r)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	return signer.Sign(ep.GuardObligation{Seal: signer.Seal(), RequestID: r.RequestID, GoalID: r.GoalID, RequestDigest: digest,
		Attenuations: attenuations, IssuedAt: now.UnixMilli(), Expires: now.Add(obligationLife).UnixMilli()})
}
