// Package rail carries calls between callers and endpoints over a NATS connection (§13.2, §13.3). Package cotal and the services of a space
// use it. Start at [Caller.Call] in caller.go and at [Server.Listen] in server.go.
package rail

import (
	"context"
	"crypto/rand"
	"iter"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// DefaultDeadline bounds a call whose context has no deadline (§13.8).
const DefaultDeadline = 15 * time.Second

// Caller makes calls as the lifecycle that the connection's credential was issued for. It is safe for concurrent use.
type Caller struct {
	Conn     *nats.Conn
	Space    ep.Space
	Self     ep.Caller
	Refusals *Refusals

	inbox   *inbox.Listener // with the nonce it is the NATS reply subject of a call; only the broker's "no responders" arrives there
	pending sync.Map        // maps a nonce to a chan *nats.Msg
	idle    idleLines
}

// NewCaller subscribes to one inbox, which ends with the connection.
func NewCaller(nc *nats.Conn, space ep.Space, self ep.Caller) (c *Caller, err error) {
	c = &Caller{Conn: nc, Space: space, Self: self, Refusals: WatchRefusals(nc)}
	c.inbox, err = inbox.Listen(nc, func(nonce string, msg *nats.Msg) {
		if msg.Header.Get("Status") == "503" && !Replayed(msg) {
			c.signal(nonce, noResponders)
		}
	}, func() {
		for nonce := range c.pending.Range {
			c.signal(nonce.(string), closed)
		}
	})
	return c, err
}

// Sentinel messages that end a call without an answer. The first two prove that no instance received the call.
var noResponders, refused, closed = new(nats.Msg), new(nats.Msg), new(nats.Msg)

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
	Instance string  // set if Rail is ep.Inst
	Op       ep.Op
	Mode     ep.Mode
	Target   *ep.Target
	Args     any // nil for none

	ID          string // random if empty
	GoalID      string // set for a submission
	Bind        *ep.Incarnation
	Auth        string
	Correlation ep.Correlation // taken from the context if empty

	Repeat bool // retry after a transient failure, where that is safe
	Read   bool // the command is safe to run twice
	First  bool // ID has just been made, so no earlier submission has it
}

// Answer is a reply with its sender, whom the broker has authenticated.
type Answer struct {
	ep.Reply
	By ep.Incarnation
}

// Prepare returns the address and the envelope of a request. A deadline of 0 makes a cast, a request that gets no answer.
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
		return a, nil, nil, ep.Refuse(ep.ResourceExhausted, "the request has %d bytes; the broker's max_payload is %d", len(body), limit)
	}
	return a, r, body, nil
}

// Call sends a request and returns the first answer. Every error is an [*ep.Error] with an outcome; if an instance sent it, Answer is set.
func (c *Caller) Call(ctx context.Context, call Call) (Answer, error) {
	if call.Repeat {
		return c.repeat(ctx, call)
	}
	ctx, cancel := Bounded(ctx)
	defer cancel()
	x, err := c.send(ctx, call, lineBacklog)
	if err != nil {
		return Answer{}, ep.AsReceived(err)
	}
	answer, err := x.next(ctx)
	if err != nil || !reusable(call) || !c.idle.keep(x.line) {
		x.close()
	}
	if err == nil && !answer.OK {
		err = answer.Error
	}
	return answer, ep.AsReceived(err)
}

// Bounded adds the [DefaultDeadline] to a context that has no deadline.
func Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, DefaultDeadline)
}

// Gather yields the answers to one request as they come. An unreadable answer is an error with Answer.By set. Any other error
// is the last: the broker's refusal, or the end of ctx.
func (c *Caller) Gather(ctx context.Context, call Call) iter.Seq2[Answer, error] {
	const backlog = 1024
	return func(yield func(Answer, error) bool) {
		ctx, cancel := Bounded(ctx)
		defer cancel()
		x, err := c.send(ctx, call, backlog)
		if err != nil {
			yield(Answer{}, ep.AsReceived(err))
			return
		}
		defer x.close()
		for {
			if answer, err := x.next(ctx); !yield(answer, ep.AsReceived(err)) || answer.By.Instance == "" {
				return
			}
		}
	}
}

// Cast sends a request that gets no answer. It is delivered at most once, and a refusal goes to the connection's error handler.
func (c *Caller) Cast(call Call) error {
	a, _, body, err := c.Prepare(call, 0)
	if err != nil {
		return ep.AsReceived(err)
	} else if !inbox.Connected(c.Conn) {
		return ep.AsReceived(errNotConnected())
	} else if err := c.Conn.Publish(a.Subject(), body); err != nil {
		return ep.AsReceived(ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err))
	}
	return nil
}

type correlationKey struct{}

// WithCorrelation returns a context whose requests carry that trace context (§13.3). A handler's context has its request's.
func WithCorrelation(ctx context.Context, c ep.Correlation) context.Context {
	if c == (ep.Correlation{}) {
		return ctx
	}
	return context.WithValue(ctx, correlationKey{}, c)
}

// CorrelationOf returns the trace context that [WithCorrelation] stored in ctx.
func CorrelationOf(ctx context.Context) ep.Correlation {
	c, _ := ctx.Value(correlationKey{}).(ep.Correlation)
	return c
}
