package provision

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// broadcast is [sysapi.Broadcast] with errors that say what is missing.
func broadcast(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (enough bool, err error)) error {
	err := sysapi.Broadcast(ctx, nc, subject, body, take)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return ErrNobody
	case sysapi.Denied(err, subject):
		return &DeniedError{Subject: subject, Cause: err}
	}
	return err
}

// ErrNobody means that no server listens for a request. Servers with a cache or memory resolver do not listen for lookups.
var ErrNobody = errors.New("no server answers: this needs a server with a full resolver, and a connection in its system account")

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
