package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/overview"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
	"github.com/cotalctl/cotalctl/wire"
)

// viewerFlags are for commands that work as the operator, or with less as a principal.
type viewerFlags struct {
	Creds string `type:"path" help:"Ask as the principal of this credential file or secret. Default: as the operator." placeholder:"FILE"`
	PlaneFlags
	reachFlags
}

func (f viewerFlags) client() clientFlags { return clientFlags{f.Creds, f.reachFlags, f.Dir} }

// checkSpace refuses a credential of another space than --space.
func (f viewerFlags) checkSpace(conn *cotal.Conn) error {
	if f.Space != "" && f.Space != conn.Space() {
		return exit.Usage(fmt.Errorf("the credential is for space %s, not %s", conn.Space(), f.Space), "leave --space out")
	}
	return nil
}

// reside opens the space of the directory, on its running servers.
func (f viewerFlags) reside(a *app.App) (*servicehandle.Resident, error) {
	ask, name := f.Ask(workspace.Remembered, f.Timeout), f.Space
	if wire.IsLink(f.Server) {
		link, err := wire.ParseLink(f.Server)
		if err == nil && (link.Token+link.User+link.Password != "" || cmp.Or(f.Space, link.Space) != link.Space) {
			err = errors.New("the join link must have no login, and name the same space as --space")
		}
		if err != nil {
			return nil, exit.Usage(err, "")
		}
		ask.URL, name = link.Server, link.Space
	}
	if _, _, err := record.Open(f.Dir, name); err != nil {
		return nil, err
	}
	servers, err := workspace.Local(f.Dir).Servers(a.Ctx, ask)
	if err != nil {
		return nil, err
	}
	if servers.URLs, err = workspace.OrBroker(a.Ctx, servers.URLs, f.Dir); err != nil {
		return nil, err
	}
	r, err := servicehandle.Open(a.Env(), space.On(servers, f.Dir, name))
	if err == nil && r.Contract.Profiles["channel-writer"] == nil {
		return nil, exit.Refused(fmt.Errorf("space %s has the contract %s, not Cotal v0.5", r.Name, r.Contract.Name), "cotalctl doctor checks any space")
	}
	return r, err
}

type StatusCmd struct {
	viewerFlags
	flags.OutputFlag
	Watch bool           `help:"Show it again whenever it changes, until Ctrl-C. With -o json, one object a line."`
	Every flags.WaitFlag `default:"2s" help:"With --watch: how often to look. Default: 2s." placeholder:"DURATION"`
}

func (StatusCmd) Help() string {
	return "The exit code is 3 if the plane or the services are down or an operation is unfinished, and 1 if a part could not be read.\n\n" +
		app.Examples("cotalctl status", "cotalctl status --creds alice.creds")
}

func (c *StatusCmd) Run(a *app.App) error {
	if a.Given["every"] && !c.Watch {
		return exit.Usage(errors.New("--every needs --watch"), "")
	} else if c.Creds != "" {
		return c.asPrincipal(a)
	}
	c.Await(a)
	r, err := c.reside(a)
	if err != nil {
		return err
	}
	var plane *api.Client
	if record, _ := record.Read(c.Dir, r.Name); record.Plane { // reside has just read it
		plane = api.Operator(r.Dir.Path(), r.Name)
	}
	o, err := overview.Open(a.Ctx, r, plane)
	if err != nil {
		return err
	}
	defer o.Close()
	return c.show(a.Ctx, a, func(ctx context.Context) *overview.Status { return o.Read(ctx, a.Now(), c.Timeout.Duration()) })
}

func (c *StatusCmd) asPrincipal(a *app.App) error {
	f := c.client()
	warn := func(err error) { fmt.Fprintln(a.Stderr, "cotalctl: warning:", textfmt.Clean(err.Error())) }
	return f.stay(a.Ctx, a, warn, func(conn *cotal.Conn, ready func()) error {
		if err := c.checkSpace(conn); err != nil {
			return err
		}
		text, _ := f.read() // it has just connected with it
		ctx, cancel := context.WithCancelCause(a.Ctx)
		defer cancel(nil)
		if c.Watch {
			ready()
		}
		return c.show(ctx, a, func(ctx context.Context) *overview.Status {
			ctx, done := context.WithTimeout(ctx, c.Timeout.Duration())
			defer done()
			if conn.Err() != nil {
				cancel(conn.Err())
			}
			var expires time.Time
			if !isSecret(text) { // a secret does not expire
				expires = conn.Expires()
			}
			return overview.OfPrincipal(ctx, conn, expires, a.Now())
		})
	})
}

func (c *StatusCmd) show(ctx context.Context, a *app.App, read func(context.Context) *overview.Status) error {
	for shown := ""; ; {
		s := read(ctx)
		if ctx.Err() != nil {
			break
		} else if !c.Watch {
			return c.once(a, s)
		}
		at := s.At
		if s.At = (time.Time{}); app.JSONLine(s) != shown {
			shown, s.At = app.JSONLine(s), at
			if _, err := fmt.Fprintln(a.Stdout, c.frame(a, s)); err != nil {
				return err
			}
		}
		_ = retry.Sleep(ctx, c.Every.Duration()) // the next round sees the end
	}
	if c.Watch && a.Ctx.Err() != nil {
		return nil
	}
	return context.Cause(ctx)
}

// frame is one output of --watch.
func (c *StatusCmd) frame(a *app.App, s *overview.Status) string {
	if c.JSON() {
		return app.JSONLine(s)
	} else if app.IsTerminal(a.Stdout) {
		return "\x1b[H\x1b[2J" + s.Text()
	}
	return textfmt.Stamp(s.At) + "\n" + s.Text()
}

func (c *StatusCmd) once(a *app.App, s *overview.Status) (err error) {
	if c.JSON() {
		err = app.WriteJSON(a.Stdout, s)
	} else {
		_, err = fmt.Fprint(a.Stdout, s.Text())
	}
	switch {
	case err != nil:
		return err
	case !s.Healthy():
		return exit.ErrFindings
	case len(s.Faults) > 0:
		return exit.Failed(errors.New("the status is incomplete"), "cotalctl doctor checks the servers")
	}
	return nil
}
