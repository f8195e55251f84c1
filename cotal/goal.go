package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// terminal returns the query for the submission's terminal fact, the stored message that says how the work ended.
func (s *Submission) terminal() ep.Query {
	e := s.endpoint
	subject := e.own(s.ID).Fact("eff")
	if pool := s.Decision.Pool(); pool != "" {
		subject = e.own(s.ID).Fact("wrk." + pool)
	} else if s.GoalID != "" {
		subject = e.own(s.GoalID).Fact("goal", "result")
	}
	return ep.Query{Of: ep.OfResults, Name: e.conn.factName(subject)}
}

// Wait waits for the work to end and returns its result, which has the same form for goals, pool work and plain journal commands. An
// error means that the wait failed, never that the work failed.
func (s *Submission) Wait(ctx context.Context) (ep.Result, error) {
	page, err := s.endpoint.conn.awaitPage(ctx, s.terminal())
	if ep.CodeOf(err) == ep.DeadlineExceeded { // the last read was still waiting, so do not blame the services
		return ep.Result{}, ep.Errorf(waitCode(ctx, err), ep.Unknown, "%s was accepted, but had no result within the timeout", s.ID)
	} else if err != nil {
		return ep.Result{}, ep.Errorf(waitCode(ctx, err), ep.Unknown, "%s was accepted, but has no result yet: %v", s.ID, err)
	}
	s.Close()
	return s.readEnd(ctx, page.Items[0].Data)
}

// readEnd calls parseEnd. For a plain journal command it also reads the handler's outcome, which the terminal fact does not contain.
func (s *Submission) readEnd(ctx context.Context, data []byte) (ep.Result, error) {
	end, err := s.parseEnd(data)
	if err != nil || end.State != ep.GoalSucceeded || s.GoalID != "" || s.Decision.Pool() != "" {
		return end, err
	}
	var claim ep.Claim
	c, key := s.endpoint.conn, s.endpoint.own(s.ID).Key("goaleff", strconv.FormatUint(s.Decision.SourceSeq, 10))
	if err := c.retry(ctx, 0, func(ctx context.Context) error { _, err := c.readOne(ctx, ep.OfRecord, key, &claim); return err }); err != nil {
		return ep.Result{}, ep.Errorf(waitCode(ctx, err), ep.Unknown, "%s has ended, but its outcome cannot be read: %v", s.ID, err)
	} else if code := claim.Ended.Code; code != "" {
		end.State, end.Error = ep.GoalFailed, ep.Errorf(code, ep.Unknown, "%s has failed", s.Decision.Request.Op.Command)
	}
	return end, nil
}

// Result waits for the end of the work, and reads its result into out, which may be nil. If the work has not succeeded, the
// [*Error] has the detail [ep.CachedOutcome].
func (s *Submission) Result(ctx context.Context, out any) error {
	end, err := s.Wait(ctx)
	switch {
	case err != nil:
		return err
	case end.State != ep.GoalSucceeded:
		code := map[ep.State]ep.Code{ep.GoalCancelled: ep.Cancelled, ep.GoalExpired: ep.Expired}[end.State]
		failure := *cmp.Or(end.Error, ep.Errorf(cmp.Or(code, ep.Internal), ep.Unknown, "%s is %s", s.ID, end.State))
		return ep.AsReceived(withOutcome(&failure, end))
	case out == nil || end.Data == nil:
		return nil
	}
	if err := ep.Unmarshal(end.Data, out); err != nil {
		return ep.Errorf(ep.Internal, ep.Executed, "the result of %s: %v", s.ID, err)
	}
	return nil
}

// withOutcome attaches a terminal fact to an error.
func withOutcome(failure *Error, fact any) *Error {
	data, _ := ep.Marshal(fact) // cannot fail: fact was decoded from JSON
	failure.Details = append([]ep.Detail{{Kind: ep.CachedOutcome, Data: data}}, failure.Details...)
	return failure
}

// parseEnd parses the terminal fact strictly, and checks that it matches the decision that accepted the submission.
func (s *Submission) parseEnd(data []byte) (end ep.Result, err error) {
	sourceSeq := s.Decision.SourceSeq // a goal's result names none
	switch {
	case s.Decision.Pool() != "":
		end, sourceSeq, err = poolEnd(data)
	case s.GoalID == "":
		end, sourceSeq, err = effectEnd(data)
	default:
		if err = ep.UnmarshalClosed(data, &end); err == nil && end.Data != nil {
			if digest, _ := ep.DigestOf(end.Data); digest != end.OutcomeDigest {
				err = errors.New("its data do not match its digest")
			}
		}
	}
	if err == nil && (end.V != 1 || end.Fingerprint != s.Decision.Fingerprint || sourceSeq != s.Decision.SourceSeq || !end.State.Terminal()) {
		err = errors.New("it does not match the acceptance")
	}
	if err != nil {
		return ep.Result{}, ep.Errorf(ep.Internal, ep.Unknown, "the result of %s is damaged: %v", s.ID, err)
	}
	return end, nil
}

func poolEnd(data []byte) (_ ep.Result, sourceSeq uint64, err error) {
	var f ep.Settlement
	err = ep.UnmarshalClosed(data, &f)
	state := map[string]ep.State{ep.WorkCommitted: ep.GoalSucceeded, ep.WorkExpired: ep.GoalExpired, ep.WorkRetired: ep.GoalCancelled}[f.Disposition]
	if state == ep.GoalSucceeded && f.Error != nil {
		state = ep.GoalFailed
	}
	return ep.Result{V: f.V, Fingerprint: f.Fingerprint, State: state, Data: f.Data, Error: f.Error, TS: f.TS}, f.SourceSeq, err
}

func effectEnd(data []byte) (end ep.Result, sourceSeq uint64, err error) {
	var f ep.Effect
	err = ep.UnmarshalClosed(data, &f)
	end = ep.Result{V: f.V, Fingerprint: f.Fingerprint, TS: f.TS}
	if f.Outcome == "ran" && f.Cancelled == nil {
		end.State = ep.GoalSucceeded
	} else if f.Outcome == "cancelled" && f.Cancelled != nil {
		end.State = ep.GoalCancelled
	}
	return end, f.SourceSeq, err
}

// Status returns what the work is doing now. Only a goal has intermediate states.
func (s *Submission) Status(ctx context.Context) (ep.GoalStatus, error) {
	c, status := s.endpoint.conn, ep.GoalStatus{State: ep.GoalAccepted}
	page, err := c.Read(ctx, s.terminal())
	if err == nil && len(page.Items) > 0 {
		end, err := s.readEnd(ctx, page.Items[0].Data)
		return ep.GoalStatus{State: end.State}, err
	} else if err == nil && s.GoalID != "" {
		_, err = c.readOne(ctx, ep.OfRecord, s.endpoint.own(s.GoalID).Key("goal", "status"), &status)
	}
	return status, err
}

// Progress yields the progress that the goal reports after the Submission was created, and ends with the goal. Only one loop may run at a
// time.
func (s *Submission) Progress(ctx context.Context) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		if s.progress == nil {
			yield(Event{}, declined(ep.FailedPrecondition, "only an action reports progress"))
			return
		}
		waiting, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		go func() { // the result ends the feed
			if _, err := s.Wait(waiting); err != nil {
				stop(err)
			}
		}()
		s.progress.events(waiting, yield)
	}
}

// Cancel asks to cancel the goal, in the mode [ep.Graceful] or [ep.Terminate]. After a graceful cancel the goal may still succeed.
// If the goal has already ended, the error is failed-precondition, with the detail [ep.CachedOutcome].
func (s *Submission) Cancel(ctx context.Context, mode string) error {
	if s.GoalID == "" {
		return declined(ep.FailedPrecondition, "only an action can be cancelled")
	}
	return s.endpoint.Call(ctx, ep.CancelGoal, ep.CancelArgs{GoalID: s.GoalID, Mode: mode}, nil)
}

// Waiting returns the token of the checkpoint that the goal waits at, as soon as there is one.
func (s *Submission) Waiting(ctx context.Context) (token string, err error) {
	if s.GoalID == "" {
		return "", declined(ep.FailedPrecondition, "only an action waits at a checkpoint")
	}
	e := s.endpoint
	for record, err := range e.conn.WatchRecord(ctx, e.own(s.GoalID).Key("goal")) {
		var goal ep.GoalStatus
		var checkpoint ep.CheckpointStatus
		if err == nil {
			err = ep.Unmarshal(record.Status, &goal)
		}
		if err == nil && goal.Checkpoint != nil { // the goal's status may lag behind a resume
			_, err = e.conn.readOne(ctx, ep.OfRecord, ep.CheckpointKey(e.Name, goal.Checkpoint.ID, "status"), &checkpoint)
		}
		if err != nil || checkpoint.State == ep.CheckpointWaiting {
			return checkpoint.Timer.ID, err
		} else if goal.State.Terminal() {
			break
		}
	}
	return "", declined(ep.FailedPrecondition, "goal %s has ended", s.GoalID)
}

// Resume is [Endpoint.Resume].
func (s *Submission) Resume(ctx context.Context, token, answerID string) error {
	return s.endpoint.Resume(ctx, token, answerID)
}

// Resume continues the goal that waits at a checkpoint. Only the checkpoint's holder may call it, and only once: a second call fails with
// conflict unless it repeats the first call's [ID]. answerID refers to an answer stored elsewhere, and may be "".
//
// Without the option of [Issuer.SignResume], the plane signs the resume (§13.10). If the plane does not, the resume is sent unsigned.
func (e *Endpoint) Resume(ctx context.Context, token, answerID string, opts ...CallOption) error {
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	var given rail.Call
	for _, opt := range opts {
		opt(&given)
	}
	if slot, err := ep.ParseSlot(given.Auth); err == nil && slot.Resume == nil {
		brief, cancel := context.WithTimeout(ctx, 2*patienceOf(ctx))
		defer cancel()
		var signed json.RawMessage
		in := map[string]string{"endpoint": e.Name, "token": token, "answerId": answerID}
		if e.conn.root().askPlane(brief, "/v1/resume/sign", in, &signed) == nil {
			opts = append(slices.Clip(opts), inSlot(func(s *ep.Slot) { s.Resume = signed }))
		}
	}
	return e.Call(ctx, ep.Resume, ep.ResumeArgs{Token: token, AnswerID: answerID}, nil, opts...)
}

// SignResume signs a resume (§13.10), and returns the option with which its holder presents it to [Endpoint.Resume]. It fills in the seal,
// the times and the nonce. The key's anchor needs the role resume for the endpoint.
func (i Issuer) SignResume(r ep.SignedResume, lifetime time.Duration) (CallOption, error) {
	if i.Key == nil {
		return nil, declined(ep.BadRequest, "the issuer has no key")
	}
	signer, now := ep.Signer{Space: ep.Space(i.Space), KeyID: i.KeyID, Key: i.Key}, time.Now()
	r.Seal, r.IssuedAt, r.Expires, r.Nonce = signer.Seal(), now.UnixMilli(), now.Add(lifetime).UnixMilli(), rand.Text()
	signed, err := signer.Sign(r)
	return inSlot(func(s *ep.Slot) { s.Resume = signed }), err
}
