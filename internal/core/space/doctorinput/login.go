package doctorinput

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Login is the way into the system account of a directory's servers.
type Login struct {
	Env     *space.Env
	Dir     string
	Servers connect.Servers
	Creds   string // "" is the login in the URL, or else the directory's credential
}

// OfDirectory reports whether it uses the directory's credential.
func (l Login) OfDirectory() bool { return l.Creds == "" && !l.Servers.HasLogin() }

// Renew renews the directory's system credentials, if they are used and due. It leaves errors to the connect.
func (l Login) Renew() {
	if !l.OfDirectory() {
		return
	}
	if servers, err := l.Running(l.Env.Context); err == nil {
		space.RenewSystem(l.Env, space.On(servers, l.Dir, ""))
	}
}

// Credential returns the path of the credential.
func (l Login) Credential(ct *contract.Contract) (string, error) {
	if l.Creds != "" {
		return l.Creds, nil
	}
	d, err := keydir.Open(l.Dir)
	if err != nil {
		return "", exit.Failed(fmt.Errorf("no system credential: %w", err),
			"name one with --creds FILE, --context NAME or a login in the URL of --server, or the space directory with --dir D")
	}
	return space.SystemCreds(d, ct, contract.RoleDoctor)
}

// Running returns the servers. If they have no URL, they get that of the broker that runs on the directory now.
func (l Login) Running(ctx context.Context) (connect.Servers, error) {
	servers := l.Servers
	if servers.URLs != "" {
		return servers, nil
	}
	d, err := keydir.Open(l.Dir)
	if err != nil {
		return servers, exit.Failed(fmt.Errorf("no server: %w", err), "name one with --server URL")
	}
	running, err := d.RunningBroker(ctx)
	if err := cmp.Or(ctx.Err(), err); err != nil { // report an interruption, not the lock's timeout
		return servers, err
	}
	if running == nil {
		return servers, exit.Failed(fmt.Errorf("no broker is running on %s", show.Path(l.Dir)),
			"start it with cotalctl broker run, or name one with --server URL")
	}
	servers.URLs = running.URL
	return servers, nil
}

// Dial connects as the doctor.
func (l Login) Dial(ctx context.Context, ct *contract.Contract) (*nats.Conn, error) {
	if l.Creds == "" && l.Servers.HasLogin() {
		nc, err := connect.To(ctx, l.Servers.URLs, l.Servers.Within(nats.Name(ClientName), connect.Quiet(), connect.AllowedInbox)...)
		if err != nil {
			return nil, connect.Explained("server "+connect.Redacted(l.Servers.URLs), err)
		}
		return nc, nil
	}
	creds, err := l.Credential(ct)
	if err != nil {
		return nil, err
	}
	user, line, err := connect.Unexpired(creds, l.Env.Now())
	if errors.Is(err, connect.ErrExpired) {
		return nil, space.ExpiredSystem(err, l.Dir)
	} else if err != nil {
		return nil, err
	}
	servers, err := l.Running(ctx)
	if err != nil {
		return nil, err
	}
	nc, err := connect.To(ctx, servers.URLs, servers.Within(append(user, nats.Name(ClientName), connect.Quiet())...)...)
	if err != nil {
		return nil, connect.NotConnected("server "+connect.Redacted(servers.URLs), err, line+len(ClientName), ct.Broker.Margin)
	}
	return nc, nil
}
