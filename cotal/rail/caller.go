// Package rail carries calls between callers and endpoints over a NATS connection (§13.2, §13.3). Package cotal and the
// services of a space are both built on it.
package rail

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// DefaultDeadline bounds a call whose context has no deadline (§13.8).
const DefaultDeadline = 15 * time.Second

// Caller makes calls as the lifecycle that its connection's credential pins. It is safe for concurrent use.
type Caller struct {
	Conn     *nats.Conn
	Space    ep.Space
	Self     ep.Caller
	Refusals *Refusals

	inbox   string   // with the nonce, the transport's reply subject of a call: only the broker's "no responders" arrives there
	pending sync.Map // nonce → chan *nats.Msg
}

// NewCaller subscribes to one inbox, which ends with the connection.
func NewCaller(nc *nats.Conn, space ep.Space, self ep.Caller) (*Caller, error) {
	c := &Caller{Conn: nc, Space: space, Self: self, Refusals: WatchRefusals(nc), inbox: nc.NewInbox() + "."}
	_, err := nc.Subscribe(c.inbox+"*", func(msg *nats.Msg) {
		if msg.Header.Get("Status") == "503" && strings.HasPrefix(msg.Subject, c.inbox) {
			c.signal(msg.Subject[len(c.inbox):], noResponders)
		}
	})
	return c, err
}

// The broker's two proofs that nothing has received a request.
var noResponders, refused = new(nats.Msg), new(nats.Msg)

func (c *Caller) signal(nonce string, proof *nats.Msg) {
	if events, ok := c.pending.Load(nonce); ok {
		select {
		case events.(chan *nats.Msg) <- proof:
		default:
		}
	}
}

// Call is one request.
type Call struct {
	Rail     ep.Rail // ep.One if empty
	Instance string  // on the rail ep.Inst
	Op       ep.Op
	Mode     ep.Mode
	Target   *ep.Target
	Args     any // nil for none

	ID          string // drawn if empty
	GoalID      string // of a submission
	Bind        *ep.Incarnation
	Auth        string
	Correlation ep.Correlation

	// Literal listens only for the incarnation in Bind. That is faster, but another one's refusal is not heard.
	Literal bool
}

// Answer is a reply, and who has given it according to the broker.
type Answer struct {
	ep.Reply
	By ep.Incarnation
}

// Prepare returns the address and the envelope of a request. A deadline of 0 is a cast.
func (c *Caller) Prepare(call Call, deadline time.Duration) (ep.Address, *ep.Request, []byte, error) {
	a := ep.Address{Space: c.Space, Rail: call.Rail, Endpoint: call.Op.Endpoint, Instance: call.Instance, Command: call.Op.Command,
		Mode: call.Mode, Caller: c.Self, Nonce: rand.Text()}
	r := &ep.Request{V: 1, ID: call.ID, Op: call.Op, Class: wire.ClassEphemeral, GoalID: call.GoalID, Target: call.Target, Bind: call.Bind,
		ReplyExpected: new(deadline > 0 && a.Rail != ep.Journal), From: ep.Sender{ID: c.Self.ID, Name: c.Self.Principal().Actor},
		DeadlineMs: uint64((deadline + time.Millisecond - 1) / time.Millisecond), Correlation: call.Correlation, Auth: call.Auth}
	if a.Rail == "" {
		a.Rail = ep.One
	} else if a.Rail == ep.Journal {
		r.Class = wire.ClassJournal
	}
	if call.Target != nil {
		a.Target = *call.Target
	}
	if r.ID == "" {
		r.ID = rand.Text()
	}
	if !a.Valid() || !ep.ValidID(r.ID) {
		return a, nil, nil, ep.Refuse(ep.BadRequest, "endpoint %.80q, command %.40q, the instance, the target or the id is malformed", a.Endpoint, a.Command)
	}
	var body []byte
	var err error
	if call.Args != nil {
		r.Args, err = ep.Marshal(call.Args)
	}
	if err == nil {
		body, err = ep.Marshal(r)
	}
	if err != nil {
		return a, nil, nil, ep.Refuse(ep.BadRequest, "args: %v", err)
	} else if limit := c.Conn.MaxPayload(); int64(len(body)) > limit {
		return a, nil, nil, ep.Refuse(ep.ResourceExhausted, "the request has %d bytes, and the broker takes %d", len(body), limit)
	}
	return a, r, body, nil
}

// Call returns the first answer. Every error is an [*ep.Error] with an outcome; if it is the responder's, the answer is set too.
func (c *Caller) Call(ctx context.Context, call Call) (Answer, error) {
	for answer, err := range c.answers(ctx, call, 2) {
		if err == nil && !answer.OK {
			err = answer.Error
		}
		return answer, err
	}
	panic("answers yields at least once")
}

// Gather yields the answers to one request as they come. An unreadable answer is an error with Answer.By set. Any other error
// is the last: the broker's refusal, or the end of ctx.
func (c *Caller) Gather(ctx context.Context, call Call) iter.Seq2[Answer, error] {
	const backlog = 1024
	return c.answers(ctx, call, backlog)
}

func (c *Caller) answers(ctx context.Context, call Call, backlog int) iter.Seq2[Answer, error] {
	return func(yield func(Answer, error) bool) {
		if _, ok := ctx.Deadline(); !ok {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, DefaultDeadline)
			defer cancel()
		}
		events := make(chan *nats.Msg, backlog)
		a, id, stop, err := c.send(ctx, call, events)
		if err != nil {
			yield(Answer{}, err)
			return
		}
		defer stop()
		for {
			select {
			case <-ctx.Done():
				yield(Answer{}, ended(ctx, ep.Unknown, a))
				return
			case msg := <-events:
				if err := c.unreceived(msg, a); err != nil {
					yield(Answer{}, err)
					return
				}
				if by, ok := a.Responder(msg.Subject); ok && !replayed(msg) && !yield(read(msg.Data, id, by, call.Bind)) {
					return
				}
			}
		}
	}
}

// send subscribes to the call's own nonce, and then publishes (§13.2).
func (c *Caller) send(ctx context.Context, call Call, events chan *nats.Msg) (a ep.Address, id string, stop func(), err error) {
	deadline, _ := ctx.Deadline()
	a, r, body, err := c.Prepare(call, max(time.Until(deadline), 1))
	if err != nil {
		return a, "", nil, err
	} else if ctx.Err() != nil {
		return a, "", nil, ended(ctx, ep.NotExecuted, a)
	} else if !c.Conn.IsConnected() { // a buffered request could run long after its caller has given up
		return a, "", nil, ep.Refuse(ep.Unavailable, "not connected to the broker")
	}
	replies, subject := a.Replies(), a.Subject()
	if call.Literal && call.Bind != nil {
		replies = a.Reply(*call.Bind)
	}
	sub, err := c.Conn.ChanSubscribe(replies, events)
	if err != nil {
		return a, "", nil, ep.Refuse(ep.Unavailable, "%v", err)
	}
	c.pending.Store(a.Nonce, events)
	unwatch := c.Refusals.On(subject, func() { c.signal(a.Nonce, refused) })
	stop = func() { unwatch(); c.pending.Delete(a.Nonce); _ = sub.Unsubscribe() }
	if err := c.Conn.PublishRequest(subject, c.inbox+a.Nonce, body); err != nil {
		stop()
		return a, "", nil, ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err)
	}
	return a, r.ID, stop, nil
}

func (c *Caller) unreceived(msg *nats.Msg, a ep.Address) error {
	switch msg {
	case noResponders:
		return ep.Refuse(ep.Unavailable, "no instance of %s serves %s", a.Endpoint, a.Command)
	case refused:
		return ep.Refuse(ep.PermissionDenied, "%s may not call %s", c.Self.Principal().Actor, a.Command)
	}
	return nil
}

func ended(ctx context.Context, outcome ep.Outcome, a ep.Address) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ep.Errorf(ep.Cancelled, outcome, "the call of %s was cancelled", a.Command)
	}
	return ep.Errorf(ep.DeadlineExceeded, outcome, "%s has not answered %s in time", a.Endpoint, a.Command)
}

// read holds an answer to the call's bind. What it refuses keeps the outcome that the responder has stated (§13.3).
func read(data []byte, id string, by ep.Incarnation, bind *ep.Incarnation) (Answer, error) {
	reply, err := ep.ParseReply(data, id)
	answer := Answer{reply, by}
	if err != nil || bind == nil {
		return answer, err
	}
	outcome, bindRefused := ep.Executed, false
	if !reply.OK {
		outcome, bindRefused = reply.Error.Outcome, reply.Error.Has(ep.BindRefused)
	}
	switch {
	case by == *bind && bindRefused:
		return answer, ep.Errorf(ep.Internal, outcome, "%s has refused a call that was bound to it", by)
	case by != *bind && !bindRefused:
		failure := ep.Errorf(ep.FailedPrecondition, outcome, "the call was bound to %s, and %s has handled it", *bind, by)
		failure.Details = []ep.Detail{{Kind: ep.UnboundResponder}}
		return answer, failure
	}
	return answer, nil
}

// replayed reports whether a Direct Get has sent the message. The server publishes those on any subject that the asker names.
func replayed(msg *nats.Msg) bool {
	return msg.Header.Get(nats.JSStream) != "" || msg.Header.Get(nats.JSSequence) != ""
}

// Cast sends a request that gets no answer. It is delivered at most once, and a refusal goes to the connection's error handler.
func (c *Caller) Cast(call Call) error {
	a, _, body, err := c.Prepare(call, 0)
	if err != nil {
		return err
	}
	return c.Conn.Publish(a.Subject(), body)
}
