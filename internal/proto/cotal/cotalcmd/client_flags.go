package cotalcmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// clientFlags are for commands that join a space with only a credential file.
type clientFlags struct {
	Creds string `required:"" type:"path" help:"Credential file, invitation or secret, from principal activate or endpoint add." placeholder:"FILE"`
	reachFlags

	dir string // the space directory of a command that has one
}

// reachFlags say where a space is.
type reachFlags struct {
	Plane                 string         `group:"Connection:" env:"COTALCTL_PLANE" help:"URL of the plane's exchange, which a secret needs." placeholder:"URL"`
	PlaneCA               string         `group:"Connection:" name:"plane-ca" help:"CA certificates that the plane is checked against. Default: the system's." placeholder:"FILE"`
	Timeout               flags.WaitFlag `group:"Connection:" default:"15s" help:"Longest wait for an answer. Default: 15s." placeholder:"DURATION"`
	flags.ConnectionFlags `set:"server_help=Server URLs, or a join link. Default: those that the credential file names."`
}

// connect connects as the credential's principal. The caller closes the connection.
func (f clientFlags) connect(a *app.App, more ...cotal.Option) (*cotal.Conn, error) {
	text, err := f.read()
	if err != nil {
		return nil, err
	}
	warn := func(err error) { fmt.Fprintln(a.Stderr, "cotalctl: warning:", err) }
	conn, err := f.connectWith(a, text, append([]cotal.Option{warnOfPause(warn)}, more...)...)
	return conn, clientError(err)
}

// planeOptions are for a connection that asks the plane itself.
func (f reachFlags) planeOptions() ([]cotal.Option, error) {
	roots, err := flags.ReadCAs(f.PlaneCA, "--plane-ca")
	options := []cotal.Option{cotal.PlaneTLS(&tls.Config{RootCAs: roots})}
	if f.Plane != "" {
		return append(options, cotal.Plane(f.Plane)), cmp.Or(err, api.CheckURL(f.Plane))
	}
	return options, err
}

func (f clientFlags) read() ([]byte, error) {
	text, err := source.ReadFileUpTo(f.Creds, creds.MaxBytes)
	if decoded, failed := source.Text(f.Creds, text); err == nil && failed == nil { // PowerShell writes UTF-16
		text = decoded
	}
	return text, err
}

// connectWith is connect for the text of the file. Its error has yet to pass [clientError].
func (f clientFlags) connectWith(a *app.App, text []byte, more ...cotal.Option) (_ *cotal.Conn, err error) {
	if _, err := wire.ParseLink(f.Server); err != nil && wire.IsLink(f.Server) {
		return nil, exit.Usage(err, "")
	}
	if isSecret(text) {
		if text, err = f.fetch(a, text); err != nil {
			return nil, err
		}
	}
	if _, err := creds.Parse(text); err != nil {
		return nil, exit.Failed(fmt.Errorf("%s: %w", show.Path(f.Creds), err), "cotalctl principal activate and endpoint add write one")
	}
	servers, err := f.Reach(a, f.dir, workspace.Named, f.Timeout)
	if err != nil {
		return nil, err
	}
	c, err := connect.Through(a.Ctx, servers.URLs, func(dialer nats.Option) (*cotal.Conn, error) {
		return cotal.Connect(servers.URLs, append(slices.Clip(more), cotal.Credentials(text), f.renewal(a), cotal.NATS(servers.Within(dialer)...))...)
	})
	if failure, ok := errors.AsType[*cotal.Error](err); ok {
		return nil, fmt.Errorf("%s: %w", show.Path(f.Creds), failure)
	} else if errors.Is(err, cotal.ErrDropped) {
		return nil, exit.Failed(err, "cotalctl doctor reads the max_control_line of each server")
	} else if err != nil {
		unreachable := natserr.Of(err) == natserr.NoServer
		err = connect.Explained("connect with "+show.Path(f.Creds), err)
		if coded, ok := errors.AsType[*exit.Error](err); ok && !f.NamesServers() && unreachable {
			coded.Hint = "check that the broker runs at the address in the credential file; --server names another"
		}
		return nil, err
	}
	return c, nil
}

// bounded returns a context with the timeout for one request.
func (f reachFlags) bounded(a *app.App) (context.Context, context.CancelFunc) {
	return context.WithTimeout(a.Ctx, f.Timeout.Duration())
}

// clientError adds a message and an exit code to a cotal.Error: 3 for a refusal, 1 for a failure or no answer. Other errors, and nil, pass
// unchanged.
func clientError(err error) error {
	failure, ok := errors.AsType[*cotal.Error](err)
	if !ok {
		return err
	}
	text := strings.Replace(err.Error(), failure.Error(), failure.Message, 1)
	outcome := map[ep.Outcome]string{ep.NotExecuted: "not executed", ep.Executed: "executed"}[failure.Outcome]
	hint := clientHints[failure.Code]
	if outcome == "" {
		outcome, hint = "outcome unknown", "it may have taken effect: find that out before you repeat it"
	} else if failure.Outcome == ep.Executed {
		hint = "" // the hints advise a retry, which would run the command twice
	}
	switch failure.Code {
	case ep.Unavailable, ep.DeadlineExceeded, ep.Cancelled, ep.ResourceExhausted, ep.Internal:
	case ep.PermissionDenied:
		return exit.Refused(fmt.Errorf("refused: %s (%s)", text, outcome), hint)
	default:
		return exit.Refused(fmt.Errorf("refused: %s: %s (%s)", failure.Code, text, outcome), hint)
	}
	return exit.Failed(fmt.Errorf("%s: %s (%s)", failure.Code, text, outcome), hint)
}

var clientHints = map[ep.Code]string{
	ep.Unauthenticated:   "ask the operator of the space for a new credential file",
	ep.ResourceExhausted: "try again later, or send less",
}
