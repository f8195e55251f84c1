package rail

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// exchange is a request on its way, with the subscription to its answers.
type exchange struct {
	caller  *Caller
	address ep.Address
	id      string
	bind    *ep.Incarnation
	sent    time.Time
	events  chan *nats.Msg
	sub     *nats.Subscription
	unwatch func()
}

// errNotConnected refuses what would wait in a buffer, and run long after its caller has given up.
func errNotConnected() error { return ep.Refuse(ep.Unavailable, "not connected to the broker") }

// send subscribes to the call's own nonce, and then publishes (§13.2). ctx has a deadline.
func (c *Caller) send(ctx context.Context, call Call, backlog int) (*exchange, error) {
	if call.Correlation == (ep.Correlation{}) {
		call.Correlation = CorrelationOf(ctx)
	}
	deadline, _ := ctx.Deadline()
	now := time.Now()
	a, r, body, err := c.Prepare(call, max(deadline.Sub(now), 1))
	if err != nil {
		return nil, err
	} else if ctx.Err() != nil {
		return nil, ended(ctx, ep.NotExecuted, a)
	} else if !c.Conn.IsConnected() {
		return nil, errNotConnected()
	}
	x := &exchange{caller: c, address: a, id: r.ID, bind: call.Bind, sent: now, events: make(chan *nats.Msg, backlog)}
	if x.sub, err = c.Conn.ChanSubscribe(c.recent.replies(a, now), x.events); err != nil {
		return nil, ep.Refuse(ep.Unavailable, "%v", err)
	}
	subject, nonce := a.Subject(), a.Nonce
	c.pending.Store(nonce, x.events)
	x.unwatch = c.Refusals.On(subject, func() { c.signal(nonce, refused) })
	if err := c.Conn.PublishRequest(subject, c.inbox+nonce, body); err != nil {
		x.close()
		return nil, ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err)
	}
	return x, nil
}

func (x *exchange) close() {
	x.unwatch()
	x.caller.pending.Delete(x.address.Nonce)
	_ = x.sub.Unsubscribe() // fails only on a closed connection
}

// next waits for an answer. Answer.By is empty if none can come any more.
func (x *exchange) next(ctx context.Context) (Answer, error) {
	for a := &x.address; ; {
		select {
		case <-ctx.Done():
			return Answer{}, ended(ctx, ep.Unknown, *a)
		case msg := <-x.events:
			switch msg {
			case noResponders:
				return Answer{}, ep.Refuse(ep.Unavailable, "no instance of %s serves %s", a.Endpoint, a.Command)
			case refused:
				return Answer{}, ep.Refuse(ep.PermissionDenied, "%s may not call %s%s", a.Caller.Principal().Actor, a.Command, how(a))
			case closed:
				return Answer{}, ep.Errorf(ep.Unavailable, ep.Unknown, "the connection has ended before %s has answered", a.Endpoint)
			}
			if by, ok := a.Responder(msg.Subject); ok && !replayed(msg) && (a.Rail != ep.Inst || by.Instance == a.Instance) {
				return read(msg.Data, x.id, by, x.bind)
			}
		}
	}
}

// how names what a grant needs beside the command.
func how(a *ep.Address) (text string) {
	if a.Mode != ep.Untargeted {
		text = " in the mode " + string(a.Mode)
	}
	return text + map[ep.Rail]string{ep.All: " on all instances", ep.Inst: " on instance " + a.Instance}[a.Rail]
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

// recent remembers at which epoch instances have just answered. A subscription with a wildcard makes the server walk its match
// cache twice; one that names the incarnation does not. It cannot miss a successor, because a takeover lasts seconds.
type recent struct {
	mu    sync.Mutex
	heard map[string]heard // by instance
}

type heard struct {
	by    ep.Incarnation
	asked time.Time // it was alive after this
}

const (
	recentFor = 100 * time.Millisecond
	maxRecent = 256
)

// replies is the subject to listen on for a request that is sent now.
func (r *recent) replies(a ep.Address, now time.Time) string {
	if a.Rail == ep.Inst {
		r.mu.Lock()
		last, ok := r.heard[a.Instance]
		r.mu.Unlock()
		if ok && last.by.Instance != "" && now.Sub(last.asked) < recentFor {
			return a.Reply(last.by)
		}
	}
	return a.Replies()
}

// note takes the end of a call. by is empty if there was no answer.
func (r *recent) note(instance string, by ep.Incarnation, asked time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.heard == nil || len(r.heard) >= maxRecent {
		r.heard = map[string]heard{}
	}
	r.heard[instance] = heard{by, asked}
}
