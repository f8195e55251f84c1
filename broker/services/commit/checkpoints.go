package commit

import (
	"cmp"
	"context"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// checkpoint creates a checkpoint, or returns the existing one. Its token is derived from the acceptance and the name, so a later run finds
// it.
func (e *endpoint) checkpoint(ctx context.Context, r *request) (none ep.Settled, err error) {
	d, holder := r.d, cmp.Or(r.Holder, r.d.Caller)
	if !isAction(d) {
		return none, ep.Refuse(ep.FailedPrecondition, "only an action waits at a checkpoint")
	} else if !ep.ValidID(r.Name) || !holder.Valid() || r.ForMs == 0 || r.ForMs > uint64(ep.MaxWait.Milliseconds()) {
		return none, ep.Refuse(ep.BadRequest, "a checkpoint needs a name of 1 to 64 characters from A-Z a-z 0-9 _ -, a holder, and a deadline within a year")
	}
	token := ep.CheckpointToken(d.Fingerprint, d.SourceSeq, r.Name)
	spec, _ := ep.Marshal(ep.CheckpointSpec{V: 1, Caller: d.Caller, ID: d.ID, GoalID: d.Request.GoalID, Holder: holder}) // cannot fail: all fields are valid tokens
	stored, err := e.records.Create(ctx, ep.CheckpointKey(e.name, token, "spec"), spec)
	if err != nil {
		return none, err
	}
	return e.editCheckpoint(ctx, token, func(s *ep.CheckpointStatus) error {
		if s.State == "" {
			*s = ep.CheckpointStatus{State: ep.CheckpointWaiting, ObservedSpecRevision: stored.Seq,
				Timer: ep.Timer{ID: token, Generation: 1, Deadline: e.now() + int64(r.ForMs)}}
		}
		return nil
	})
}

// editCheckpoint changes a checkpoint's status. If it is then settled, the create-only fact is copied from the status, so the two cannot
// disagree.
func (e *endpoint) editCheckpoint(ctx context.Context, token string, change func(*ep.CheckpointStatus) error) (none ep.Settled, err error) {
	if !ep.ValidID(token) {
		return none, ep.Refuse(ep.BadRequest, "the checkpoint's token is malformed")
	}
	key := ep.CheckpointKey(e.name, token, "status")
	s, err := edit(ctx, e.records, key, func(s *ep.CheckpointStatus) error {
		if err := change(s); err != nil || s.State != "" {
			return err
		}
		return ep.Refuse(ep.NotFound, "%s has no checkpoint %s", e.name, token)
	})
	if err != nil {
		return none, err
	} else if err := s.Check(); err != nil {
		return none, damaged(key, err)
	} else if s.State == ep.CheckpointWaiting {
		return ep.Settled{Checkpoint: s}, nil
	}
	fact := ep.CheckpointFact{V: 1, Token: token, State: s.State, Generation: s.Timer.Generation, AnswerID: s.SettledAnswerID, TS: s.SettledAt}
	stored, err := create(ctx, e.facts, e.Space.Subject("epf", ep.Token(e.name), "cp", token), fact)
	if err == nil && *stored != fact {
		err = damaged(key, "it differs from its fact")
	}
	return ep.Settled{Checkpoint: s}, err
}

func (e *endpoint) extend(ctx context.Context, r *request) (ep.Settled, error) {
	return e.editCheckpoint(ctx, r.Timer.ID, func(s *ep.CheckpointStatus) error {
		if refusal := s.Extend(r.Timer, e.Now()); refusal != nil {
			return refusal
		}
		return nil
	})
}

// fire handles a timer that has fired. It expires the checkpoint only if this is the checkpoint's current timer and it is due.
func (e *endpoint) fire(ctx context.Context, r *request) (ep.Settled, error) {
	answer, err := e.editCheckpoint(ctx, r.Timer.ID, func(s *ep.CheckpointStatus) error {
		if s.Timer == r.Timer {
			e.expire(s)
		}
		return nil
	})
	if err == nil && answer.Checkpoint.State != ep.CheckpointWaiting {
		e.changes.add(r.Timer.ID)
	}
	return answer, err
}

func (e *endpoint) expire(s *ep.CheckpointStatus) {
	if now := e.now(); s.State == ep.CheckpointWaiting && now >= s.Timer.Deadline {
		s.State, s.SettledAt = ep.CheckpointExpired, now
	}
}

// resume resumes a checkpoint for its holder. Once the checkpoint has an outcome, only a repeat of the same call succeeds.
func (e *endpoint) resume(ctx context.Context, r *request) (none ep.Settled, err error) {
	token, answerID := r.Resume.Token, r.Resume.AnswerID
	if !ep.ValidID(token) || !ep.ValidID(r.ID) || answerID != "" && !ep.ValidID(answerID) {
		return none, ep.Refuse(ep.BadRequest, "token, id and answerId must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	over, err := e.checkHolder(ctx, r)
	if err != nil {
		return none, err
	}
	answer, err := e.editCheckpoint(ctx, token, func(s *ep.CheckpointStatus) error {
		if e.expire(s); s.State == ep.CheckpointWaiting && !over {
			s.State, s.ResumeID, s.SettledAnswerID, s.SettledAt = ep.CheckpointResumed, r.ID, answerID, e.now()
		}
		return nil
	})
	if err != nil {
		return none, err
	}
	e.changes.add(token)
	switch s := answer.Checkpoint; {
	case s.State == ep.CheckpointExpired:
		return none, ep.Refuse(ep.Expired, "checkpoint %s has expired", token)
	case s.State == ep.CheckpointWaiting:
		return none, ep.Refuse(ep.FailedPrecondition, "the goal of checkpoint %s has ended, or its target is retired", token)
	case s.ResumeID != r.ID || s.SettledAnswerID != answerID:
		return none, ep.Refuse(ep.Conflict, "checkpoint %s was already resumed", token)
	}
	return answer, nil
}

// checkHolder refuses any caller but the checkpoint's holder, and a resume whose signature is wrong, or required and missing. over is true
// if the goal has ended or its target is retiring.
func (e *endpoint) checkHolder(ctx context.Context, r *request) (over bool, err error) {
	token := r.Resume.Token
	spec, err := get[ep.CheckpointSpec](ctx, e.records, ep.CheckpointKey(e.name, token, "spec"))
	if err != nil {
		return false, err
	} else if spec == nil {
		return false, ep.Refuse(ep.NotFound, "%s has no checkpoint %s", e.name, token)
	} else if spec.Holder != r.Caller {
		return false, ep.Refuse(ep.PermissionDenied, "checkpoint %s has another holder", token)
	}
	if r.Data != nil {
		status, err := get[ep.CheckpointStatus](ctx, e.records, ep.CheckpointKey(e.name, token, "status"))
		if err == nil && (status == nil || status.ResumeID != r.ID) { // a repeated call gets its first answer, even if it has expired since
			err = e.Registry.Trust(ctx, e.Now()).Resume(r.Data, e.name, r.Resume, *spec)
		}
		if err != nil {
			return false, err
		}
	}
	d, err := e.acceptance(ctx, spec.Caller, spec.ID)
	if err != nil {
		return false, err
	}
	if c := e.contract.Commands[d.Request.Op.Command]; c != nil && c.SignedResume && !byApprover(r.Data) {
		return false, ep.Refuse(ep.PermissionDenied, "%s of %s takes only a signed resume", c.Name, e.name)
	}
	if end, err := e.ended(ctx, d); err != nil || end.Done() {
		return true, err
	}
	return e.retiring(ctx, d)
}

// byApprover reports whether there is a signed resume, and the plane has not signed it.
func byApprover(resume []byte) bool {
	var seal ep.Seal
	if resume == nil || ep.Unmarshal(resume, &seal) != nil {
		return false
	}
	key, cut := strings.CutPrefix(seal.Signer.KeyID, ep.PlaneKeyPrefix)
	return !cut || !nkeys.IsValidPublicUserKey(key)
}
