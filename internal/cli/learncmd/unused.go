package learncmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// unusedFlags are the flags of learn that only --unused takes.
type unusedFlags struct {
	Creds      string         `type:"path" help:"Credential to watch with. Default: the user in --server." placeholder:"FILE"`
	Account    string         `help:"For the users of a policy: the name of the watcher's account in that policy." placeholder:"NAME"`
	Servers    uint16         `help:"Number of servers that must answer. Default: what the server and the files imply." placeholder:"N"`
	Timeout    flags.WaitFlag `default:"5s" help:"Longest wait for a server. Default: 5s." placeholder:"DURATION"`
	AcceptLoss bool           `help:"Also watch where a consumer may deliver to the watcher, which can lose that message."`
	flags.InputFlags
}

// refuseOtherModes rejects flags that belong to another mode of learn.
func (c *LearnCmd) refuseOtherModes(a *app.App, log bool) error {
	const hint = "leave it out"
	if c.Unused {
		return a.RefuseFlags("does not apply to --unused", hint, "policy", "profile", "set", "listen", "check", "yes", "grant",
			"user", "in", "list-user", "coarse")
	}
	err := a.RefuseFlags("needs --unused", hint, "creds", "account", "servers", "timeout", "space", "dir", "contract", "topology",
		"accept-loss")
	if err != nil {
		return err
	}
	if log {
		return a.RefuseFlags("does not apply to a log; a program follows --", hint,
			"server", "context", "listen", "for", "tlsca", "tlscert", "tlskey", "tlsfirst")
	}
	return a.RefuseFlags("needs a log", hint, "user", "in")
}

func (c *LearnCmd) unused(a *app.App) error {
	const usage = "cotalctl learn --unused creds/ --for 24h --server URL --creds watcher.creds"
	if !c.NamesServers() || c.For == 0 {
		return exit.Usage(errors.New("--unused needs --server and --for"), usage)
	}
	s, err := c.Watch.Open(a, c.Args...)
	if err != nil {
		return err
	}
	if len(s.Users) == 0 {
		return exit.Usage(errors.New("found no users whose grants could be watched"), usage)
	}
	servers, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Named, c.Watch.Timeout))
	if err != nil {
		return err
	}
	w, err := unused.Start(a.Ctx, s, unused.Options{Account: c.Watch.Account, Servers: int(c.Watch.Servers), Now: a.Now,
		AcceptLoss: c.Watch.AcceptLoss,
		Timeout:    c.Watch.Timeout.Duration(), Dial: func(opts ...nats.Option) (*nats.Conn, error) { return c.dialWatcher(a, servers, opts) }})
	if err != nil {
		return err
	}
	span := c.For.Duration()
	fmt.Fprintf(a.Stderr, "cotalctl: watching account %s for %s; Ctrl-C prints the result so far\n",
		textfmt.Clean(w.Account()), unused.Span(span))
	fmt.Fprintln(a.Stderr, `cotalctl: note: the first request to a watched subject without a service times out, instead of "no responders"`)
	fmt.Fprintln(a.Stderr, "cotalctl: note: a pull consumer may deliver to the watcher if its client has gone "+
		"and used a custom inbox prefix that the files do not show")
	report := w.Run(a.Ctx, time.Tick(min(max(span/20, time.Second), 30*time.Second)), time.After(span))
	if err := a.Print(c.JSON(), report, func() { report.Write(a.Screen()) }); err != nil {
		return err
	}
	if report.Complete && report.Count(unused.Nobody) > 0 {
		return exit.ErrFindings
	}
	return app.PartialAnswer(report.Partial)
}

func (c *LearnCmd) dialWatcher(a *app.App, servers connect.Servers, more []nats.Option) (*nats.Conn, error) {
	opts, err := servers.As(c.Watch.Creds, time.Now(), more...)
	if err != nil {
		return nil, err
	}
	nc, err := connect.To(a.Ctx, servers.URLs, opts...)
	what := "connect to " + connect.Redacted(servers.URLs)
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return nil, exit.Failed(fmt.Errorf("%s: %w", what, err), "name a user of the account with --creds FILE, or in the URL")
	case err != nil && a.Ctx.Err() == nil:
		return nil, connect.Explained(what, err)
	}
	return nc, err
}
