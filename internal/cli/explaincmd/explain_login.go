package explaincmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/natsctx"
	"github.com/cotalctl/cotalctl/internal/core/calls"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/explain"
	"github.com/cotalctl/cotalctl/internal/tool/explain/evidence"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// reached is asked, for a question that has no answer without the server.
func (c *ExplainCmd) reached(a *app.App, call calls.Call) (*explain.User, *evidence.Server, error) {
	u, server, err := c.asked(a, call)
	if err != nil || server == nil || server.Failure == nil {
		return u, server, err
	}
	line := 0
	if c.Creds != "" {
		_, line, _ = connect.File(c.Creds) // it has just been read
	}
	return nil, nil, connect.NotConnected("connect to "+cmp.Or(connect.Redacted(c.Server), "the servers of "+c.Context), server.Failure, line, 0)
}

// asked finds the user that the flags name, and logs in to the server if there is one. If a .creds file's seed does not match its JWT, it
// prints that and returns exit.ErrFindings. The caller closes the server.
func (c *ExplainCmd) asked(a *app.App, call calls.Call) (*explain.User, *evidence.Server, error) {
	if !c.NamesServers() {
		u, err := c.userInFiles(a, evidence.Login{})
		return u, nil, err
	}
	login, err := c.login(a)
	if err != nil {
		return nil, nil, err
	}
	u, err := c.userInFiles(a, login)
	if err != nil {
		return nil, nil, err
	}
	if c.Creds != "" {
		if login.Servers.Options, err = login.Servers.As(c.Creds, time.Time{}); err != nil {
			return nil, nil, err
		}
	}
	// With --user, the login may be somebody else's, such as one of the system account.
	own := c.User == "" || login.UserIn(u.Input) == u.User
	if own {
		login.Inboxes = u.Inboxes()
	}
	login.Inboxes = append(login.Inboxes, c.InboxPrefix)
	if stream := evidence.StreamOf(call); stream != "" {
		login.Streams = []string{stream}
	}
	server := evidence.Connect(a.Ctx, login)
	server.Foreign = !own
	if own {
		server.Client = login.Client
	}
	switch {
	case server.Failure != nil:
	case own:
		u.Heard(server)
	case !server.System() && a.Ctx.Err() == nil:
		server.Close()
		return nil, nil, exit.Failed(fmt.Errorf("the server has not admitted this login as %s or as a user of the system account", c.User),
			"give one of those in --server or --context; another login says nothing about this user")
	}
	return u, server, a.Ctx.Err()
}

// login returns the servers of the flags, with the login of a context unless --creds replaces it.
func (c *ExplainCmd) login(a *app.App) (l evidence.Login, err error) {
	l.Signs = c.Creds != ""
	ask := c.Ask(workspace.Named, c.Timeout)
	logsIn := c.Context != "" && c.Creds == ""
	if logsIn {
		ask = flags.BeforeLogin(ask)
	}
	if l.Servers, err = a.Work.Servers(a.Ctx, ask); err != nil || !logsIn {
		return l, err
	}
	context, err := flags.ReadContextLogin(a.Ctx, c.Context, c.Server, "", natsctx.OfAPI...)
	if err != nil {
		return l, err
	}
	l.Client.API, l.Client.Inbox = context.Client()
	l.Servers.URLs, l.Servers.Options = context.URLs, append(context.Options, l.Servers.Options...)
	l.Secret = context.Secret()
	l.Signs = !context.Anonymous() && !l.Servers.HasLogin() && l.Secret == nil
	return l, nil
}

// userInFiles returns the user of --creds or --user, or else the one who has the login.
func (c *ExplainCmd) userInFiles(a *app.App, login evidence.Login) (*explain.User, error) {
	if c.Creds != "" {
		return c.userOfCredential(a)
	}
	s := &input.Input{Now: a.Now()}
	if c.User != "" || len(c.In) > 0 {
		var err error
		if s, err = c.open(a, c.In...); err != nil {
			return nil, err
		}
	}
	if c.User != "" {
		return explain.Named(s, c.User, c.Set)
	}
	if u := login.UserIn(s); u != nil {
		return &explain.User{User: u, Input: s}, nil
	}
	return explain.Stranger(s, login.Name()), nil
}

func (c *ExplainCmd) userOfCredential(a *app.App) (*explain.User, error) {
	if err := refuseFor(a, "a credential file", "user", "set"); err != nil {
		return nil, err
	}
	data, err := source.ReadFile(c.Creds)
	if err != nil {
		return nil, err
	}
	if d, ok := explain.Unusable(show.Name(c.Creds), data); ok {
		return nil, cmp.Or[error](a.Decide(d, c.JSON()), exit.ErrFindings)
	}
	s, err := c.open(a, append([]string{c.Creds}, c.In...)...)
	if err != nil {
		return nil, err
	}
	return explain.OfFile(s, show.Name(c.Creds))
}
