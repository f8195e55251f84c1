package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
)

// unusedFlags are the flags of learn that only --unused takes.
type unusedFlags struct {
	Creds      string   `type:"path" help:"Credential to watch with. Default: the user in --server." placeholder:"FILE"`
	Account    string   `help:"For the users of a policy: its name for the watcher's account." placeholder:"NAME"`
	Servers    uint16   `help:"Number of servers that must answer. Default: what the server and the files imply." placeholder:"N"`
	Timeout    waitFlag `default:"5s" help:"Longest wait for a server. Default: 5s." placeholder:"DURATION"`
	AcceptLoss bool     `help:"Also watch where a consumer may deliver to the watcher, which can lose that message."`
	siteFlags
}

// refuseOtherModes rejects flags that belong to another mode of learn.
func (c *learnCmd) refuseOtherModes(a *app, log bool) error {
	const hint = "leave it out"
	if c.Unused {
		return a.refuseFlags("does not apply to --unused", hint, "policy", "profile", "set", "listen", "check", "yes", "grant", "user")
	}
	err := a.refuseFlags("needs --unused", hint, "creds", "account", "servers", "timeout", "space", "dir", "contract", "topology",
		"accept-loss")
	if err != nil {
		return err
	}
	if log {
		return a.refuseFlags("does not apply to a log; a program follows --", hint,
			"server", "listen", "for", "tlsca", "tlscert", "tlskey", "tlsfirst")
	}
	return a.refuseFlags("needs a log", hint, "user")
}

func (c *learnCmd) unused(a *app) error {
	const usage = "cotalctl learn --unused creds/ --for 24h --server URL --creds watcher.creds"
	if c.Server == "" || c.For == 0 {
		return exit.Usage(errors.New("--unused needs --server and --for"), usage)
	}
	s, err := c.Watch.open(a, c.Args...)
	if err != nil {
		return err
	}
	if len(s.Users) == 0 {
		return exit.Usage(errors.New("found no users whose grants could be watched"), usage)
	}
	w, err := unused.Start(a.ctx, s, unused.Options{Account: c.Watch.Account, Servers: int(c.Watch.Servers), Now: a.now,
		AcceptLoss: c.Watch.AcceptLoss,
		Timeout:    c.Watch.Timeout.duration(), Dial: func(opts ...nats.Option) (*nats.Conn, error) { return c.dialWatcher(a, opts) }})
	if err != nil {
		return err
	}
	span := c.For.duration()
	fmt.Fprintf(a.stderr, "cotalctl: watching account %s for %s; Ctrl-C gives the result so far\n",
		textfmt.Clean(w.Account()), unused.Span(span))
	fmt.Fprintln(a.stderr, `cotalctl: note: the first request to a watched subject without a service times out, instead of "no responders"`)
	fmt.Fprintln(a.stderr, "cotalctl: note: a pull consumer may deliver to the watcher if its client has gone "+
		"and used a custom inbox prefix that the files do not show")
	report := w.Run(a.ctx, time.Tick(min(max(span/20, time.Second), 30*time.Second)), time.After(span))
	if err := a.print(c.json(), report, func() { report.Write(a.screen()) }); err != nil {
		return err
	}
	if report.Complete && report.Count(unused.Nobody) > 0 {
		return exit.ErrFindings
	}
	return partialAnswer(report.Partial)
}

func (c *learnCmd) dialWatcher(a *app, more []nats.Option) (*nats.Conn, error) {
	opts, err := c.optionsAs(c.Watch.Creds, c.Watch.Timeout.duration(), more...)
	if err != nil {
		return nil, err
	}
	nc, err := a.dial(c.Server, opts...)
	what := "connect to " + connect.Redacted(c.Server)
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return nil, exit.Failed(fmt.Errorf("%s: %w", what, err), "name a user of the account with --creds FILE, or in the URL")
	case err != nil && a.ctx.Err() == nil:
		return nil, connect.Explained(what, err)
	}
	return nc, err
}
