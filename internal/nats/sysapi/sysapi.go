// Package sysapi sends a request that every server answers, such as those below $SYS.REQ, and recognizes a subject that a server denied.
package sysapi

import (
	"context"
	"crypto/rand"
	"errors"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
)

// Denied reports whether err is a server's refusal to publish or subscribe to the subject. The call itself does not return such an error. It
// arrives at the error handler, or as the connection's last error.
func Denied(err error, subject string) bool {
	return errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), strconv.Quote(subject))
}

// Broadcast sends one request and passes each answer to take, until take says that it has enough, take fails, or ctx ends. ctx must have a
// deadline. If the server denies the subject, the error says so at once: see [Denied].
func Broadcast(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (enough bool, err error)) error {
	sub, err := nc.SubscribeSync(nc.NewInbox() + rand.Text()) // the library's inboxes are predictable
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	before := nc.LastError()
	if err := errors.Join(sub.SetPendingLimits(-1, -1), nc.PublishRequest(subject, sub.Subject, body)); err != nil {
		return err
	}
	if err := nc.FlushWithContext(ctx); err != nil {
		return err
	}
	if last := nc.LastError(); last != before && (Denied(last, subject) || Denied(last, sub.Subject)) { // it arrives before the flush returns
		return last
	}
	for {
		msg, err := sub.NextMsgWithContext(ctx)
		if last := nc.LastError(); err != nil && !errors.Is(err, nats.ErrNoResponders) && Denied(last, subject) {
			return last
		} else if err != nil {
			return err
		}
		if enough, err := take(msg); enough || err != nil {
			return err
		}
	}
}
