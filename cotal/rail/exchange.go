package rail

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// exchange is a request in flight.
type exchange struct {
	*line
	conn *nats.Conn
	id   string
	bind *ep.Incarnation
}

// errNotConnected refuses a request during a disconnect. If buffered, the request could run long after its caller has given up.
func errNotConnected() error { return ep.Refuse(ep.Unavailable, "not connected to the broker") }

// send subscribes to the reply subject with the call's nonce, and then publishes the request (§13.2). ctx must have a deadline.
func (c *Caller) send(ctx context.Context, call Call, backlog int) (exchange, error) {
	if call.Correlation == (ep.Correlation{}) {
		call.Correlation = CorrelationOf(ctx)
	}
	deadline, _ := ctx.Deadline()
	a, r, body, err := c.Prepare(call, max(time.Until(deadline), 1))
	if err != nil {
		return exchange{}, err
	} else if ctx.Err() != nil {
		return exchange{}, ended(ctx, c.Conn, ep.NotExecuted, a)
	} else if !inbox.Connected(c.Conn) {
		return exchange{}, errNotConnected()
	}
	x := exchange{conn: c.Conn, id: r.ID, bind: call.Bind}
	if reusable(call) {
		x.line = c.idle.take(a)
	}
	if x.line == nil {
		if x.line, err = c.listen(a, backlog); err != nil {
			return x, ep.Refuse(ep.Unavailable, "%v", err)
		}
	}
	if err := c.Conn.PublishRequest(x.subject, c.inbox.Subject(x.address.Nonce), body); err != nil {
		x.close()
		if errors.Is(err, nats.ErrReconnectBufExceeded) {
			return x, errNotConnected()
		}
		return x, ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err)
	}
	return x, nil
}

// next waits for an answer. Answer.By is empty if no more can arrive.
func (x exchange) next(ctx context.Context) (Answer, error) {
	for a := &x.address; ; {
		select {
		case <-ctx.Done():
			return Answer{}, ended(ctx, x.conn, ep.Unknown, *a)
		case msg := <-x.events:
			switch msg {
			case noResponders:
				return Answer{}, ep.Refuse(ep.Unavailable, "no instance of %s serves %s", a.Endpoint, a.Command)
			case refused:
				return Answer{}, ep.Refuse(ep.PermissionDenied, "%s may not call %s%s", a.Caller.Principal().Actor, a.Command, how(a))
			case closed:
				return Answer{}, ep.Errorf(ep.Unavailable, ep.Unknown, "the connection closed before %s answered", a.Endpoint)
			}
			by, ok := x.responder(msg.Subject)
			if !ok || Replayed(msg) {
				continue
			}
			if answer, err := read(msg.Data, x.id, by, x.bind); x.earlier == 0 || answer.ID == x.id {
				return answer, err // an answer with another id belongs to an earlier call on this line
			}
		}
	}
}

// how describes the rail and mode that a grant for the request must have.
func how(a *ep.Address) (text string) {
	if a.Mode != ep.Untargeted {
		text = " in the mode " + string(a.Mode)
	}
	return text + map[ep.Rail]string{ep.All: " on all instances", ep.Inst: " on instance " + a.Instance}[a.Rail]
}

func ended(ctx context.Context, nc *nats.Conn, outcome ep.Outcome, a ep.Address) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ep.Errorf(ep.Cancelled, outcome, "the call of %s was cancelled", a.Command)
	}
	if silence := lasting.Silence(nc); silence != nil {
		return ep.Errorf(ep.DeadlineExceeded, outcome, "no answer to %s, because %v", a.Command, silence)
	}
	return ep.Errorf(ep.DeadlineExceeded, outcome, "%s has not answered %s in time", a.Endpoint, a.Command)
}

// read parses an answer and checks that it comes from the incarnation bind, if set. On a mismatch it keeps the sender's outcome (§13.3).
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
		return answer, ep.Errorf(ep.Internal, outcome, "%s answered that the call is for another instance, but it is the one that was called", by)
	case by != *bind && !bindRefused:
		failure := ep.Errorf(ep.FailedPrecondition, outcome, "the call was bound to %s, but %s handled it", *bind, by)
		failure.Details = []ep.Detail{{Kind: ep.UnboundResponder}}
		return answer, failure
	}
	return answer, nil
}

// Replayed reports whether the message has the headers of an answer to a Direct Get. The server sends those to any subject that the
// requester names. A requester can turn the headers off, so false does not prove who sent the message.
func Replayed(msg *nats.Msg) bool {
	return msg.Header.Get(nats.JSStream) != "" || msg.Header.Get(nats.JSSequence) != ""
}
