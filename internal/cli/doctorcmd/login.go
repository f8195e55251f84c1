package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/nats-io/jsm.go/natscontext"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// login is how the doctor connects: with the login of a context if it has one, else as every command does.
type login struct {
	doctorinput.Login
	context *flags.ContextLogin
}

// hasPassword reports whether --server carries a password or token.
func (c *DoctorCmd) hasPassword() bool { return connect.Redacted(c.Server) != c.Server }

// login chooses the servers and the login. A snapshot needs neither.
func (c *DoctorCmd) login(a *app.App) (l login, err error) {
	l.Login = doctorinput.Login{Env: a.Env(), Dir: c.Dir, Creds: c.Creds, Servers: connect.Servers{Expected: c.Servers, Clusters: c.Cluster}}
	if c.From != "" {
		return l, nil
	}
	ask := c.AskAll(c.Servers, c.Cluster)
	if ask.Context != "" && !ask.Remember { // the context may be that of other servers than the directory's
		ask.Sources = workspace.Named
	}
	if l.Servers, err = a.Work.Servers(a.Ctx, ask); err != nil {
		return l, err
	}
	name := cmp.Or(c.Context, c.selectedContext(a))
	if name == "" {
		return l, nil
	}
	urls := l.Servers.URLs
	if c.Context != "" { // its own URLs may have a login
		urls = c.Server
	}
	if l.context, err = flags.ReadContextLogin(name, urls, c.Creds); err != nil {
		return l, err
	}
	if d, _ := space.OpenIfMade(c.Dir); d != nil && l.context.Anonymous() && l.refusedWithout(a.Ctx) {
		l.context = nil
	}
	return l, nil
}

// selectedContext returns the nats command's current context, if neither a flag nor a space directory says how to log in.
func (c *DoctorCmd) selectedContext(a *app.App) string {
	if c.Context != "" || c.Creds != "" || c.hasPassword() || a.Given["dir"] || a.Given["space"] {
		return ""
	}
	if _, err := keydir.Open(c.Dir); !errors.Is(err, keydir.ErrNotMade) { // other errors are reported when the directory is read
		return ""
	}
	name := cmp.Or(os.Getenv("NATS_CONTEXT"), natscontext.SelectedContext())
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

func (l login) dial(ctx context.Context, ct *contract.Contract) (*nats.Conn, error) {
	if l.context == nil {
		return l.Dial(ctx, ct)
	}
	nc, err := l.viaContext(ctx)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), l.context.Refused(err))
	}
	return nc, nil
}

func (l login) renew() {
	if l.context == nil {
		l.Renew()
	}
}
