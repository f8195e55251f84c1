package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/natsctx"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// login is how the doctor connects: with the login of a context if it has one, else as every command does.
type login struct {
	doctorinput.Login
	context  *flags.ContextLogin
	contract *contract.Contract // has the role of the directory's credential
	inbox    string             // of --inbox-prefix
	guessed  bool               // it uses a directory that nobody has named, for servers that may be somebody else's
}

// hasPassword reports whether --server carries a password or token.
func (c *DoctorCmd) hasPassword() bool { return connect.Redacted(c.Server) != c.Server }

// login chooses the servers and the login. A snapshot needs neither.
func (c *DoctorCmd) login(a *app.App) (l login, err error) {
	l.Login = doctorinput.Login{Env: a.Env(), Dir: c.Dir, Creds: c.Creds, Servers: connect.Servers{Expected: c.Servers, Clusters: c.Cluster}}
	l.inbox = c.InboxPrefix
	if c.From != "" {
		return l, nil
	}
	ask := c.AskAll(c.Servers, c.Cluster)
	if ask.Context != "" && !ask.Remember { // the context may be that of other servers than the directory's
		ask.Sources = workspace.Named
	}
	name := cmp.Or(c.Context, c.selectedContext(a))
	if name != "" {
		ask = flags.BeforeLogin(ask)
	}
	if l.Servers, err = a.Work.Servers(a.Ctx, ask); err != nil {
		return l, err
	}
	if name == "" {
		l.Anonymous = l.OfDirectory() && l.Servers.URLs != "" && c.withoutDirectory(a, l.Servers)
		l.guessed = l.OfDirectory() && !l.Anonymous && c.noContract() && !a.Given["dir"]
		return l, nil
	}
	urls := l.Servers.URLs
	if c.Context != "" { // its own URLs may have a login
		urls = c.Server
	}
	if l.context, err = flags.ReadContextLogin(a.Ctx, name, urls, c.Creds); err != nil {
		return l, err
	}
	if d, _ := record.OpenIfMade(c.Dir); d != nil && l.context.Anonymous() && l.refusedWithout(a.Ctx) {
		l.context = nil
	}
	return l, nil
}

// withoutDirectory reports whether the directory has no credential for the servers: there is none, or they are somebody else's and open.
func (c *DoctorCmd) withoutDirectory(a *app.App, servers connect.Servers) bool {
	if a.Given["dir"] || a.Given["space"] {
		return false
	}
	if _, err := keydir.Open(c.Dir); err != nil || !c.noContract() {
		return errors.Is(err, keydir.ErrNotMade)
	}
	info, err := c.greet(a, servers)
	return err == nil && !info.NeedsLogin
}

// selectedContext returns the nats command's current context, if neither a flag nor a space directory says how to log in.
func (c *DoctorCmd) selectedContext(a *app.App) string {
	if c.Context != "" || c.Creds != "" || c.hasPassword() || a.Given["dir"] || a.Given["space"] {
		return ""
	}
	if _, err := keydir.Open(c.Dir); !errors.Is(err, keydir.ErrNotMade) { // other errors are reported when the directory is read
		return ""
	}
	name := cmp.Or(os.Getenv("NATS_CONTEXT"), natsctx.Selected())
	if name != "" {
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: note: there is no space directory %s: connecting with the context %s of the nats command",
			show.Path(c.Dir), name))
	}
	return name
}

// refusedWithout reports whether the servers want a login that the context lacks. Its certificate may be the login, so only they can tell.
func (l login) refusedWithout(ctx context.Context) bool {
	nc, err := l.viaContext(ctx)
	if err == nil {
		nc.Close()
	}
	return natserr.Is(err, nats.ErrAuthorization)
}

func (l login) viaContext(ctx context.Context) (*nats.Conn, error) {
	servers := l.Servers
	servers.URLs, servers.Options = l.context.URLs, slices.Concat(l.context.Options, servers.Options)
	return connect.To(ctx, servers.URLs, servers.Within(nats.Name(doctorinput.ClientName), connect.Quiet(), connect.AllowedInbox)...)
}

func (l login) dial(ctx context.Context) (nc *nats.Conn, err error) {
	if l.context == nil {
		nc, err = l.Dial(ctx, l.contract)
		err = l.withHint(err)
	} else if nc, err = l.viaContext(ctx); err != nil {
		err = cmp.Or(ctx.Err(), l.context.Refused(err))
	}
	if err == nil {
		connect.ChooseInbox(ctx, nc, l.inbox)
	}
	return nc, err
}

// withHint says which login a server has refused, where the usual hint about credential files does not fit.
func (l login) withHint(err error) error {
	switch {
	case err == nil || !natserr.Is(connect.Cause(err), nats.ErrAuthorization):
		return err
	case l.Servers.HasLogin():
		return exit.Failed(errors.New(err.Error()), "check the name and password in --server; cotalctl explain 'Authorization Violation' --server URL --in FILE compares them")
	case l.guessed:
		return exit.Failed(errors.New(err.Error()), "that was the credential in "+show.Path(l.Dir)+"; for another broker, give --creds, --context or USER:PASSWORD@ in --server")
	}
	return err
}

func (l login) renew() {
	if l.context == nil {
		l.Renew(l.contract)
	}
}
