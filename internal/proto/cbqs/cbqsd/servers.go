package cbqsd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const pluginProfile = "plugin"

// buffering keeps the answers to holders over a reconnect. A late write does no harm, because it names the sequence that it expects.
var buffering = nats.ReconnectBufSize(nats.DefaultReconnectBufSize)

// Servers describes how an instance connects to the NATS servers of its space.
type Servers struct {
	Space string
	// Native is true if Dial has a credential for the account front, where holders send requests over NATS.
	Native bool
	// Dial connects as the plug-in, in the account "store" or "front". The connection reconnects indefinitely.
	Dial func(ctx context.Context, account string) (*nats.Conn, error)
	// Check refuses servers that do not sync every write or whose message size limit is too low. If nil, nothing is checked.
	Check func(ctx context.Context) error
}

// FromDir mints each credential from a space directory, and a new one at each reconnect.
func FromDir(r *servicehandle.Resident) Servers {
	return Servers{Space: r.Name, Native: true, Check: r.CheckStorage, Dial: func(ctx context.Context, account string) (*nats.Conn, error) {
		return r.Dial(ctx, servicehandle.Duty{Profile: pluginProfile, Account: account}, buffering)
	}}
}

// Files are the credentials of an instance that has no space directory.
type Files struct {
	Server, Space string
	Options       []nats.Option
	Contract      *contract.Contract
	Plugin        map[string]string // keyed by account
	Doctor        string
}

var errCredential = errors.New("cannot use the credential")

// FromFiles reads the credentials anew at each reconnect, so that replacing a file renews one.
func FromFiles(f Files) Servers {
	return Servers{Space: f.Space, Native: f.Plugin["front"] != "",
		Dial: func(ctx context.Context, account string) (*nats.Conn, error) {
			if err := f.checkAccount(account); err != nil {
				return nil, unusable(f.Plugin[account], err)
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

// checkAccount refuses a credential for another space or account. Without this check, its requests would just go unanswered.
func (f Files) checkAccount(account string) error {
	text, err := source.ReadFile(f.Plugin[account])
	if err != nil {
		return err
	}
	creds, err := mint.ReadCreds(text)
	if err != nil {
		return err
	}
	pub := creds.Claims.Pub
	may, _ := subject.Read(subject.Texts{Allow: pub.Allow, Deny: pub.Deny}, subject.Texts{})
	if len(pub.Allow) > 0 && may.CanPublish("cbqs."+f.Space+".writer").Allowed != (account == "store") {
		return fmt.Errorf("it is not a credential of the profile %s in the account %s of space %s", pluginProfile, account, f.Space)
	}
	return nil
}

func unusable(file string, err error) error {
	return exit.Failed(fmt.Errorf("%w %s: %w", errCredential, show.Path(file), err), "check --space; cotalctl explain cbqs/serve says how to mint it")
}

func (f Files) dial(ctx context.Context, file string) (*nats.Conn, error) {
	var first nats.Options
	if err := errors.Join(nats.UserCredentials(file)(&first), connect.AllowedInbox(&first)); err != nil {
		return nil, unusable(file, err)
	}
	// The inbox prefix depends on the user's key. If the file now has another key, close the connection; the next term opens a new one.
	closeIfRekeyed := func(conn *nats.Conn) {
		var next nats.Options
		if nats.UserCredentials(file)(&next) == nil && connect.AllowedInbox(&next) == nil && next.InboxPrefix != first.InboxPrefix {
			conn.Close()
		}
	}
	options := slices.Concat([]nats.Option{connect.Rereading(file), nats.CustomInboxPrefix(first.InboxPrefix), nats.Name("cotalctl cbqs"),
		connect.Quiet(), buffering, nats.ReconnectHandler(closeIfRekeyed)}, f.Options)
	conn, err := connect.To(ctx, f.Server, lasting.Options(options...)...)
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(f.Server)+" with "+file, err)
	}
	return conn, nil
}
