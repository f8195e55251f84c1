package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Conn is a connection that reports permission errors instead of timing out. Create it with [Dial].
type Conn struct {
	nc     *nats.Conn
	denied chan error
	batch  int // for the built-in provisioner, see [batches]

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
				if sysapi.Denied(err, msg.Subject) {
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

// resendEvery is how long an unanswered read waits before it is sent again.
const resendEvery = time.Second

// reads are the beginnings of the requests that change nothing.
var reads = []string{"INFO", "STREAM.INFO.", "STREAM.LIST", "STREAM.MSG.GET.", "CONSUMER.INFO.", "CONSUMER.LIST."}

// send returns the first answer to msg. It repeats a read, because a cluster silently drops requests while it elects a leader.
// The earlier requests stay open, so a slow server keeps the whole timeout. The caller must cancel ctx.
func (c *Conn) send(ctx context.Context, msg *nats.Msg) (*nats.Msg, error) {
	if !slices.ContainsFunc(reads, func(read string) bool { return strings.HasPrefix(msg.Subject, "$JS.API."+read) }) {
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

// client returns a JetStream API client that retries until the timeout, because the leader may not know a new account yet.
func (c *Conn) client() jsapi.Client {
	return jsapi.Client{Send: c.request, Patience: c.nc.Opts.Timeout, NewAccount: true, MayBeOff: true}
}

// api calls a JetStream API subject, such as "STREAM.INFO.x", and decodes the answer into out. Numbers stay as they are written.
func (c *Conn) api(ctx context.Context, tail string, body, out any) error {
	var answer json.RawMessage
	if err := c.client().Call(ctx, tail, body, &answer); err != nil || out == nil {
		return refusedOn("$JS.API."+tail, err)
	}
	if err := resources.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("$JS.API.%s: answer is not as expected: %w", tail, err)
	}
	return nil
}
