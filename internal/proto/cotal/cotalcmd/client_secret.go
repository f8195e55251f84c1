package cotalcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// isSecret reports whether a file has a secret or an invitation, instead of a credential.
func isSecret(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte(api.SecretPrefix)) || isInvitation(text)
}

func isInvitation(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte(api.InvitationPrefix))
}

// fetch gets a credential file for a secret. The file stays in memory.
func (f clientFlags) fetch(a *app.App, secret []byte) ([]byte, error) {
	if f.Plane == "" && !isInvitation(secret) {
		return nil, exit.Usage(fmt.Errorf("%s is a secret, which needs the plane's URL", show.Path(f.Creds)), "add --plane URL")
	}
	client, err := exchangeFlags{f.Plane, f.PlaneCA}.presenting(a, f.Creds, secret)
	if err != nil {
		return nil, err
	}
	ctx, cancel := f.bounded(a)
	defer cancel()
	file, err := api.Fetch.Call(ctx, client, api.Done{})
	if coded, ok := errors.AsType[*exit.Error](err); ok {
		coded.Err = fmt.Errorf("%s: %w", show.Path(f.Creds), coded.Err)
	}
	return []byte(file.Creds), err
}

// renewal lets a connection go on with the renewed file, or with one that the secret fetches. It warns once of each failure that may pass.
func (f clientFlags) renewal(a *app.App) cotal.Option {
	warned := ""
	return cotal.Renewal(func(context.Context) ([]byte, error) {
		text, err := f.read()
		if err == nil && isSecret(text) {
			text, err = f.fetch(a, text)
		}
		if err != nil && worthRetrying(err, true) { // also a file that is being replaced
			if failure, _ := errors.AsType[*api.Error](err); failure == nil && err.Error() != warned { // the plane itself has not answered
				warned = err.Error()
				fmt.Fprintf(a.Stderr, "cotalctl: warning: the credential is not renewed yet, trying again: %s\n", textfmt.Escape(warned))
			}
			return nil, err
		}
		if err != nil {
			return nil, ep.Refuse(ep.Unauthenticated, "%v", err)
		}
		warned = ""
		return text, nil
	})
}

// refused reports whether the broker has refused a connection's credential.
func refused(err error) bool {
	failure, ok := errors.AsType[*cotal.Error](err)
	return ok && failure.Code == ep.Unauthenticated
}

// stay calls use with a connection. If that ends for its credential, as after a change of grants, it calls use with a new one if there is
// another: a new file, or one that a secret fetches. After the first time, use is also repeated if it fails before it has called ready. The
// first time, it is repeated only during an outage. Once it has been ready, the end of ctx is no error.
func (f clientFlags) stay(ctx context.Context, a *app.App, warn func(error), use func(conn *cotal.Conn, ready func()) error, options ...cotal.Option) error {
	var self ep.Caller // set once use has been ready
	var ended error    // why the last file was refused
	var last []byte    // that file
	began := time.Now()
	outage := false
	options = append([]cotal.Option{cotal.Patient(), warnOfOutage(warn), warnOfPause(warn)}, options...)
	for pause, warned := retry.NewBackoff(100*time.Millisecond, 2*time.Second), ""; ; {
		text, err := f.read()
		if ended != nil && (err != nil || bytes.Equal(text, last) && !isSecret(text)) {
			return clientError(fmt.Errorf("%s: %w", show.Path(f.Creds), ended))
		} else if err != nil {
			return err
		}
		ready := false
		conn, err := f.connectWith(a, text, options...)
		if err == nil {
			if self.Valid() && conn.Self() != self {
				conn.Close()
				return exit.Refused(fmt.Errorf("%s now belongs to another principal or lifecycle", show.Path(f.Creds)), "start the command again")
			}
			err = use(conn, func() { self, ready, warned = conn.Self(), true, ""; pause.Reset() })
			if cause := conn.Err(); err != nil && refused(cause) {
				err = cause
			}
			conn.Close()
		}
		outage = outage || looksLikeOutage(err)
		waitsAtStart := outage && !a.Given["timeout"] && ctx.Err() == nil && time.Since(began) < longestOutage
		switch {
		case ctx.Err() != nil && self.Valid():
			return nil
		case ready && refused(err):
			ended, last = err, text
			continue
		case err == nil || ready || !self.Valid() && !waitsAtStart || !worthRetrying(err, isSecret(text)):
			return clientError(err)
		case err.Error() != warned:
			warned = err.Error()
			warn(ep.Refuse(ep.Unavailable, "not connected, trying again: %v", err))
		}
		if pause.Sleep(ctx) != nil {
			return nil
		}
	}
}

// longestOutage is how long the loss of one server can stop a space.
const longestOutage = 45 * time.Second

// looksLikeOutage tells a request that got no answer, or a plane that restarts, from a space that does not run.
func looksLikeOutage(err error) bool {
	if failure, ok := errors.AsType[*api.Error](err); ok {
		return failure.Code == api.Unavailable
	}
	failure, ok := errors.AsType[*cotal.Error](err)
	return ok && failure.Code == ep.DeadlineExceeded
}

func warnOfPause(warn func(error)) cotal.Option {
	return cotal.Slowed(func() {
		warn(ep.Refuse(ep.ResourceExhausted, "the space slows this sender while others send; its messages are delayed, and none is dropped for that"))
	})
}

// warnOfOutage warns when a server is left for its silence, or the broker has been away for longer than a renewal takes. It does so at most
// once a minute.
func warnOfOutage(warn func(error)) cotal.Option {
	var warned atomic.Int64
	return cotal.NATS(nats.DisconnectErrHandler(func(nc *nats.Conn, cause error) {
		if silence, ok := errors.AsType[*lasting.SilentError](cause); ok {
			if now := time.Now().Unix(); now-warned.Swap(now) > 60 {
				warn(ep.Refuse(ep.Unavailable, "%v; connecting again", silence))
			}
			return
		}
		reconnects := nc.Stats().Reconnects
		time.AfterFunc(reconnectGrace, func() {
			now := time.Now().Unix()
			if away := nc.IsReconnecting() && nc.Stats().Reconnects == reconnects; away && now-warned.Swap(now) > 60 {
				warn(ep.Refuse(ep.Unavailable, "the broker is away; waiting until it is back"))
			}
		})
	}))
}

// worthRetrying reports whether a new connection may succeed later. The plane answers conflict while it changes the principal's grants. A
// server may refuse a fetched file because it does not know a new signing key yet.
func worthRetrying(err error, secret bool) bool {
	if failure, ok := errors.AsType[*api.Error](err); ok {
		return failure.Code == api.Conflict || failure.Status() >= 500
	}
	if failure, ok := errors.AsType[*cotal.Error](err); ok {
		return failure.Code == ep.Unavailable || failure.Code == ep.DeadlineExceeded || secret && refused(err)
	}
	coded, _ := errors.AsType[*exit.Error](err)
	return !errors.Is(err, context.Canceled) && (coded == nil || coded.Code == exit.CodeFailed)
}
