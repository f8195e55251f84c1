package client

import (
	"context"
	"fmt"
	"reflect"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A Call is a request in flight. Call Wait only once.
type Call struct {
	conn    *Conn
	id      cbqs.ID
	request cbqs.RequestBody
	answer  chan cbqs.ServerFrame
}

func (c *Conn) newCall(request cbqs.RequestBody) *Call {
	return &Call{conn: c, id: c.newID(), request: request, answer: make(chan cbqs.ServerFrame, 1)}
}

// once is the handler of a request that has one answer.
func (c *Call) once(f cbqs.ServerFrame) bool {
	c.answer <- f
	return false
}

// lasting returns the handler for a request that opens a session or subscription. A later error with the same request id calls end.
func (c *Call) lasting(end func(error)) handler {
	answered := false
	return func(f cbqs.ServerFrame) bool {
		refusal, refused := f.(*cbqs.ErrorFrame)
		if !answered {
			answered = true
			c.answer <- f
		}
		if refused {
			end(&refusal.Err)
		}
		return !refused
	}
}

// Wait returns the response. Its type matches the request.
func (c *Call) Wait(ctx context.Context) (cbqs.ResponseBody, error) {
	response, err := await[*cbqs.Response](ctx, c)
	if err != nil {
		return nil, err
	}
	method, _ := cbqs.MethodOf(c.request)
	if got := reflect.TypeOf(response.Body).Elem().Name(); got != method.Response {
		return nil, c.wrongAnswer(got)
	}
	return response.Body, nil
}

func await[F cbqs.ServerFrame](ctx context.Context, c *Call) (want F, err error) {
	var frame cbqs.ServerFrame
	select {
	case frame = <-c.answer:
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", ErrUnanswered, context.Cause(ctx))
	case <-c.conn.Done():
		err = unanswered(c.conn.Err())
	}
	if err != nil {
		c.conn.forget(c.id)
		select {
		case frame = <-c.answer: // the answer arrived just before the failure
		default:
			return want, err
		}
	}
	switch f := frame.(type) {
	case F:
		return f, nil
	case *cbqs.ErrorFrame:
		return want, &f.Err
	}
	return want, c.wrongAnswer(reflect.TypeOf(frame).Elem().Name())
}

// unanswered wraps the error that ended the connection. It hides the error code, because the broker did not refuse this request.
func unanswered(cause error) error {
	if refusal, ok := cause.(*cbqs.Error); ok {
		cause = lost(refusal)
	}
	return fmt.Errorf("%w: %w", ErrUnanswered, cause)
}

func (c *Call) wrongAnswer(got string) error {
	err := fmt.Errorf("%w: %s does not answer the request", ErrProtocol, got)
	c.conn.fail(err)
	return unanswered(err)
}
