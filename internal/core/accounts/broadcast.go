package accounts

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// broadcast is [sysapi.Broadcast] with errors that say what is missing.
func broadcast(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (enough bool, err error)) error {
	err := sysapi.Broadcast(ctx, nc, subject, body, take)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return ErrNobody
	case sysapi.Denied(err, subject):
		return &provision.DeniedError{Subject: subject, Cause: err}
	}
	return err
}

// ErrNobody means that no server listens for a request. Servers with a cache or memory resolver do not listen for lookups.
var ErrNobody = errors.New("no server answers: this needs a server with a full resolver, and a connection in its system account")

// gather passes answers to take until it has enough, or wait has passed since the first answer.
func gather(ctx context.Context, nc *nats.Conn, subject string, body []byte, wait time.Duration, take func([]byte) (bool, error)) error {
	bounded, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	var quiet *time.Timer
	err := broadcast(bounded, nc, subject, body, func(msg *nats.Msg) (bool, error) {
		if quiet == nil {
			quiet = time.AfterFunc(wait, cancel)
		}
		return take(msg.Data)
	})
	if quiet == nil {
		return err
	}
	quiet.Stop()
	if ctx.Err() == nil && errors.Is(err, bounded.Err()) {
		return nil
	}
	return err
}
