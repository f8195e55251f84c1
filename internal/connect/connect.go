package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
)

// Interruptible ends the wait for a dial when ctx ends. A connection that comes later is closed.
func Interruptible[C interface{ Close() }](ctx context.Context, dial func() (C, error)) (C, error) {
	type outcome struct {
		conn C
		err  error
	}
	done := make(chan outcome, 1)
	go func() {
		conn, err := dial()
		done <- outcome{conn, err}
	}()
	select {
	case o := <-done:
		return o.conn, o.err
	case <-ctx.Done():
		go func() {
			if o := <-done; o.err == nil {
				o.conn.Close()
			}
		}()
		var none C
		return none, ctx.Err()
	}
}

// Quiet keeps asynchronous errors off the terminal: what they mean for a command is in its own result.
func Quiet() nats.Option { return nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}) }

// User connects with a credential in memory, under an inbox prefix that it hears.
func User(cred *mint.Credential) ([]nats.Option, error) {
	text, err := cred.Creds()
	if err != nil {
		return nil, err
	}
	claims, err := jwt.DecodeUserClaims(cred.JWT)
	if err != nil {
		return nil, err
	}
	return []nats.Option{nats.UserCredentialBytes(text), inboxOf(claims)}, nil
}

// File connects with a .creds file as User does, and measures the CONNECT line of a client without a name.
func File(path string) ([]nats.Option, int, error) {
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, 0, err
	}
	data = mint.SplitUsers(data)[0] // as every client does
	parsed, err := mint.ReadCreds(data)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", show.Path(path), err)
	}
	return []nats.Option{nats.UserCredentialBytes(data), inboxOf(parsed.Claims)}, mint.ConnectBytes(len(parsed.JWT), ""), nil
}

// Redacted is a URL list without user information.
func Redacted(urls string) string {
	parts := strings.Split(urls, ",")
	for i, u := range parts {
		scheme, rest, ok := strings.Cut(u, "://")
		if !ok { // nats.go takes it for nats://
			scheme, rest = "", u
		}
		if at := strings.LastIndex(rest, "@"); at >= 0 {
			parts[i] = strings.TrimPrefix(scheme+"://", "://") + rest[at+1:]
		}
	}
	return strings.Join(parts, ",")
}

// NotConnected is Explained for a connect whose CONNECT line has so many bytes: where the server's bound is what refused it, it says what
// the bound must be. What the bound is, no server tells before a login (§13.12).
func NotConnected(what string, err error, line, margin int) error {
	want := line + margin
	hint := fmt.Sprintf("set max_control_line to at least %d on every server, and max_connect_line where it is set, or mint a smaller credential; "+
		"cotalctl doctor reads what each server has", want)
	text := strings.ToLower(err.Error())
	switch {
	case strings.Contains(text, "maximum control line exceeded"):
		return exit.Failed(fmt.Errorf("%s: the CONNECT line is larger than the server's max_control_line, got %d bytes, "+
			"want a max_control_line of at least %d", what, line, want), hint)
	case strings.Contains(text, "connection reset by peer") || strings.Contains(text, "broken pipe"):
		return exit.Failed(fmt.Errorf("%s: the server hung up while a CONNECT line of %d bytes was being written: "+
			"it may be larger than its max_control_line", what, line), hint)
	}
	return Explained(what, err)
}

// Explained turns an error of a connect or a request into one line and what to do about it.
func Explained(what string, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if refused := (*url.Error)(nil); errors.As(err, &refused) && refused.Op == "parse" { // its text has the password, or a part of it
		return exit.Failed(fmt.Errorf("%s: this is no URL", what), "want nats://HOST:PORT; in a name or password write special characters as %XX")
	}
	text, hint, _ := strings.Cut(doctor.Explain(err), "; hint: ")
	return exit.Failed(&explained{what + ": " + text, err}, hint)
}

type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }

// Cause returns the error that [Explained] has put into words, or else err. Its text may hold a password.
func Cause(err error) error {
	if e, ok := errors.AsType[*explained](err); ok {
		return e.cause
	}
	return err
}

// Unreachable reports whether a connect failed because no server is there yet.
func Unreachable(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial" || errors.Is(err, nats.ErrNoServers) || errors.Is(err, io.EOF)
}

// CheckVersion refuses a server below the contract's floor.
func CheckVersion(got, floor string) error {
	if floor != "" && semver.Compare("v"+got, "v"+floor) < 0 {
		return exit.Refused(fmt.Errorf("server version, got %s, want at least %s", got, floor),
			"upgrade nats-server before a space is provisioned on it")
	}
	return nil
}
