package endpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire"
)

// maxBudget bounds a cast without a deadline, and a call with a later one.
const maxBudget = 10 * time.Minute

// Instance is a serving process, as its credential names it.
type Instance struct {
	Space, ID string
	Epoch     uint64
}

// Request is a message whose subject names a caller.
type Request struct {
	Caller  wire.Principal
	ID      string
	Args    json.RawMessage
	Budget  time.Duration
	Refusal *Error // if set, reply with it and do not run the command

	replyTo string // empty for a cast
}

// Subject is what an instance subscribes to for a command, in the queue group op.Endpoint.
func (i Instance) Subject(op Op) string { return rail(i.Space, op) + ">" }

// Read checks a message. An error means that it has no sender and gets no reply.
func (i Instance) Read(op Op, msg *nats.Msg) (*Request, error) {
	tail, onRail := strings.CutPrefix(msg.Subject, rail(i.Space, op))
	tokens := strings.Split(tail, ".")
	if !onRail || len(tokens) != 4 {
		return nil, errors.New("the subject is not that of an untargeted request")
	}
	r := &Request{Caller: wire.Principal{Owner: tokens[0], Actor: tokens[1]}, Budget: maxBudget}
	if !ValidPrincipal(r.Caller) || !ValidUID(tokens[2]) || !fits(tokens[3], idChars, 22, 64) {
		return nil, errors.New("the subject has no valid caller and nonce")
	}
	// A Direct Get makes the server publish a stored payload on any subject, so that subject proves no sender.
	if msg.Header.Get(nats.JSStream) != "" || msg.Header.Get(nats.JSSequence) != "" {
		return nil, errors.New("a stream sent the message, not the caller")
	}
	var e envelope
	if err := unmarshal(msg.Data, &e); err != nil {
		r.Refusal = Refuse("bad-request", "the envelope is unreadable: %.200v", err)
	} else {
		r.Args, r.Refusal = e.Args, i.check(op, r.Caller, &e)
	}
	if fits(e.ID, idChars, 1, 64) {
		r.ID = e.ID
	}
	if e.DeadlineMs > 0 && e.DeadlineMs < maxBudget.Milliseconds() {
		r.Budget = time.Duration(e.DeadlineMs) * time.Millisecond
	}
	if e.ReplyExpected == nil || *e.ReplyExpected { // §13.2: never the transport's reply subject
		r.replyTo = fmt.Sprintf("cotal.%s.ep.reply.%s.%s.%d.%s", i.Space, op.Endpoint, i.ID, i.Epoch, tail)
	}
	return r, nil
}

// ValidPrincipal reports whether p is in the principal namespace of an authenticated space.
func ValidPrincipal(p wire.Principal) bool {
	return p.Validate() == nil && wire.ValidOpenOwner(p.Owner)
}

func (i Instance) check(op Op, caller wire.Principal, e *envelope) *Error {
	switch {
	case e.V != 1:
		return Refuse("unsupported-version", "v, got %d, want 1", e.V)
	case !fits(e.ID, idChars, 1, 64) || e.ReplyExpected == nil:
		return Refuse("bad-request", "id or replyExpected is missing or invalid")
	case e.DeadlineMs < 0 || e.DeadlineMs == 0 && *e.ReplyExpected:
		return Refuse("bad-request", "deadlineMs, got %d, want more than 0", e.DeadlineMs)
	case e.Op.Endpoint != op.Endpoint || e.Op.Command != op.Command:
		return Refuse("op-mismatch", "op differs from the subject")
	case e.Class != wire.ClassEphemeral:
		return Refuse("class-mismatch", "the command is ephemeral")
	case e.From.ID != caller.Dot():
		return Refuse("sender-mismatch", "from.id differs from the subject's %s", caller)
	case e.Target != nil:
		return Refuse("target-mismatch", "the command takes no target")
	case e.GoalID != nil:
		return Refuse("bad-request", "the command takes no goalId")
	case e.Op != op:
		return Refuse("contract-mismatch", "want inputDigest %s and outputDigest %s", op.InputDigest, op.OutputDigest)
	case e.Bind != nil:
		return i.checkBind(e.Bind)
	}
	return nil
}

func (i Instance) checkBind(data []byte) *Error {
	var bind struct {
		Instance string `json:"instanceId"`
		Epoch    uint64 `json:"epoch"`
	}
	if err := Decode(data, &bind); err != nil {
		return Refuse("bad-request", "bind: %.200v", err)
	}
	refusal := Refuse("expired", "this is instance %s at epoch %d", i.ID, i.Epoch)
	refusal.Details = []Detail{{"ai.cotal.ep.bind-refused"}}
	if bind.Instance != i.ID {
		refusal.Code = "failed-precondition"
	} else if bind.Epoch == i.Epoch {
		return nil
	}
	return refusal
}

// Reply answers a call with the failure, or with data if there is none. A cast gets nothing.
func (r *Request) Reply(nc *nats.Conn, data any, failure *Error) (err error) {
	if r.replyTo == "" {
		return nil
	}
	out := reply{V: 1, ID: r.ID, OK: failure == nil, Error: failure}
	if out.OK {
		if out.Data, err = json.Marshal(data); err != nil {
			return err
		}
	}
	body, err := json.Marshal(out)
	if err != nil {
		return err
	}
	return nc.Publish(r.replyTo, body)
}
