// Package doctorcmd is cotalctl doctor.
package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/tool/watch"
)

type DoctorCmd struct {
	Server       string            `group:"Connection:" help:"Server URLs, with USER:PASSWORD@ if the system account has no JWTs. Default: the broker that runs on the directory." placeholder:"URL[,URL…]"`
	Creds        string            `group:"Connection:" type:"path" help:"System-account credential. Default: the directory's doctor credential." placeholder:"FILE"`
	Context      string            `group:"Connection:" help:"Connect with this context of the nats command; --server and --creds override it. Default without a space directory or credential: the selected context." placeholder:"NAME|FILE.json"`
	Servers      int               `help:"Number of servers that must answer. Default: the number that two sources agree on." placeholder:"N"`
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
	Active       bool              `help:"Also connect to each server with the largest credential, and test a message schedule in a temporary stream."`
	ActiveCreds  string            `type:"path" help:"Run the checks of --active with this credential instead of minting one." placeholder:"FILE"`
	EqualConfig  bool              `help:"Require the same configuration file on every server."`
	SingleServer bool              `help:"Require a single server, with no cluster, gateway or leaf node."`
	Verbose      bool              `short:"v" help:"Also print the checks that passed, and every name."`
	flags.TimeoutFlag
	flags.TLSFlags
	flags.DirFlag
	flags.ContractFlags
	Output string `short:"o" enum:"text,json,junit" default:"text" help:"Output format: text, json or junit."`
}

func (DoctorCmd) Help() string {
	return app.ExamplesInSpace("cotalctl doctor") + "\n\n" +
		"For a cluster, give --server, --creds .cotal/creds/doctor.creds, and the number of servers with --servers. " +
		"Without --timeout, it waits up to 30s for a cluster that is settling. Exit 0 all passed, 3 a " +
		"check failed, 1 a check could not run."
}

func (c *DoctorCmd) Run(a *app.App) error {
	if err := c.check(a); err != nil {
		return err
	}
	if mesh.Is(c.Dir) && a.FirstGiven("creds", "context", "from", "contract") == "" && !c.hasPassword() {
		return c.greetMesh(a)
	} else if err := c.chooseContext(a); err != nil {
		return err
	}
	c.implyPolicy(a)
	ct, topology, name, err := c.LoadFor(a, c.Dir, c.Space, space.MustExist)
	if err != nil {
		return err
	}
	if flag := a.FirstGiven("conf", "nsc", "nsc-store", "nsc-keys"); flag != "" && (!ct.Policy || c.Contract == "") {
		return exit.Usage(fmt.Errorf("--%s needs a policy file", flag), "name it with --contract FILE")
	}
	request := doctorinput.Request{Contract: ct, Topology: topology, Space: name, Basis: c.basis(ct, name), Dir: c.Dir,
		Ours: a.Given["dir"] || a.Given["space"] || c.Creds == "" && c.Context == "" && !c.hasPassword(), Creds: c.Creds,
		Servers: c.Servers, Clusters: c.Cluster, Addresses: c.Address, EqualConfig: c.EqualConfig, SingleServer: c.SingleServer,
		Timeout: c.Timeout.Duration(), Active: c.Active, ActiveCreds: c.ActiveCreds}
	if c.From != "" {
		dc, err := doctorinput.New(a.Env(), request)
		if err != nil {
			return err
		}
		snapshot, err := readSnapshot(a, c.From)
		if err != nil {
			return err
		}
		dc.Enforce(c.enforcement(a, ct, dc.InDirectory(), ""))
		report, err := dc.Judge(snapshot)
		if err != nil {
			return err
		}
		return c.finish(a, report)
	}
	if c.Snapshot != "" {
		if err := snapshotTarget(c.Snapshot); err != nil {
			return err
		}
	}
	g := &doctorRounds{cmd: c, app: a, contract: ct, request: request, progress: app.ProgressOf(a.Stderr, os.Getenv)}
	defer g.close()
	if err := g.refresh(); err != nil {
		return err
	}
	if g.began = a.Now(); c.Watch { // reading a large policy must not use up the time for the servers
		if app.Steers(a.Stdout, os.Getenv) { // the live view redraws the whole terminal
			g.progress = &app.ProgressLine{}
		}
		return c.watch(a, g.round)
	}
	report, err := g.round(a.Ctx)
	if report == nil {
		return err
	}
	if shown := c.finish(a, report); err == nil {
		err = shown
	}
	return err
}

// doctorRounds runs the checks repeatedly over one connection, and reconnects if it is lost.
type doctorRounds struct {
	cmd      *DoctorCmd
	app      *app.App
	contract *contract.Contract
	request  doctorinput.Request
	jwts     []string // the directory's JWTs that Case was made from
	*doctorinput.Case
	progress *app.ProgressLine
	nc       *nats.Conn
	began    time.Time // start of the first round; zero after it
}

// refresh renews what is due, and reads the directory again if its accounts have changed.
func (g *doctorRounds) refresh() error {
	g.cmd.Renew(g.app)
	var jwts []string
	if d, _ := space.OpenIfMade(g.request.Dir); d != nil { // doctorinput.New reports errors
		jwts, _ = d.JWTs()
	}
	if g.Case != nil && slices.Equal(jwts, g.jwts) {
		return nil
	}
	next, err := doctorinput.New(g.app.Env(), g.request)
	if err == nil {
		g.Case, g.jwts = next, jwts
	}
	return err
}

// round gathers the facts and checks them once. If it returns both a report and an error, the snapshot could not be written.
func (g *doctorRounds) round(ctx context.Context) (*doctor.Report, error) {
	if g.cmd.Watch {
		if err := g.refresh(); err != nil {
			return nil, err
		}
	}
	if g.nc == nil || !g.nc.IsConnected() {
		g.close()
		nc, err := g.cmd.connect(g.app, g.contract)
		if err != nil {
			return nil, err
		}
		g.nc = nc
	}
	look, err := g.options()
	if err != nil {
		return nil, err
	}
	snapshot, err := g.gather(ctx, look)
	if err != nil {
		return nil, connect.Explained("gather", err)
	}
	g.Enforce(g.cmd.enforcement(g.app, g.contract, g.InDirectory(), cmp.Or(g.cmd.Server, g.nc.ConnectedUrl())))
	report, err := g.Judge(snapshot)
	if g.cmd.Snapshot != "" {
		err = errors.Join(g.cmd.writeSnapshot(g.app, snapshot), err)
	}
	return report, err
}

// gather takes a snapshot. Except with --watch, it waits for servers that are joining and for elections.
func (g *doctorRounds) gather(ctx context.Context, o doctor.Options) (*doctor.Snapshot, error) {
	round := func(o doctor.Options) (*doctor.Snapshot, error) {
		defer g.progress.End()
		return doctor.Gather(ctx, g.nc, o)
	}
	if g.cmd.Watch {
		return round(o)
	}
	return space.GatherSettled(ctx, g.nc, o, round, func(*doctor.Snapshot) bool { return false })
}

// options returns the options for gathering over the current connection.
func (g *doctorRounds) options() (doctor.Options, error) {
	o, err := g.Options(g.nc)
	o.Progress = g.progress.Tell
	if !g.began.IsZero() { // in the first round, --timeout includes the time spent connecting
		o.Timeout = max(o.Timeout/2, o.Timeout-g.app.Now().Sub(g.began))
		g.began = time.Time{}
	}
	return o, err
}

func (g *doctorRounds) close() {
	if g.nc != nil {
		g.nc.Close()
		g.nc = nil
	}
}

func (c *DoctorCmd) connect(a *app.App, ct *contract.Contract) (*nats.Conn, error) {
	opts, err := c.TLSFlags.Options()
	if err != nil {
		return nil, err
	}
	opts = append(opts, nats.Name(doctorinput.ClientName), connect.Quiet())
	if c.Context != "" {
		return c.connectContext(a, opts)
	}
	if c.Creds == "" && c.hasPassword() {
		nc, err := connect.To(a.Ctx, c.Server, slices.Concat(opts, c.Patience(c.Server), []nats.Option{connect.AllowedInbox})...)
		if err != nil {
			return nil, connect.Explained("server "+connect.Redacted(c.Server), err)
		}
		return nc, nil
	}
	creds, err := c.Credential(ct)
	if err != nil {
		return nil, err
	}
	user, line, err := connect.Unexpired(creds, a.Now())
	if errors.Is(err, connect.ErrExpired) {
		return nil, space.ExpiredSystem(err, c.Dir)
	} else if err != nil {
		return nil, err
	}
	url, err := c.URL(a)
	if err != nil {
		return nil, err
	}
	opts = append(opts, c.Patience(url)...)
	nc, err := connect.To(a.Ctx, url, append(opts, user...)...)
	if err != nil {
		return nil, connect.NotConnected("server "+connect.Redacted(url), err, line+len(doctorinput.ClientName), ct.Broker.Margin)
	}
	return nc, nil
}

// hasPassword reports whether --server carries a password or token.
func (c *DoctorCmd) hasPassword() bool { return connect.Redacted(c.Server) != c.Server }

// Patience splits the timeout among the servers, so that one frozen server cannot use it all up.
func (c *DoctorCmd) Patience(urls string) []nats.Option {
	wait := c.Timeout.Duration()
	if n := len(strings.Split(urls, ",")); n > 1 {
		wait /= time.Duration(n + 1)
	}
	return []nats.Option{nats.Timeout(wait), connect.Reach(wait)}
}

// Renew renews the directory's system credentials, if the doctor connects with one and they are due. It leaves errors to the connect.
func (c *DoctorCmd) Renew(a *app.App) {
	if c.Creds != "" || c.Context != "" || c.hasPassword() {
		return
	}
	url, err := c.URL(a)
	opts, tlsErr := c.TLSFlags.Options()
	if err == nil && tlsErr == nil {
		space.RenewSystem(a.Env(), space.Request{Dir: c.Dir, Server: url, Options: opts, Timeout: c.Timeout.Duration()})
	}
}

// Credential returns the path of the credential with which the doctor connects.
func (c *DoctorCmd) Credential(ct *contract.Contract) (string, error) {
	if c.Creds != "" {
		return c.Creds, nil
	}
	d, err := keydir.Open(c.Dir)
	if err != nil {
		return "", exit.Failed(fmt.Errorf("no system credential: %w", err),
			"name one with --creds FILE, --context NAME or a login in the URL of --server, or the space directory with --dir D")
	}
	return space.SystemCreds(d, ct, contract.RoleDoctor)
}

// URL is the named server, else the broker that runs on the directory.
func (c *DoctorCmd) URL(a *app.App) (string, error) {
	if c.Server != "" {
		return c.Server, nil
	}
	d, err := keydir.Open(c.Dir)
	if err != nil {
		return "", exit.Failed(fmt.Errorf("no server: %w", err), "name one with --server URL")
	}
	lock, running, err := d.AcquireBroker(a.Ctx, 0)
	if a.Ctx.Err() != nil { // report the interruption, not the lock's timeout
		err = a.Ctx.Err()
		if lock != nil {
			err = errors.Join(err, lock.Release())
		}
	}
	if err != nil {
		return "", err
	}
	if running == nil {
		return "", exit.Failed(errors.Join(fmt.Errorf("no broker is running on %s", show.Path(c.Dir)), lock.Release()),
			"start it with cotalctl broker run, or name one with --server URL")
	}
	return running.URL, nil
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
