package cbqsd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/space"
)

const (
	pluginProfile = "plugin"
	dialWait      = 5 * time.Second
)

// Servers is how an instance reaches the NATS servers of its space.
type Servers struct {
	Space string
	// Native says that Dial has a credential for the account front, in which holders ask over NATS.
	Native bool
	// Dial connects as the plug-in, in the account "store" or "front". The connection reconnects without end.
	Dial func(ctx context.Context, account string) (*nats.Conn, error)
	// Check refuses servers that do not sync every write, or take too small messages. Nil asks nothing.
	Check func(ctx context.Context) error
}

// FromDir mints each credential from a space directory, and a new one at each reconnect.
func FromDir(r *space.Resident) Servers {
	return Servers{Space: r.Name, Native: true, Check: r.CheckStorage, Dial: func(ctx context.Context, account string) (*nats.Conn, error) {
		return r.Dial(ctx, space.Duty{Profile: pluginProfile, Account: account})
	}}
}

// Files are the credentials of an instance that has no space directory.
type Files struct {
	Server, Space string
	Options       []nats.Option
	Contract      *contract.Contract
	Plugin        map[string]string // by account
	Doctor        string
}

// ErrNoCredential is the error of Servers.Dial for an account that has no file.
var ErrNoCredential = errors.New("no credential was given for the account")

var errCredential = errors.New("cannot read the credential")

// FromFiles reads the credentials anew at each reconnect, so that replacing a file renews one.
func FromFiles(f Files) Servers {
	return Servers{Space: f.Space, Native: f.Plugin["front"] != "",
		Dial: func(ctx context.Context, account string) (*nats.Conn, error) {
			if f.Plugin[account] == "" {
				return nil, fmt.Errorf("%w %s", ErrNoCredential, account)
			}
			return f.dial(ctx, f.Plugin[account])
		},
		Check: func(ctx context.Context) error {
			conn, err := f.dial(ctx, f.Doctor)
			if err != nil {
				return err
			}
			defer conn.Close()
			return space.CheckStorage(ctx, conn, f.Contract)
		},
	}
}

func (f Files) dial(ctx context.Context, file string) (*nats.Conn, error) {
	var first nats.Options
	if err := errors.Join(nats.UserCredentials(file)(&first), connect.AllowedInbox(&first)); err != nil {
		return nil, exit.Failed(fmt.Errorf("%w %s: %w", errCredential, file, err), "cotalctl mint writes a credential; see cotalctl explain cbqs/serve")
	}
	// The inbox follows from the user's key. A file with another key needs a new connection, which the next term makes.
	closeIfRekeyed := func(conn *nats.Conn) {
		var next nats.Options
		if nats.UserCredentials(file)(&next) == nil && connect.AllowedInbox(&next) == nil && next.InboxPrefix != first.InboxPrefix {
			conn.Close()
		}
	}
	options := slices.Concat([]nats.Option{nats.UserCredentials(file), nats.CustomInboxPrefix(first.InboxPrefix), nats.Name("cotalctl cbqs"),
		nats.Timeout(dialWait), connect.Quiet(), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(), nats.ReconnectWait(retryWait),
		nats.ReconnectHandler(closeIfRekeyed)}, f.Options, []nats.Option{connect.Reach(dialWait)})
	conn, err := connect.Interruptible(ctx, func() (*nats.Conn, error) { return nats.Connect(f.Server, options...) })
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(f.Server)+" with "+file, err)
	}
	return conn, nil
}
