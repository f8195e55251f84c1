package main

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login/access"
)

// accessFlags name a logins file and its servers.
type accessFlags struct {
	Logins   string `help:"Logins file that the callout serves. Default: the plane's, else logins.yaml." placeholder:"FILE"`
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the logins file's." placeholder:"NAME|FILE|DIR"`
	Space    string `help:"Space. Default: the logins file's, or the directory's only one." placeholder:"NAME"`
	dirFlag
	Keys    string   `help:"The service's keys, which name the accounts. Default: the directory, else callout/keys.json." placeholder:"FILE"`
	Server  string   `group:"Connection:" help:"Server URLs, which may hold a system user. Default: the directory's broker." placeholder:"URL[,URL…]"`
	Creds   string   `group:"Connection:" help:"System-account credential, or nkey seed. Default: the directory's." placeholder:"FILE"`
	Timeout waitFlag `group:"Connection:" default:"5s" help:"A server is silent after this time. Default: ${default}." placeholder:"DURATION"`
	tlsFlags
	outputFlag
}

type accessAnswer interface {
	Write(io.Writer)
	ExitCode() int
}

// answer connects to the servers, calls ask and prints its result.
func (f accessFlags) answer(a *app, c access.Config, ask func(*access.Site) (accessAnswer, error)) (err error) {
	c.Dir, c.Env, c.Now, c.Observer, c.Timeout = f.Dir, a.env(), a.now, f.Creds, f.Timeout.duration()
	if err := f.readFiles(a, &c); err != nil {
		return err
	}
	if c.Options, err = f.options(); err != nil {
		return err
	}
	servers := doctorCmd{Server: f.Server, timeoutFlag: timeoutFlag{f.Timeout}, dirFlag: f.dirFlag}
	if c.Server, err = servers.url(a); err != nil {
		return err
	}
	c.Options = append(c.Options, servers.patience(c.Server)...)
	site, err := access.Open(a.ctx, c)
	if err != nil {
		return err
	}
	defer site.Close()
	result, err := ask(site)
	if err != nil {
		return err
	}
	return cmp.Or(a.print(f.json(), result, func() { result.Write(a.stdout) }), exitWith(result.ExitCode()))
}

func (f accessFlags) readFiles(a *app, c *access.Config) (err error) {
	file := loginsFlags{Contract: f.Contract, Space: f.Space, dirFlag: f.dirFlag}
	if file.Logins, err = f.loginsPath(); err != nil {
		return err
	}
	if c.Rules, err = file.load(a); err != nil {
		return err
	}
	record, err := space.Recorded(f.Dir, c.Rules.Space)
	if record.Plane {
		c.Plane = planeLedger{planeFlags{record.Space, f.dirFlag}, a}
		if c.Writer != "" || c.Kicker != "" || c.AuthTimeout != 0 {
			return exit.Usage(errors.New("--writer-creds, --kicker-creds and --auth-timeout do not apply to a space with a plane"),
				"leave them out: the plane writes the rows, and its evictor drops the connections")
		}
	}
	_, absent := os.Stat(filepath.Join("callout", calloutkeys.KeysFile)) // a service may sign with the directory's own keys
	if err != nil || f.Keys == "" && (record.Callout || record.Contract != "" && absent != nil) {
		return err
	}
	c.Keys, err = calloutkeys.Read(cmp.Or(f.Keys, filepath.Join("callout", calloutkeys.KeysFile)))
	if err == nil && c.Keys.Topology != c.Rules.Topology.Name {
		file.Topology = c.Keys.Topology
		c.Rules, err = file.load(a)
	}
	return err
}

func (f accessFlags) loginsPath() (string, error) {
	const name = "logins.yaml"
	if f.Logins != "" {
		return f.Logins, nil
	}
	if _, record, err := space.OpenRecorded(f.Dir, f.Space); err == nil && record.Plane {
		return filepath.Join(f.Dir, "spaces", record.Space, "plane", name), nil
	}
	if _, err := os.Stat(name); err != nil {
		return "", exit.Usage(errors.New("no logins file"), "give --logins FILE, or name a space that has a plane with --dir and --space")
	}
	return name, nil
}
