package doctorinput

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// Login says how the doctor logs in to the system account of a directory's servers.
type Login struct {
	Env       *space.Env
	Dir       string
	Servers   connect.Servers
	Creds     string // path of a credential; "" means the login in the URL, or else the directory's credential
	Anonymous bool   // connect without a login
}

// OfDirectory reports whether the login uses the directory's credential.
func (l Login) OfDirectory() bool { return l.Creds == "" && !l.Servers.HasLogin() && !l.Anonymous }

// Renew renews the directory's system credentials, if the login uses them and they are due. [Login.Dial] reports any errors. ct may be nil.
func (l Login) Renew(ct *contract.Contract) {
	if !l.OfDirectory() {
		return
	}
	if servers, err := l.Running(l.Env.Context); err == nil {
		space.RenewDoctor(l.Env, space.On(servers, l.Dir, ""), ct)
	}
}

const hintLogin = "name one with --creds FILE, --context NAME or a login in the URL of --server, or the space directory with --dir D"

// ErrNeedsLogin says that the server has refused a client without a login.
var ErrNeedsLogin = errors.New("the server needs a login")

// ErrNoBroker says that no server is named, and none runs on the directory.
var ErrNoBroker = errors.New("no broker is running")

// Credential returns the path of the credential.
func (l Login) Credential(ct *contract.Contract) (string, error) {
	if l.Creds != "" {
		return l.Creds, nil
	}
	d, err := keydir.Open(l.Dir)
	if err != nil {
		return "", exit.Failed(fmt.Errorf("no system credential: %w", err), hintLogin)
	}
	if ct.Roles[contract.RoleDoctor] == "" {
		return "", exit.Failed(fmt.Errorf("no system credential: contract %s has no profile with the role doctor", ct.Name),
			"add that role to the contract, or name a system user with --creds FILE")
	}
	return space.SystemCreds(d, ct, contract.RoleDoctor)
}

// Running returns l.Servers. If that has no URL, Running fills in the URL of the broker that now runs on the directory.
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
		hint := "start it with cotalctl broker run, or name one with --server URL"
		if found := condition.Find(condition.NoServer, condition.Facts{Dir: d, Reaches: condition.Nothing}); len(found) > 0 {
			hint = cmp.Or(found[0].Remedy, hint)
		}
		return servers, exit.Failed(fmt.Errorf("%w on %s", ErrNoBroker, show.Path(l.Dir)), hint)
	}
	servers.URLs = running.URL
	return servers, nil
}

// options returns the options for a connection that may last for many rounds of --watch.
func options(servers connect.Servers, login ...nats.Option) []nats.Option {
	own := []nats.Option{nats.Name(ClientName), nats.DontRandomize(), connect.Quiet(), lasting.UntilRefused}
	return lasting.Options(servers.Within(slices.Concat(login, own)...)...)
}

// Dial connects as the doctor. ct is needed only for the directory's credential.
func (l Login) Dial(ctx context.Context, ct *contract.Contract) (*nats.Conn, error) {
	if l.Creds == "" && !l.OfDirectory() {
		nc, err := connect.To(ctx, l.Servers.URLs, options(l.Servers, connect.AllowedInbox)...)
		if err != nil && l.Anonymous && natserr.Is(err, nats.ErrAuthorization) {
			return nil, exit.Failed(fmt.Errorf("no system credential: %w", ErrNeedsLogin), hintLogin)
		}
		if err != nil {
			return nil, connect.Explained("server "+connect.Redacted(l.Servers.URLs), err)
		}
		return nc, nil
	}
	creds, err := l.Credential(ct)
	if err != nil {
		return nil, err
	}
	user, connectBytes, err := connect.Unexpired(creds, l.Env.Now())
	if errors.Is(err, connect.ErrExpired) {
		return nil, space.ExpiredSystem(err, l.Dir)
	} else if err != nil {
		return nil, err
	}
	servers, err := l.Running(ctx)
	if err != nil {
		return nil, err
	}
	nc, err := connect.To(ctx, servers.URLs, options(servers, user...)...)
	if err == nil {
		return nc, nil
	}
	margin := cmp.Or(ct, &contract.Contract{}).Broker.Margin
	err = connect.NotConnected("server "+connect.Redacted(servers.URLs), err, connectBytes+len(ClientName), margin)
	if l.OfDirectory() {
		d, _ := record.OpenIfMade(l.Dir)
		err = space.ExplainRefusedLogin(d, servers.URLs, err)
	}
	return nil, err
}
