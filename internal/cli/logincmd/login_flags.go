package logincmd

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// accessFlags name a logins file and its servers.
type accessFlags struct {
	Logins   string `help:"Logins file that the callout serves. Default: the plane's, else logins.yaml." placeholder:"FILE"`
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the logins file's." placeholder:"NAME|FILE|DIR"`
	Space    string `help:"Space. Default: the logins file's, or the directory's only one." placeholder:"NAME"`
	flags.DirFlag
	Keys  string `help:"The service's keys, which name the accounts. Default: the directory, else callout/keys.json." placeholder:"FILE"`
	Creds string `group:"Connection:" help:"System-account credential, or nkey seed. Default: the directory's." placeholder:"FILE"`
	//lint:ignore SA5008 kong reads each set
	flags.OwnServerFlags `set:"server_help=Server URLs, which may hold a system user. Default: the directory's broker, else those that are remembered." set:"timeout=5s" set:"timeout_help=Longest wait for a server. Default: 5s."`
	flags.OutputFlag
}

type accessAnswer interface {
	Write(io.Writer)
	ExitCode() int
}

// need asks to read the directory. paths are the command's own files.
func (f *accessFlags) need(paths ...*string) flags.Need {
	return flags.Need{Access: state.Reads, Paths: append(paths, &f.Logins, &f.Contract, &f.Keys, &f.Creds)}
}

// answer connects to the servers, calls ask and prints its result.
func (f accessFlags) answer(a *app.App, c access.Config, ask func(*access.Session) (accessAnswer, error)) error {
	c.Dir, c.Env, c.Now, c.Observer, c.Timeout = f.Dir, a.Env(), a.Now, f.Creds, f.Timeout.Duration()
	if err := f.readFiles(a, &c); err != nil {
		return err
	}
	servers, err := a.Work.Servers(a.Ctx, f.AskAll(0, nil))
	if err != nil {
		return err
	}
	if servers, err = (doctorinput.Login{Dir: f.Dir, Servers: servers}).Running(a.Ctx); err != nil {
		return err
	}
	c.Server, c.Options = servers.URLs, servers.Within()
	session, err := access.Open(a.Ctx, c)
	if err != nil {
		return err
	}
	defer session.Close()
	result, err := ask(session)
	if err != nil {
		return err
	}
	return cmp.Or(a.Print(f.JSON(), result, func() { result.Write(a.Stdout) }), exit.With(result.ExitCode()))
}

func (f accessFlags) readFiles(a *app.App, c *access.Config) (err error) {
	file := flags.LoginsFlags{Contract: f.Contract, Space: f.Space, DirFlag: f.DirFlag}
	if file.Logins, err = f.loginsPath(); err != nil {
		return err
	}
	if c.Rules, err = file.Load(a); err != nil {
		return err
	}
	flags.WarnOfConditions(a, f.Dir, c.Rules.Space)
	rec, err := record.Read(f.Dir, c.Rules.Space)
	keep := func(at target.State) {
		if a.Work.State == nil || at.Home == record.Home(f.Dir) {
			c.Records = &at
		}
	}
	if rec.Callout && f.Keys == "" {
		keep(target.State{Home: record.Home(f.Dir), Policy: rec.Space})
	}
	if rec.Plane {
		c.Plane = a.Plane.Ledger(a, f.Dir, rec.Space)
		if c.Writer != "" || c.Kicker != "" || c.AuthTimeout != 0 {
			return exit.Usage(errors.New("--writer-creds, --kicker-creds and --auth-timeout do not apply to a space with a plane"),
				"leave them out: the plane writes the entries, and its evictor drops the connections")
		}
	}
	_, absent := os.Stat(filepath.Join("callout", calloutkeys.KeysFile)) // a service may sign with the directory's own keys
	if err != nil || f.Keys == "" && (rec.Callout || rec.Contract != "" && absent != nil) {
		return err
	}
	keysFile := cmp.Or(f.Keys, filepath.Join("callout", calloutkeys.KeysFile))
	c.Keys, err = calloutkeys.Read(keysFile)
	if err == nil && c.Keys.Topology != c.Rules.Topology.Name {
		file.Topology = c.Keys.Topology
		c.Rules, err = file.Load(a)
	}
	if err != nil {
		return err
	}
	at, found := recordsOf(a, file, c.Keys, keysFile)
	if !found {
		return nil
	}
	keep(at)
	if c.Keys.OperatorMode() {
		c.Remembered, err = nsc.Servers(at)
	} else {
		c.Remembered, err = conf.Servers(at)
	}
	return err
}

func (f accessFlags) loginsPath() (string, error) {
	const name = "logins.yaml"
	if f.Logins != "" {
		return f.Logins, nil
	}
	if _, rec, err := record.Open(f.Dir, f.Space); err == nil && rec.Plane {
		return filepath.Join(f.Dir, "spaces", rec.Space, "plane", name), nil
	}
	if _, err := os.Stat(name); err != nil {
		return "", exit.Usage(errors.New("no logins file was found"), "give --logins FILE, or name a space that has a plane with --dir and --space")
	}
	return name, nil
}
