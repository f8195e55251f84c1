package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Conn is a connection that reports permission errors instead of timing out. Create it with [Dial].
type Conn struct {
	nc     *nats.Conn
	denied chan error
	batch  int         // for the built-in provisioner, see [batches]
	gaveUp atomic.Bool // a request has used up its time

	streamsRead map[string]*streamInfo // cache of stream info for one holder's plan; nil disables it
}

// Dial connects and listens for permission errors, which otherwise look like timeouts.
func Dial(ctx context.Context, url string, opts ...nats.Option) (*Conn, error) {
	c := &Conn{denied: make(chan error, 16)}
	listen := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			select {
			case c.denied <- err:
			default: // the queue is full of unread denials
			}
		}
	})
	nc, err := connect.To(ctx, url, append(opts, listen)...)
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

// request sends msg and waits for the answer. It gives up when ctx ends, or the broker denies the subject.
func (c *Conn) request(ctx context.Context, msg *nats.Msg) (*nats.Msg, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case err := <-c.denied:
				if sysapi.Denied(err, msg.Subject) {
					cancel(&DeniedError{Subject: msg.Subject, Cause: err})
					return
				}
			case <-done:
				return
			}
		}
	}()
	reply, err := jsapi.FirstAnswer(ctx, c.nc, "", msg)
	if errors.Is(err, context.DeadlineExceeded) {
		if err = fmt.Errorf("%s: no answer in time: %w", msg.Subject, err); c.nc.ConnectedClusterName() != "" {
			err = exit.WithHint(err, hintElection)
		}
		return nil, err
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return nil, fmt.Errorf("%s: %w", msg.Subject, cause)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", msg.Subject, err)
	}
	return reply, nil
}

// call lets do make the request on subject, with a client that retries until the timeout: the leader may not know a new account yet. On a
// cluster it outlasts an election, until one such wait has been in vain.
func (c *Conn) call(ctx context.Context, subject string, do func(jsapi.Client) error) error {
	limit := c.nc.Opts.Timeout
	clustered := jsapi.Clustered(c.nc)
	if clustered && !c.gaveUp.Load() {
		limit = retry.Limit(ctx, limit)
		defer retry.Announce(ctx, "JetStream, which may be electing a leader, to accept "+subject, limit)()
	}
	began := time.Now()
	send := func(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
		ctx, cancel := context.WithDeadline(ctx, began.Add(limit+time.Second)) // the last attempt needs time for its answer
		defer cancel()
		return c.request(ctx, m)
	}
	err := do(jsapi.Client{Send: send, Wait: limit, Patience: limit, NewAccount: true, MayBeOff: !clustered})
	if err != nil && time.Since(began) > limit-time.Second {
		c.gaveUp.Store(true)
	}
	return refusedOn(subject, err)
}

// api calls a JetStream API subject, such as "STREAM.INFO.x", and decodes the answer into out. Numbers stay as they are written.
func (c *Conn) api(ctx context.Context, tail string, body, out any) error {
	var answer json.RawMessage
	err := c.call(ctx, "$JS.API."+tail, func(js jsapi.Client) error { return js.Call(ctx, tail, body, &answer) })
	if err != nil || out == nil {
		return err
	}
	if err := resources.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("$JS.API.%s: answer is not as expected: %w", tail, err)
	}
	return nil
}
