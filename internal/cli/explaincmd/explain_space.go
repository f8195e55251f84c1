package explaincmd

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// open reads files, with what the space directory or a mesh adds to them.
func (c *ExplainCmd) open(a *app.App, paths ...string) (*input.Input, error) {
	if c.Creds != "" && len(c.In) == 0 && c.Contract == "" && mesh.Is(c.Dir) {
		if _, err := os.Stat(mesh.Conf(c.Dir)); err == nil {
			paths = append(paths, show.Relative(mesh.Conf(c.Dir)))
		}
	}
	s, err := c.Open(a, paths...)
	if err == nil && s.Contract != nil {
		s.Home = c.home(a, s)
	}
	return s, err
}

// home returns the space of the directory that the input is about, or nil.
func (c *ExplainCmd) home(a *app.App, s *input.Input) *input.Home {
	d, _ := record.OpenIfMade(c.Dir) // reading the input has reported an error
	record, _ := record.Read(c.Dir, s.Contract.SampleSpace)
	if d == nil || record.Contract == "" {
		return nil
	}
	home := &input.Home{Space: record.Space, Reach: a.Repeat("dir"), Accounts: []string{d.SystemAccount()}}
	ids, _ := d.AccountIDs(record.Space) // without them, the advice is that for any NATS
	for _, id := range ids {
		if account, err := d.Account(record.Space, id); err == nil {
			home.Accounts = append(home.Accounts, account.Public)
		}
	}
	if names, _ := d.Spaces(); len(names) > 1 {
		home.Reach += " --space " + record.Space
	}
	home.Provision = doctorinput.ProvisionCommand(s.Contract.Contract, record.Space) + a.Repeat("dir")
	home.Values = func(user string, issuedAt int64) (values []map[string]any) {
		issued, _ := d.Issued(record.Space, time.Time{}) // without a record, the advice says that parameters are missing
		for _, i := range issued {
			if i.User == user && i.IssuedAt == issuedAt {
				values = append(values, i.Values)
			}
		}
		return values
	}
	if record.Plane {
		home.Plane = a.Plane
	}
	return home
}

// doctorOf returns a function that runs the doctor of the input's space once, on the named servers. It renews nothing.
func (c *ExplainCmd) doctorOf(a *app.App, s *input.Input) func() *doctor.Report {
	if s == nil || s.Home == nil || !c.NamesServers() {
		return nil
	}
	return sync.OnceValue(func() *doctor.Report {
		servers, err := a.Work.Servers(a.Ctx, flags.BeforeLogin(c.Ask(workspace.Named, c.Timeout)))
		if err != nil {
			return nil
		}
		servers.URLs = connect.Redacted(servers.URLs)
		servers.Timeout = min(servers.Timeout, doctor.DefaultTimeout)
		env := a.Env()
		env.Notes = io.Discard
		rounds, err := doctorinput.OfSpace(env, c.Dir, s.Home.Space, servers)
		if err != nil {
			return nil
		}
		defer rounds.Close()
		rounds.Renew = func() {}
		rounds.Watch = true // it waits for no election
		rounds.Plane = a.Plane.Processes
		rounds.Request.Remedies.Reach = a.Repeat("dir", "tlsca")
		if c.Server != "" {
			rounds.Request.Remedies.Reach += " --server " + show.Word(servers.URLs)
		}
		report, _, _ := rounds.Round(a.Ctx, servers, nil) // without its report, the causes stay guesses
		return report
	})
}
