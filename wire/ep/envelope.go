package ep

import (
	"encoding/json"
	"slices"

	"github.com/cotalctl/cotalctl/wire"
)

// Request is the envelope of a call, a cast or a submission (§13.3).
type Request struct {
	V             int             `json:"v"`
	ID            string          `json:"id"`
	Op            Op              `json:"op"`
	Class         string          `json:"class"`
	ReplyExpected *bool           `json:"replyExpected"`
	GoalID        string          `json:"goalId,omitzero"`
	Target        *Target         `json:"target,omitzero"`
	Bind          *Incarnation    `json:"bind,omitzero"`
	Args          json.RawMessage `json:"args,omitzero"`
	From          Sender          `json:"from"`
	DeadlineMs    uint64          `json:"deadlineMs,omitzero"`
	Correlation   Correlation     `json:"correlation,omitzero"`
	Auth          string          `json:"auth,omitzero"`
}

// Op names a command, and the digests of the schemas that the caller expects it to have.
type Op struct {
	Endpoint     string `json:"endpoint"`
	Command      string `json:"command"`
	InputDigest  string `json:"inputDigest,omitzero"`
	OutputDigest string `json:"outputDigest,omitzero"`
}

// Sender is the caller as the request's body names it. It is not authenticated; only the subject is.
type Sender struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Role string `json:"role,omitzero"`
}

// Correlation is W3C Trace Context.
type Correlation struct {
	Traceparent string `json:"traceparent,omitzero"`
	Tracestate  string `json:"tracestate,omitzero"`
	Baggage     string `json:"baggage,omitzero"`
}

// Reply is the envelope of an answer. Its subject names the responder.
type Reply struct {
	V       int             `json:"v"`
	ID      string          `json:"id"`
	OK      bool            `json:"ok"`
	Data    json.RawMessage `json:"data,omitzero"`
	Error   *Error          `json:"error,omitzero"`
	Receipt string          `json:"receipt,omitzero"`
}

// Event is the envelope of an event that an endpoint declares, or of a goal's progress.
type Event struct {
	V           int             `json:"v"`
	Topic       string          `json:"topic"`
	TS          int64           `json:"ts"`
	Data        json.RawMessage `json:"data"`
	Correlation Correlation     `json:"correlation,omitzero"`
}

// Check checks a request against its subject and its command, and returns the first refusal. self is the receiving incarnation, or zero
// for a submission. Check does not verify that the target is an active lifecycle.
func (r *Request) Check(a Address, c *Command, self Incarnation) *Error {
	if refusal := r.CheckSubject(a); refusal != nil {
		return refusal
	}
	if refusal := r.checkBind(a, self); refusal != nil {
		return refusal
	}
	switch {
	case r.Class != c.Class:
		return Refuse(ClassMismatch, "class must be %s, not %.32q", c.Class, r.Class)
	case c.Action != (r.GoalID != "") || c.Action && !ValidID(r.GoalID):
		return Refuse(BadRequest, "an action needs a goalId of 1 to 64 characters from A-Z a-z 0-9 _ -, and no other command takes one")
	case !c.Admits(a.Mode):
		return Refuse(TargetMismatch, "%s does not take the target mode %q", c.Name, a.Mode)
	case c.Name != Describe && (r.Op.InputDigest != c.InputDigest || r.Op.OutputDigest != c.OutputDigest):
		return Refuse(ContractMismatch, "%s has inputDigest %s and outputDigest %s", c.Name, c.InputDigest, c.OutputDigest)
	}
	if err := c.Input.Validate(r.Args); err != nil {
		return Refuse(BadRequest, "args: %v", err)
	}
	return nil
}

// CheckSubject is the part of [Request.Check] that needs no contract.
func (r *Request) CheckSubject(a Address) *Error {
	submitted := a.Rail == Journal
	switch {
	case r.V != 1:
		return Refuse(UnsupportedVersion, "v must be 1, not %d", r.V)
	case !ValidID(r.ID) || r.ReplyExpected == nil:
		return Refuse(BadRequest, "id or replyExpected is missing or malformed")
	case r.Op.Endpoint != a.Endpoint || r.Op.Command != a.Command:
		return Refuse(OpMismatch, "op differs from the subject's %s %s", a.Endpoint, a.Command)
	case submitted && r.Class != wire.ClassJournal || !submitted && r.Class != wire.ClassEphemeral:
		return Refuse(ClassMismatch, "class %.32q: a journal command must be submitted, and an ephemeral one must be called", r.Class)
	case submitted && *r.ReplyExpected:
		return Refuse(BadRequest, "a submission gets a decision, not a reply")
	case r.DeadlineMs > MaxInteger || r.DeadlineMs == 0 && (submitted || *r.ReplyExpected):
		return Refuse(BadRequest, "deadlineMs must be 1 to 2^53-1, not %d", r.DeadlineMs)
	case r.From.ID != a.Caller.ID:
		return Refuse(SenderMismatch, "from.id differs from the subject's %s", a.Caller.ID)
	}
	return r.checkTarget(a)
}

func (r *Request) checkTarget(a Address) *Error {
	n, _ := a.Mode.pinned()
	switch t := r.Target; {
	case n == 0 && t == nil:
	case n == 0:
		return Refuse(TargetMismatch, "the subject names no target, so the body must not name one")
	case t == nil || t.Owner != a.Target.Owner || n == 3 && t.Caller() != a.Target.Caller():
		return Refuse(TargetMismatch, "target differs from the subject's")
	case !t.Caller().Valid() || t.MappingRevision > MaxInteger:
		return Refuse(BadRequest, "target is malformed")
	}
	return nil
}

func (r *Request) checkBind(a Address, self Incarnation) *Error {
	switch {
	case r.Bind == nil:
		return nil
	case a.Command == Describe || a.Rail == All || a.Rail == Journal:
		return Refuse(BadRequest, "bind is not allowed in describe, a scatter or a submission")
	case !ValidUID(r.Bind.Instance) || a.Rail == Inst && r.Bind.Instance != a.Instance:
		return Refuse(BadRequest, "bind is malformed, or names another instance than the subject")
	case *r.Bind == self:
		return nil
	}
	refusal := Refuse(Expired, "the call is bound to another instance or epoch; this is %s", self)
	if refusal.Details = []Detail{{Kind: BindRefused}}; r.Bind.Instance != self.Instance {
		refusal.Code = FailedPrecondition
	}
	return refusal
}

// TargetOf returns the lifecycle that the request acts on, or nil if it is untargeted. In the mode self that is the caller.
func (r *Request) TargetOf(a Address) *Target {
	if a.Mode == Self {
		return new(a.Caller.Target())
	}
	return r.Target
}

// ParseReply reads the answer to the request with that id. A refusal without a known outcome gets [Unknown].
func ParseReply(data []byte, id string) (Reply, error) {
	var r Reply
	if err := Unmarshal(data, &r); err != nil {
		return r, Errorf(Internal, Unknown, "the reply is unreadable: %v", err)
	}
	if r.V != 1 || r.ID != id || r.OK != (r.Error == nil) || !r.OK && (r.Data != nil || !r.Error.Code.Valid()) {
		return r, Errorf(Internal, Unknown, "the reply is malformed: its v, id, ok or error code is invalid")
	}
	if !r.OK && !slices.Contains([]Outcome{Executed, NotExecuted}, r.Error.Outcome) {
		r.Error.Outcome = Unknown
	}
	return r, nil
}
