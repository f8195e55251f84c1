package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// Quiet suppresses asynchronous errors. A command reports their effects in its own result.
func Quiet() nats.Option { return nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}) }

// User returns the options to connect with an in-memory credential, using an inbox prefix that it may subscribe to.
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

// File is like [User], but reads a .creds file. It also returns the size of the CONNECT line for a client without a name.
func File(path string) ([]nats.Option, int, error) { return Unexpired(path, time.Time{}) }

// ErrExpired is wrapped by the error about an expired credential file.
var ErrExpired = errors.New("the credential expired")

// Unexpired is [File], but refuses a credential that has expired by now. A server would only say "Authorization Violation".
func Unexpired(path string, now time.Time) ([]nats.Option, int, error) {
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, 0, err
	}
	return UnexpiredText(path, data, now)
}

// UnexpiredText is [Unexpired] for the text of a file.
func UnexpiredText(path string, data []byte, now time.Time) ([]nats.Option, int, error) {
	data = mint.SplitUsers(data)[0] // clients use the first user in a file
	parsed, err := mint.ReadCreds(data)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", show.Path(path), err)
	}
	if at := parsed.Claims.Expires; at != 0 && at <= now.Unix() {
		return nil, 0, exit.Failed(fmt.Errorf("%s: %w at %s", show.Path(path), ErrExpired, textfmt.Stamp(time.Unix(at, 0))), "get a new file")
	}
	return []nats.Option{nats.UserCredentialBytes(data), inboxOf(parsed.Claims)}, mint.ConnectBytes(len(parsed.JWT), ""), nil
}

// Redacted returns a list of URLs without their user names and passwords.
func Redacted(urls string) string {
	parts := strings.Split(urls, ",")
	for i, u := range parts {
		scheme, rest, ok := strings.Cut(u, "://")
		if !ok { // nats.go assumes nats://
			scheme, rest = "", u
		}
		if at := strings.LastIndex(rest, "@"); at >= 0 {
			parts[i] = strings.TrimPrefix(scheme+"://", "://") + rest[at+1:]
		}
	}
	return strings.Join(parts, ",")
}

// NotConnected is like Explained, for a failed connect. line is the size of the CONNECT line in bytes. If that was too long, the error
// names the max_control_line that is needed. A server does not reveal its limit before login (§13.12).
func NotConnected(what string, err error, line, margin int) error {
	want := line + margin
	hint := fmt.Sprintf("set max_control_line to at least %d on every server, and max_connect_line where it is set, or mint a smaller credential; "+
		"cotalctl doctor reads what each server has", want)
	text := strings.ToLower(err.Error())
	switch {
	case strings.Contains(text, "maximum control line exceeded"):
		return exit.Failed(fmt.Errorf("%s: the CONNECT line is larger than the server's max_control_line: it has %d bytes, "+
			"so the limit must be at least %d", what, line, want), hint)
	case natserr.LeftAfterHandshake(err):
	case natserr.ClosedWhileWriting(err):
		return exit.Failed(fmt.Errorf("%s: the server hung up while a CONNECT line of %d bytes was being written: "+
			"it may be larger than its max_control_line", what, line), hint)
	}
	return Explained(what, err)
}

// Explained turns a connect or request error into a one-line message with a hint.
func Explained(what string, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if refused := (*url.Error)(nil); errors.As(err, &refused) && refused.Op == "parse" { // the error text may contain the password
		return exit.Failed(fmt.Errorf("%s: this is not a URL", what), "use nats://HOST:PORT; in a name or password, write special characters as %XX")
	}
	cause := natserr.Of(err)
	return exit.Failed(&explained{what + ": " + cause.What, err}, cause.Hint)
}

// AccountFull reports whether an error of [Explained] says that the account is at its limit of connections.
func AccountFull(err error) bool {
	var e *explained
	return errors.As(err, &e) && natserr.Is(e.cause, nats.ErrMaxAccountConnectionsExceeded)
}

type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }

// Cause returns the original error behind [Explained], or else err. Its text may contain a password.
func Cause(err error) error {
	if e, ok := errors.AsType[*explained](err); ok {
		return e.cause
	}
	return err
}

// Unreachable reports whether a connect failed because no server is there yet, or the one there is silent.
func Unreachable(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	lost := ok && (op.Op == "dial" || op.Timeout() || errors.Is(err, syscall.ECONNRESET))
	return lost || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrNoServers) || errors.Is(err, io.EOF)
}

// Await calls dial until it finds a server, or ctx ends. It logs once that it waits.
func Await(ctx context.Context, log *slog.Logger, servers string, dial func() (*nats.Conn, error)) (*nats.Conn, error) {
	for first := true; ; first = false {
		conn, err := dial()
		if !Unreachable(err) {
			return conn, err
		}
		if first {
			log.Warn("waiting for a server", "url", Redacted(servers), "error", err)
		}
		if err := retry.Sleep(ctx, 250*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// CheckVersion refuses a server whose version got is older than floor, the oldest version that the contract allows.
func CheckVersion(got, floor string) error {
	if floor != "" && semver.Compare("v"+got, "v"+floor) < 0 {
		return exit.Refused(fmt.Errorf("the server version must be at least %s, not %s", floor, got),
			"upgrade nats-server before a space is provisioned on it")
	}
	return nil
}
