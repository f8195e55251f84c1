package provision

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Conn is a connection that reports permission errors instead of timing out. Create it with [Dial].
type Conn struct {
	nc     *nats.Conn
	denied chan error

	streamsRead map[string]*streamInfo // cache of stream info for one holder's plan; nil disables it
}

// Dial connects and listens for permission errors, which otherwise look like timeouts.
func Dial(url string, opts ...nats.Option) (*Conn, error) {
	c := &Conn{denied: make(chan error, 16)}
	listen := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			select {
			case c.denied <- err:
			default: // the queue is full of unread denials
			}
		}
	})
	nc, err := nats.Connect(url, append(opts, listen)...)
	if err != nil {
		return nil, err
	}
	c.nc = nc
	return c, nil
}

// Close closes the connection.
func (c *Conn) Close() {
	if c != nil {
		c.nc.Close()
	}
}

// NATS returns the underlying connection.
func (c *Conn) NATS() *nats.Conn { return c.nc }

// request sends msg and waits for the answer. It gives up when ctx ends, the connect timeout passes, or the broker denies the subject.
func (c *Conn) request(ctx context.Context, msg *nats.Msg) (*nats.Msg, error) {
	ctx, stop := context.WithTimeout(ctx, c.nc.Opts.Timeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case err := <-c.denied:
				if strings.Contains(err.Error(), fmt.Sprintf("%q", msg.Subject)) {
					cancel(&DeniedError{Subject: msg.Subject, Cause: err})
					return
				}
			case <-done:
				return
			}
		}
	}()
	reply, err := c.send(ctx, msg)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%s: no answer in time: %w", msg.Subject, err)
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return nil, fmt.Errorf("%s: %w", msg.Subject, cause)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", msg.Subject, err)
	}
	return reply, nil
}

// resendEvery is how long an unanswered STREAM.INFO waits before it is sent again.
const resendEvery = time.Second

// send returns the first answer to msg. It repeats STREAM.INFO, which a cluster silently drops while it elects its JetStream leader.
// The earlier requests stay open, so a slow server keeps the whole timeout. The caller must cancel ctx.
func (c *Conn) send(ctx context.Context, msg *nats.Msg) (*nats.Msg, error) {
	if !strings.HasPrefix(msg.Subject, "$JS.API.STREAM.INFO.") {
		return c.nc.RequestMsgWithContext(ctx, msg)
	}
	type answer struct {
		reply *nats.Msg
		err   error
	}
	first := make(chan answer, 1)
	for {
		go func() {
			reply, err := c.nc.RequestMsgWithContext(ctx, msg)
			select {
			case first <- answer{reply, err}:
			default:
			}
		}()
		select {
		case a := <-first:
			return a.reply, a.err
		case <-time.After(resendEvery):
		}
	}
}

// api calls a JetStream API subject, such as "STREAM.INFO.x", and decodes the answer into out. It retries "JetStream not enabled for
// account", because the JetStream leader may not have applied a new account yet.
func (c *Conn) api(ctx context.Context, tail string, body, out any) error {
	return c.retry(ctx, func(ctx context.Context) (bool, error) {
		err := c.call(ctx, tail, body, out)
		return isCode(err, codeNotForAccount), err
	})
}

// retry repeats attempt while it returns again, up to the connection's timeout.
func (c *Conn) retry(ctx context.Context, attempt func(context.Context) (again bool, err error)) error {
	ctx, stop := context.WithTimeout(ctx, c.nc.Opts.Timeout)
	defer stop()
	for {
		again, err := attempt(ctx)
		if !again {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(lookupRetry):
		}
	}
}

func (c *Conn) call(ctx context.Context, tail string, body, out any) error {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return err
		}
	}
	reply, err := c.request(ctx, &nats.Msg{Subject: "$JS.API." + tail, Data: data})
	if err != nil {
		return err
	}
	// Decode for an error only if the answer can contain one.
	if out == nil || bytes.Contains(reply.Data, []byte(`"error"`)) {
		if err := apiError(tail, reply.Data); err != nil || out == nil {
			return err
		}
	}
	if err := resources.Unmarshal(reply.Data, out); err != nil {
		return fmt.Errorf("$JS.API.%s: answer is not as expected: %w", tail, err)
	}
	return nil
}

// apiError returns the error that an answer carries.
func apiError(tail string, answer []byte) error {
	var head struct {
		Error *struct {
			Code        int    `json:"code"`
			ErrCode     int    `json:"err_code"`
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(answer, &head); err != nil {
		return fmt.Errorf("$JS.API.%s: answer is not JSON: %w", tail, err)
	}
	if head.Error != nil {
		return &APIError{Subject: "$JS.API." + tail, Code: head.Error.Code, ErrCode: head.Error.ErrCode, Description: head.Error.Description}
	}
	return nil
}
