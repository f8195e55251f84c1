package aepcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

const (
	aepLoginsFile = "logins.yaml"
	aepPort       = 8787
	mostReplay    = 1_000_000
)

type AEPServeCmd struct {
	Logins string `arg:"" optional:"" help:"Logins file. Default: logins.yaml, which is written if there is none." placeholder:"FILE"`

	Listen      string `default:"127.0.0.1:8787" help:"Address to serve; port -1 is any free one. Default: ${default}." placeholder:"HOST:PORT"`
	Cert        string `name:"https-cert" aliases:"tls-cert" type:"path" and:"https" help:"Serve HTTPS with this certificate chain." placeholder:"FILE"`
	Key         string `name:"https-key" aliases:"tls-key" type:"path" and:"https" help:"Key of that certificate." placeholder:"FILE"`
	BehindProxy bool   `xor:"local" help:"A proxy in front terminates TLS, so plain HTTP may listen on any address."`
	Anonymous   string `xor:"local" help:"Let local requests without a token use this login, except for its commands." placeholder:"LOGIN"`
	Replay      int    `default:"10000" help:"How many of a session's latest events can be replayed. Default: ${default}." placeholder:"N"`
	Metrics     string `help:"Serve /metrics, /healthz and /readyz on this address." placeholder:"HOST:PORT"`
	Verbose     bool   `short:"v" help:"Log all that happens, not only warnings."`
	aepInboxFlags
	aepHookFlags
	flags.LimitFlags

	Space string `help:"Space. Default: the logins file's, else the directory's only one, else main." placeholder:"NAME"`
	flags.DirFlag
	Broker                string `group:"Connection:" help:"Address of the broker in this process. Default: 127.0.0.1:4222, else any free port." placeholder:"HOST:PORT"`
	Keys                  string `group:"Connection:" help:"Sign with the keys from callout provision, and need no directory." placeholder:"FILE"`
	flags.ConnectionFlags `set:"server_help=Server URLs. Default: the built-in broker that runs on the directory, else one in this process."`
}

func (c *AEPServeCmd) Help() string {
	return "In an empty folder it makes a space, a broker and two logins. Several instances on one broker behave as one. " +
		"It follows changes of the logins file, and serves until SIGTERM. See cotalctl explain aep/serve.\n\n" +
		app.Examples("cotalctl aep serve", "cotalctl aep serve logins.yaml --keys callout/keys.json --server tls://nats.example.com \\\n"+
			"  --listen 0.0.0.0:8787 --https-cert site.pem --https-key site.key")
}

func (c *AEPServeCmd) Validate() error {
	if c.Replay < 1 || c.Replay > mostReplay {
		return fmt.Errorf("--replay must be 1 to %d, not %d", mostReplay, c.Replay)
	}
	if c.Broker != "" && c.NamesServers() {
		return errors.New("--broker cannot be used with --server or --context")
	}
	if c.Keys != "" && !c.NamesServers() {
		return errors.New("--keys needs --server")
	}
	if c.NamesServers() && c.LimitFlags != (flags.LimitFlags{}) {
		return errors.New("with --server, give --max-bytes and --max-age to cotalctl provision space")
	}
	return nil
}

func (c *AEPServeCmd) Run(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }

func (c *AEPServeCmd) serve(a *app.App, p *serve.Process) (err error) {
	hangups := p.Hangups()
	config, err := c.config(a, p)
	if err != nil {
		return err
	}
	config.Reload = hangups
	return serve.Hosted(a, func(host *serve.Host) error {
		if err := (&setup{AEPServeCmd: c, Host: host}).open(&config); err != nil {
			return err
		}
		return c.run(host.Life, a, p, config)
	})
}

// config reads the flags. It creates no files, so a wrong flag leaves nothing behind.
func (c *AEPServeCmd) config(a *app.App, p *serve.Process) (config aepd.Config, err error) {
	config = aepd.Config{Anonymous: c.Anonymous, Replay: c.Replay, Buffer: p.Buffer,
		Log:  p.ForPeople(c.Verbose),
		Load: c.file().Reloader(a)}
	if config.Listen, err = c.address(); err != nil {
		return config, err
	}
	if err := c.aepInboxFlags.configure(&config); err != nil {
		return config, err
	}
	if config.Hooks, err = c.hookPolicy(); err != nil {
		return config, err
	}
	if c.Broker != "" {
		if _, _, err := serve.ListenAddress("broker", c.Broker, 4222); err != nil {
			return config, err
		}
	}
	if c.Cert != "" {
		if config.TLS, err = daemon.ServerTLS(c.Cert, c.Key, "--https-cert and --https-key", config.Log); err != nil {
			return config, err
		}
	}
	if c.Keys != "" {
		k, err := calloutkeys.Read(c.Keys)
		if err != nil {
			return config, err
		}
		config.Signers = aepd.KeySigners(k)
	}
	servers, err := c.Reach(a, c.Dir, workspace.Named, 0)
	config.Server, config.Options = servers.URLs, servers.Options
	return config, err
}

func (c *AEPServeCmd) file() flags.LoginsFlags {
	return flags.LoginsFlags{Logins: cmp.Or(c.Logins, aepLoginsFile), Space: c.Space, DirFlag: c.DirFlag}
}

// address validates --listen against §8.1: "any off-host binding: TLS REQUIRED + bearer token".
func (c *AEPServeCmd) address() (string, error) {
	host, address, err := serve.WebAddress(&c.Listen, aepPort)
	switch {
	case err != nil:
		return "", err
	case aeplogin.Loopback(host):
	case c.Anonymous != "":
		return "", exit.Usage(fmt.Errorf("--anonymous is not allowed on %s, which other machines can reach", host), "listen on 127.0.0.1, or leave it out")
	case c.Cert == "" && !c.BehindProxy:
		return "", exit.Usage(fmt.Errorf("--listen %s would accept tokens from other machines without TLS", c.Listen),
			"give --https-cert and --https-key, or --behind-proxy if a proxy terminates TLS")
	}
	return address, nil
}

func (c *AEPServeCmd) run(life context.Context, a *app.App, p *serve.Process, config aepd.Config) error {
	instance, err := aepd.Start(life, config)
	if err != nil {
		return err
	}
	defer instance.Stop()
	if err := p.Probes.Serve(instance.Probes()); err != nil {
		return err
	}
	defer p.Probes.Close() // close them first, or the stopping instance would report itself unhealthy
	config.Log.Info("ready", append([]any{"url", instance.URL, "space", instance.Space}, p.Probes.Attrs...)...)
	fmt.Fprintf(a.Stdout, "space %s is ready on %s\n", instance.Space, instance.URL)
	c.suggest(a, instance.URL)
	return instance.Wait(life)
}

// suggest prints the next commands if the default token files exist.
func (c *AEPServeCmd) suggest(a *app.App, url string) {
	admin, agent := tokenFileOf(c.file().Logins, "admin"), tokenFileOf(c.file().Logins, "agent")
	for _, path := range []string{admin, agent} {
		if _, err := os.Stat(path); err != nil {
			return
		}
	}
	at := ""
	if a.Given["listen"] || c.Cert != "" {
		at = " --url " + url
	}
	a.Next("cotalctl aep emit%s --token-file %s --type session.started --session s1", at, show.Arg(agent))
	a.Next("cotalctl aep tail%s --token-file %s --all", at, show.Arg(admin))
	a.Next("open %s, which asks for the token in %s", cmp.Or(c.PublicURL, url), show.Path(admin))
}
