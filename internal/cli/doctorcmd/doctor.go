// Package doctorcmd is cotalctl doctor.
package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/watch"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type DoctorCmd struct {
	Creds        string            `group:"Connection:" type:"path" help:"System-account credential. Default: the directory's doctor credential." placeholder:"FILE"`
	Servers      int               `help:"Number of servers that must answer. Default: all that are known." placeholder:"N"`
	Cluster      map[string]int    `help:"Number of servers that must answer in another cluster." placeholder:"NAME=N"`
	Space        string            `help:"Space whose contract sets the requirements. Default: the directory's only one." placeholder:"NAME"`
	Conf         string            `group:"Where the policy was applied:" type:"path" help:"This nats-server configuration. Default: found by apply's records." placeholder:"FILE"`
	Nsc          string            `group:"Where the policy was applied:" help:"This account of an nsc store. Default: found by apply's records." placeholder:"[OPERATOR/]ACCOUNT"`
	NscStore     string            `group:"Where the policy was applied:" type:"path" help:"Directory of the operators. Default: the one that nsc uses." placeholder:"DIR"`
	NscKeys      string            `group:"Where the policy was applied:" type:"path" help:"Key store. Default: the one that nsc uses." placeholder:"DIR"`
	Snapshot     string            `name:"save" aliases:"snapshot" type:"path" help:"Save the collected facts to FILE as a snapshot, even if checks fail." placeholder:"FILE"`
	From         string            `type:"path" help:"Check a snapshot that --save wrote, without connecting." placeholder:"FILE"`
	Watch        bool              `help:"Repeat the checks and show what changes, until Ctrl-C."`
	Every        flags.WaitFlag    `default:"5s" help:"Interval of --watch, at least 1s. Default: ${default}." placeholder:"DURATION"`
	Address      map[string]string `group:"Connection:" help:"Address of a server, if the one that it announces cannot be reached from here." placeholder:"NAME=HOST:PORT"`
	InboxPrefix  string            `group:"Connection:" help:"Inbox prefix that the login may subscribe to. Default: found from its JWT, or by trying." placeholder:"PREFIX"`
	Active       bool              `help:"Also connect to each server with the largest credential, and test a message schedule in a temporary stream."`
	ActiveCreds  string            `type:"path" help:"Run the checks of --active with this credential instead of minting one." placeholder:"FILE"`
	EqualConfig  bool              `help:"Require the same configuration file on every server."`
	SingleServer bool              `help:"Require a single server, with no cluster, gateway or leaf node."`
	Verbose      bool              `short:"v" help:"Also print the checks that passed, and every name."`
	//lint:ignore SA5008 kong reads each set
	flags.OwnServerFlags `set:"server_help=Server URLs, with USER:PASSWORD@ if the system account has no JWTs. Default: the broker that runs on the directory, else those that are remembered." set:"context_help=Connect with this context of the nats command, and its login if it has one; --server and --creds override it. Default without a space directory or credential: the selected context." set:"timeout=2s" set:"timeout_help=Longest wait for answers of servers. Default: 2s."`
	flags.DirFlag
	flags.ContractFlags
	Output string `short:"o" enum:"text,json,junit" default:"text" help:"Output format: text, json or junit."`
}

func (DoctorCmd) Help() string {
	return app.ExamplesInSpace("cotalctl doctor") + "\n\n" +
		"--contract none checks whether any NATS works, with a system login, an ordinary one or none. For a cluster, give --server, --creds .cotal/creds/doctor.creds, and the number of servers with --servers. " +
		"Without --timeout, it waits up to 30s for a cluster that is settling. Exit 0 all passed, 3 a " +
		"check failed, 1 a check could not run."
}

func (c *DoctorCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Reads, Watch: c.Watch, Alone: c.noContract() && (c.Creds != "" || c.hasPassword() || flags.Keyless()),
		Paths:  []*string{&c.Creds, &c.ActiveCreds, &c.Contract, &c.From, &c.Snapshot},
		Target: &workspace.Target{Conf: c.Conf, Nsc: c.Nsc, NscStore: c.NscStore, NscKeys: c.NscKeys}}, c.run)
}

func (c *DoctorCmd) run(a *app.App) error {
	if err := c.check(a); err != nil {
		return err
	}
	if mesh.Is(c.Dir) && a.FirstGiven("creds", "context", "from", "contract") == "" && !c.hasPassword() {
		return c.greetMesh(a)
	}
	login, err := c.login(a)
	if err != nil {
		return err
	}
	request := doctorinput.Request{Basis: "its health alone, without a contract", Dir: c.Dir,
		Ours: a.Given["dir"] || a.Given["space"] || login.context == nil && login.OfDirectory(), Creds: c.Creds,
		Servers: login.Servers.Expected, Clusters: login.Servers.Clusters, Addresses: c.Address, EqualConfig: c.EqualConfig,
		SingleServer: c.SingleServer, Timeout: c.Timeout.Duration(), Active: c.Active, ActiveCreds: c.ActiveCreds,
		Remedies: remedies(a, c.Dir)}
	request.Remedies.Mints = c.noContract() && c.From == "" && login.context == nil && login.OfDirectory()
	switch {
	case !c.noContract():
		err = c.addContract(a, &request)
		login.contract = request.Contract
	case c.From == "" && login.context == nil && login.OfDirectory():
		login.contract, _, _, err = flags.ContractFlags{}.LoadSilently(a, c.Dir, c.Space, record.MustExist)
	}
	if err != nil {
		return err
	}
	if c.From != "" {
		return c.judgeSaved(a, request)
	}
	return c.judgeLive(a, request, login)
}

// remedies returns what hints repeat of the command line.
func remedies(a *app.App, dir string) doctor.Remedies {
	r := doctor.Remedies{Reach: a.Reach(), NATS: a.Repeat("tlsca", "tlscert", "tlskey")}
	if mesh.Is(dir) {
		r.Renew = mesh.Renew
	}
	return r
}

func (c *DoctorCmd) noContract() bool { return c.Contract == flags.NoContract }

// addContract adds what the servers are judged by.
func (c *DoctorCmd) addContract(a *app.App, r *doctorinput.Request) (err error) {
	c.implyPolicy(a)
	if r.Contract, r.Topology, r.Space, err = c.LoadSilently(a, c.Dir, c.Space, record.MustExist); err != nil {
		return err
	}
	if flag := a.FirstGiven("conf", "nsc", "nsc-store", "nsc-keys"); flag != "" && (!r.Contract.Policy || c.Contract == "") {
		return exit.Usage(fmt.Errorf("--%s needs a policy file", flag), "name it with --contract FILE")
	}
	r.Basis = r.BasisOf(c.Contract)
	if !a.Given["contract"] && !r.Contract.Policy && r.Space == "" && !r.Ours {
		r.Basis += ", the default (for any other NATS, give --contract none)"
	}
	if file := c.Unapplied(r.Contract); file != "" {
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: note: judging by %s, not by %s; for that, add --contract %s", r.BasisOf(""), file, show.Word(file)))
	}
	return nil
}

func (c *DoctorCmd) judgeSaved(a *app.App, request doctorinput.Request) error {
	dc, err := doctorinput.New(a.Env(), request)
	if err != nil {
		return err
	}
	snapshot, err := readSnapshot(a, c.From)
	if err != nil {
		return err
	}
	report, err := dc.Judge(snapshot, c.applied(a, request.Contract, dc.InDirectory(), connect.Servers{Offline: true, Expected: c.Servers}))
	if err != nil {
		return err
	}
	return c.finish(a, report)
}

func (c *DoctorCmd) judgeLive(a *app.App, request doctorinput.Request, login login) error {
	if c.Snapshot != "" {
		if err := snapshotTarget(c.Snapshot); err != nil {
			return err
		}
	}
	progress := app.ProgressOf(a.Stderr, os.Getenv)
	if c.Watch && app.Steers(a.Stdout, os.Getenv) { // the live view redraws the whole terminal
		progress = &app.ProgressLine{}
	}
	rounds := &doctorinput.Rounds{Env: a.Env(), Request: request, Dial: login.dial, Renew: login.renew, Progress: progress.Tell,
		Gathered: progress.End, Watch: c.Watch, Plane: a.Plane.Processes}
	defer rounds.Close()
	if err := rounds.Open(); err != nil {
		return err
	}
	round := func(ctx context.Context) (*doctor.Report, error) { return c.round(ctx, a, rounds, login.Servers) }
	if c.Watch {
		return c.watch(a, round)
	}
	report, err := round(a.Ctx)
	if errors.Is(err, doctorinput.ErrNeedsLogin) && c.noContract() {
		return c.judgeGreeting(a, rounds.Case, login.Servers)
	}
	if cause := connect.Cause(err); report == nil && natserr.ExpiredCertificate(cause) {
		return c.judgeExpired(a, rounds.Case, login.Servers, cause)
	}
	if report == nil {
		rounds.Conditions(condition.Facts{}).Warn(a.Env().Notes)
		return err
	}
	return cmp.Or(err, c.finish(a, report))
}

// round checks the servers once. If it returns both a report and an error, the snapshot could not be written.
func (c *DoctorCmd) round(ctx context.Context, a *app.App, rounds *doctorinput.Rounds, servers connect.Servers) (*doctor.Report, error) {
	report, snapshot, err := rounds.Round(ctx, servers, func(reached connect.Servers) doctorinput.Applied {
		return c.applied(a, rounds.Request.Contract, rounds.InDirectory(), reached)
	})
	if snapshot != nil && c.Snapshot != "" {
		err = errors.Join(c.writeSnapshot(a, snapshot), err)
	}
	return report, err
}

// watch shows what each round finds until a signal arrives. The command then exits with the code of the last round.
func (c *DoctorCmd) watch(a *app.App, round func(context.Context) (*doctor.Report, error)) error {
	ticker := time.NewTicker(c.Every.Duration())
	defer ticker.Stop()
	w := &watch.Watcher{Round: round, Ticks: ticker.C, Now: a.Now}
	switch {
	case c.Output == doctor.FormatJSON:
		w.Show = (&watch.JSON{Out: a.Stdout, Err: a.Stderr}).Show
	case app.Steers(a.Stdout, os.Getenv):
		w.Show = (&watch.Screen{Out: a.Stdout, Every: c.Every.Duration(), Verbose: c.Verbose, Color: app.Colors(a.Stdout, os.Getenv),
			Size: func() (int, int) { return app.TerminalSize(a.Stdout, os.Getenv) }}).Show
	default:
		w.Show = (&watch.Lines{Out: a.Stdout}).Show
	}
	return w.Run(a.Ctx)
}
