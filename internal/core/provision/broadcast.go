package provision

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// broadcast sends a request and passes each answer to take, until take has enough or fails.
func broadcast(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (enough bool, err error)) error {
	inbox := nc.NewInbox()
	sub, err := nc.SubscribeSync(inbox)
	if err != nil {
		return err
	}
	defer sub.Unsubscribe() //nolint:errcheck // the connection may be gone by now
	before := nc.LastError()
	if err := nc.PublishRequest(subject, inbox, body); err != nil {
		return err
	}
	if err := nc.FlushWithContext(ctx); err != nil {
		return err
	}
	if last := nc.LastError(); last != before && errors.Is(last, nats.ErrPermissionViolation) { // a denial arrives before the flush returns
		return unanswered(nc, subject, last)
	}
	for {
		msg, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return unanswered(nc, subject, err)
		}
		if enough, err := take(msg); enough || err != nil {
			return err
		}
	}
}

// ErrNobody means that no server listens for a request. Servers with a cache or memory resolver do not listen for lookups.
var ErrNobody = errors.New("no server answers: this needs a server with a full resolver, and a connection in its system account")

// unanswered explains a failed request. It checks the connection's last error, because denials arrive asynchronously.
func unanswered(nc *nats.Conn, subject string, err error) error {
	last := nc.LastError()
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return ErrNobody
	case errors.Is(last, nats.ErrPermissionViolation) && strings.Contains(last.Error(), strconv.Quote(subject)):
		return &DeniedError{Subject: subject, Cause: last}
	}
	return err
}

// collect calls broadcast with the connection's timeout. The timeout is an error only if no server answered.
func collect(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	heard := false
	err := broadcast(ctx, nc, subject, body, func(msg *nats.Msg) (bool, error) {
		heard = true
		return take(msg)
	})
	if heard && errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

// lookupQuiet is how long to wait for more answers after the first one. Not every server answers a lookup.
const lookupQuiet = 250 * time.Millisecond

// gather passes answers to take until the given number of servers has answered (0 if unknown), or lookupQuiet has passed since the first
// answer.
func gather(ctx context.Context, nc *nats.Conn, subject string, body []byte, servers int, take func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	n := 0
	err := broadcast(ctx, nc, subject, body, func(msg *nats.Msg) (bool, error) {
		if n++; n == 1 {
			time.AfterFunc(lookupQuiet, cancel)
		}
		return n == servers, take(msg.Data)
	})
	if n > 0 && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
