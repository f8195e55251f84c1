package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"runtime"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// GoalID sets the id of the goal that an action starts. By default it is the request's id.
func GoalID(id string) CallOption { return func(c *rail.Call) { c.GoalID = id } }

// Submit submits a journal command, and returns once it is accepted. A rejection is an [*Error] with the outcome not-executed. After the
// outcome unknown, submit again with the same [ID] and arguments to get the first decision.
func (e *Endpoint) Submit(ctx context.Context, command string, args any, opts ...CallOption) (*Submission, error) {
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	s, err := e.submit(ctx, command, args, opts)
	return s, ep.AsReceived(err)
}

func (e *Endpoint) submit(ctx context.Context, command string, args any, opts []CallOption) (*Submission, error) {
	call, c, err := e.prepare(command, args, opts)
	if err != nil {
		return nil, err
	} else if c.Class != wire.ClassJournal {
		return nil, declined(ep.ClassMismatch, "%s is ephemeral: call it instead of submitting it", command)
	}
	mayRepeat := call.ID+call.GoalID != "" && !call.First
	if call.Rail, call.ID = ep.Journal, cmp.Or(call.ID, call.GoalID, rand.Text()); c.Action {
		call.GoalID = cmp.Or(call.GoalID, call.ID)
	}
	call.Correlation = cmp.Or(call.Correlation, rail.CorrelationOf(ctx))
	deadline, _ := ctx.Deadline()
	a, _, body, err := e.conn.caller.Prepare(call, max(time.Until(deadline), 1))
	if err != nil {
		return nil, err
	}
	fingerprint, err := admissible(a, c, call.GoalID, body)
	if err != nil {
		return nil, err
	}
	unsent := func(err error) error {
		if failure, ok := errors.AsType[*Error](err); ok && mayRepeat {
			failure.Outcome = ep.Unknown // an earlier submission with that id may be stored, or have run
		}
		return err
	}
	if refusal := e.conn.awaitAllowance(ctx, a.Subject(), a.Subject(), len(body)); refusal != nil {
		return e.decidedBefore(ctx, call.ID, fingerprint, unsent(refusal))
	}
	s := e.follow(call.ID, call.GoalID) // subscribe before the goal can start
	if err = unsent(e.conn.appendSubmission(ctx, a, body)); err == nil {
		err = s.awaitDecision(ctx, fingerprint)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// decidedBefore returns the decision about an earlier submission with the same id, and otherwise refusal. "Not executed" would be wrong for a
// repeated one.
func (e *Endpoint) decidedBefore(ctx context.Context, id, fingerprint string, refusal error) (*Submission, error) {
	s, err := e.pickUp(ctx, id, fingerprint)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == ep.NotFound && failure.Outcome == ep.Unknown {
		return nil, refusal
	}
	return s, err
}

// admissible returns the submission's fingerprint. It refuses a submission that the services would quarantine as invalid, because the
// caller could not read that decision.
func admissible(a ep.Address, c *ep.Command, goalID string, body []byte) (string, error) {
	switch size, err := ep.Measure(body); {
	case err != nil:
		return "", declined(ep.BadRequest, "args are not I-JSON: %v", err)
	case !size.Within(c.Ceiling):
		return "", declined(ep.ResourceExhausted, "the submission has %s, but %s allows at most %s", size, c.Name, c.Ceiling)
	case goalID != "" && !ep.ValidID(goalID):
		return "", declined(ep.BadRequest, "a goalId must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	return ep.Fingerprint(a, body)
}

// appendSubmission stores the submission without a message id (§13.4). If the ack is lost it sends it again; both copies share one decision.
func (c *Conn) appendSubmission(ctx context.Context, a ep.Address, body []byte) error {
	if ctx.Err() != nil {
		return declined(ep.Cancelled, "%v", ctx.Err())
	}
	err := c.unlessRefused(ctx, a.Subject(), "submit "+a.Command, func(ctx context.Context) error {
		_, err := store.Stream(c.nc, c.space.Stream("EPJ")).Append(ctx, a.Subject(), body, nil)
		return err
	})
	if _, refused := errors.AsType[*Error](err); err == nil || refused {
		return err
	}
	return ep.Errorf(ep.Unavailable, ep.Unknown, "the submission is not confirmed: %v", err)
}

// Submission is accepted work: a goal if the command is an action. It is safe for concurrent use.
type Submission struct {
	ID       string
	GoalID   string       // "" unless the command is an action
	Decision *ep.Decision // the decision that accepted the work

	endpoint *Endpoint
	progress *feed // nil unless the command is an action
}

func (e *Endpoint) follow(id, goalID string) *Submission {
	s := &Submission{ID: id, GoalID: goalID, endpoint: e}
	if goalID != "" {
		s.progress = e.subscribe(ep.Join("goal", e.conn.self.Tokens(), goalID, "progress"))
		runtime.AddCleanup(s, func(f *feed) { f.close() }, s.progress)
	}
	return s
}

// Close stops listening for progress. The work goes on. [Submission.Result] does the same when the work has ended.
func (s *Submission) Close() {
	if s.progress != nil {
		s.progress.close()
	}
}

// own identifies the caller's own work with the given id.
func (e *Endpoint) own(id string) ep.Work {
	return ep.Work{Space: e.conn.space, Endpoint: e.Name, Caller: e.conn.self, ID: id}
}

// factName converts the subject of a fact into the name that the command read expects.
func (c *Conn) factName(subject string) string {
	return strings.TrimPrefix(subject, c.space.Subject("epf", ""))
}

func (s *Submission) awaitDecision(ctx context.Context, fingerprint string) error {
	e := s.endpoint
	page, err := e.conn.awaitPage(ctx, ep.Query{Of: ep.OfDecisions, Name: e.conn.factName(e.own(s.ID).Fact("dec"))})
	if err != nil {
		return ep.Errorf(waitCode(ctx, err), ep.Unknown, "submission %s is stored, but has no decision yet: %v", s.ID, err)
	}
	s.Decision, err = e.accepted(s.ID, page.Items[0].Data, fingerprint)
	return err
}

// waitCode is the code for a wait that has failed.
func waitCode(ctx context.Context, err error) ep.Code {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ep.Cancelled
	}
	return ep.CodeOf(err)
}

// accepted parses a decision, and fails unless it accepts the submission with this fingerprint. "" matches any fingerprint.
func (e *Endpoint) accepted(id string, data []byte, fingerprint string) (*ep.Decision, error) {
	d, err := ep.ParseDecision(e.conn.space, e.Name, e.own(id).Fact("dec"), data)
	switch {
	case err != nil:
		return nil, ep.Errorf(ep.Internal, ep.Unknown, "%v", err)
	case fingerprint != "" && d.Fingerprint != fingerprint:
		return nil, declined(ep.Conflict, "the id %s has been used for another request", id)
	case d.Decision == ep.Rejected:
		return nil, declined(d.Error.Code, "%s", d.Error.Detail)
	}
	return d, nil
}

// Submitted picks up the caller's own submission by its id, for example after a restart. It does not wait for a decision.
func (e *Endpoint) Submitted(ctx context.Context, id string) (*Submission, error) {
	return e.pickUp(ctx, id, "")
}

// Goal is like [Endpoint.Submitted], but finds the submission by the id of its goal.
func (e *Endpoint) Goal(ctx context.Context, goalID string) (*Submission, error) {
	var bind ep.GoalBind
	if data, err := e.ownFact(ctx, goalID, "goal", "bind"); err != nil {
		return nil, err
	} else if err := ep.Unmarshal(data, &bind); err != nil {
		return nil, ep.Errorf(ep.Internal, ep.Unknown, "goal %s: %v", goalID, err)
	}
	return e.pickUp(ctx, bind.ID, bind.Fingerprint)
}

func (e *Endpoint) pickUp(ctx context.Context, id, fingerprint string) (*Submission, error) {
	data, err := e.ownFact(ctx, id, "dec")
	if err != nil {
		return nil, err
	}
	d, err := e.accepted(id, data, fingerprint)
	if err != nil {
		return nil, err
	}
	s := e.follow(id, d.Request.GoalID)
	s.Decision = d
	return s, nil
}

// ownFact reads a fact about the caller's work. Its errors say nothing about whether that work has run.
func (e *Endpoint) ownFact(ctx context.Context, id, family string, more ...string) ([]byte, error) {
	if !ep.ValidID(id) {
		return nil, declined(ep.BadRequest, "an id must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	page, err := e.conn.Read(ctx, ep.Query{Of: ep.OfResults, Name: e.conn.factName(e.own(id).Fact(family, more...))})
	if err != nil {
		return nil, ep.Errorf(ep.CodeOf(err), ep.Unknown, "%s cannot be read: %v", id, err)
	} else if len(page.Items) == 0 {
		return nil, ep.Errorf(ep.NotFound, ep.Unknown, "%s has not decided about %s", e.Name, id)
	}
	return page.Items[0].Data, nil
}
