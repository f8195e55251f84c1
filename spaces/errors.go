package spaces

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// The kinds of errors, for [errors.Is]. An error has at most one. If it has none, the context has ended, or a file or a server has failed.
var (
	// ErrInvalid is for a request that is wrong as it stands: an unknown profile or user, a missing or bad parameter, a faulty policy.
	ErrInvalid = errors.New("invalid request")
	// ErrNoSpace is for a directory or space that has not been made.
	ErrNoSpace = errors.New("no such space")
	// ErrRefused is for what makes a command exit with 3: servers that are not fit (one that is down among several too), a
	// risky change, drift, a revoked key. It is also for a TLS certificate that either side does not accept.
	ErrRefused = errors.New("refused")
	// ErrUnreachable is for servers that do not answer. Trying again later can help.
	ErrUnreachable = errors.New("no server can be reached")
	// ErrBusy is for a directory that another call or command has kept locked for too long. Trying again later can help.
	ErrBusy = errors.New("the directory is in use")
)

// Error is the type of every error of this package. It never shows a seed or a JWT. [errors.Is] finds its kind, or the error of a context
// that has ended. For a faulty policy or parameter, [errors.As] finds [github.com/cotalctl/cotalctl/matrix.Problems].
type Error struct {
	// Hint says what to do, or is "". Like some messages, it is worded for the command line: --set stands for User.Params, and --space
	// for the name of the space.
	Hint string
	// Notes are the lines that [Config.Notes] got during the call. If the servers are not fit, they name the failed checks.
	Notes []string

	text   string
	causes []error
}

// Error returns the message without the hint.
func (e *Error) Error() string { return e.text }

// Unwrap returns the kind, and the problems of a file or a parameter.
func (e *Error) Unwrap() []error { return e.causes }

// public converts an error of the commands' code. It returns nil for nil. The error itself is not kept, since it may quote a secret.
func public(ctx context.Context, err error, notes []string) error {
	if err == nil {
		return nil
	}
	e := &Error{Notes: notes}
	if all, ok := errors.AsType[problem.Problems](err); ok {
		e.causes = append(e.causes, problem.Problems(slice.Map(all, redacted)))
	}
	var texts []string
	for _, line := range show.ErrorLines(err) {
		texts = append(texts, line.Text)
		if e.Hint == "" {
			e.Hint = problem.Redact(line.Hint)
		}
	}
	e.text = problem.Redact(strings.Join(texts, "; "))
	if ctx.Err() != nil {
		e.causes = append(e.causes, ctx.Err())
	} else if kind := kindOf(err); kind != nil {
		e.causes = append(e.causes, kind)
	}
	return e
}

func redacted(p *problem.Problem) *problem.Problem {
	p = new(*p)
	for _, text := range []*string{&p.Pos.File, &p.What, &p.Got, &p.Want, &p.Hint, &p.About} {
		*text = problem.Redact(show.Name(*text))
	}
	return p
}

func kindOf(err error) error {
	_, faulty := errors.AsType[problem.Problems](err)
	switch code := jobs.CodeOf(err); {
	case errors.Is(err, keydir.ErrNotMade), errors.Is(err, record.ErrNoSpace):
		return ErrNoSpace
	case errors.Is(err, keydir.ErrLocked), errors.Is(err, state.ErrLeased):
		return ErrBusy
	case code == exit.CodeFindings, distrusted(err):
		return ErrRefused
	case code == exit.CodeUsage, faulty:
		return ErrInvalid
	case unreachable(err):
		return ErrUnreachable
	}
	return nil
}

func unreachable(err error) bool {
	cause := connect.Cause(err)
	_, network := errors.AsType[*net.OpError](cause)
	return network || errors.Is(cause, nats.ErrNoServers) || errors.Is(cause, nats.ErrTimeout) || natserr.TimedOut(cause) ||
		errors.Is(err, doctorinput.ErrNoBroker)
}

func distrusted(err error) bool {
	cause := connect.Cause(err)
	_, ours := errors.AsType[*tls.CertificateVerificationError](cause)
	alert, ok := errors.AsType[*net.OpError](cause)
	return ours || ok && alert.Op == "remote error" || natserr.LeftAfterHandshake(cause) // the alert can be lost
}
