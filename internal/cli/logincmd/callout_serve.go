package logincmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type calloutServeCmd struct {
	flags.LoginsFlags
	Keys    string         `default:"callout/keys.json" help:"Keys from callout provision. Default: ${default}." placeholder:"FILE"`
	Reader  string         `name:"reader-creds" aliases:"reader" help:"Credential that reads the entries under must. Default: reader.creds beside the keys." placeholder:"FILE"`
	Metrics string         `aliases:"listen" help:"Serve /metrics, /healthz and /readyz on this address." placeholder:"HOST:PORT"`
	Workers int            `default:"64" help:"Logins that are decided at once. Default: ${default}." placeholder:"N"`
	Queue   int            `default:"1024" help:"Logins that may wait for a worker. Default: ${default}." placeholder:"N"`
	Timeout flags.WaitFlag `default:"1.5s" help:"Refuse a login that is undecided after this time. Default: ${default}." placeholder:"DURATION"`
	Watch   time.Duration  `default:"2s" help:"How often to look for changed files; 0 is never. Default: ${default}." placeholder:"DURATION"`
	flags.ConnectionFlags
}

func (c *calloutServeCmd) Help() string {
	return "It logs each login as JSON on standard error. SIGHUP reloads rules and contract; a broken file leaves the old ones active. " +
		"On SIGTERM it answers the logins that have arrived, then exits. Several instances share the work.\n\n" +
		app.Examples("cotalctl callout serve logins.yaml")
}

// mostLogins bounds --workers and --queue.
const mostLogins = 1_000_000

func (c *calloutServeCmd) Validate() error {
	if min(c.Workers, c.Queue) < 1 || max(c.Workers, c.Queue) > mostLogins {
		return fmt.Errorf("--workers and --queue must be 1 to %d, not %d and %d", mostLogins, c.Workers, c.Queue)
	}
	if c.Watch < 0 {
		return fmt.Errorf("--watch must be 0 or more, not %s", c.Watch)
	}
	return nil
}

func (c *calloutServeCmd) Run(a *app.App) error {
	run := func(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }
	if a.Given["dir"] {
		return run(a)
	}
	return c.Use(a, flags.Need{Alone: true}, run) // it has its own keys, so it may run beside a shared state
}

func (c *calloutServeCmd) serve(a *app.App, p *serve.Process) error {
	hangups := p.Hangups()
	servers, err := c.Reach(a, c.Dir, workspace.Awaited, c.Timeout)
	if err != nil {
		return err
	}
	s, err := c.service(a, p)
	if err != nil {
		return err
	}
	defer s.Drain()
	urls, err := workspace.OrBroker(a.Ctx, servers.URLs, c.Dir)
	if err != nil {
		return err
	}
	if err := p.Probes.Serve(s.Endpoints()); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(a.Ctx)
	defer cancel()
	go s.Watch(ctx, hangups, time.Tick(c.Watch))
	return s.Run(ctx, urls, servers.Options, p.Probes.Attrs...)
}

func (c *calloutServeCmd) service(a *app.App, p *serve.Process) (*service.Service, error) {
	k, err := calloutkeys.Read(c.Keys)
	if err != nil {
		return nil, err
	}
	// Only warn, because Kubernetes mounts a secret with mode 0644 by default. Group access is fine, because fsGroup needs 0440.
	if info, err := os.Stat(c.Keys); err == nil && info.Mode()&0o006 != 0 && runtime.GOOS != "windows" {
		p.Log.Warn("the keys file is readable by all users", "file", c.Keys, "hint", "chmod 600 the file; in Kubernetes set defaultMode: 0440 and fsGroup")
	}
	for _, found := range flags.ConditionsOfView(a, c.Dir, k.Space) {
		p.Log.Warn(found.Err.Error(), "condition", found.Condition.String(), "hint", found.Remedy)
	}
	c.Topology = cmp.Or(c.Topology, k.Topology)
	reader := cmp.Or(c.Reader, filepath.Join(filepath.Dir(c.Keys), calloutkeys.ReaderFile))
	load := servedRules(a, c.LoginsFlags, k, c.Keys, p.Log)
	return service.New(service.Config{Keys: k, Load: load, Log: p.Log, Buffer: p.Buffer, Reports: true,
		Reader:  func() ([]byte, error) { return source.ReadFile(reader) },
		Workers: c.Workers, Queue: c.Queue, Timeout: c.Timeout.Duration()})
}
