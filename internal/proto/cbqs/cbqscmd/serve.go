package cbqscmd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/version"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const cbqsPort = 8739

type cbqsServeCmd struct {
	cbqsChainFlag
	Key           []string      `sep:"none" help:"The provider's private signing key; repeat it for a rotation." placeholder:"FILE"`
	Provider      cbqs.Address  `help:"The provider's address on the chain." placeholder:"ADDRESS"`
	ChainInstance cbqs.ID       `help:"The chain's id. Default: that of the first snapshot." placeholder:"ID"`
	BlockTime     time.Duration `help:"Time of one block, by which snapshots age while the chain is silent. Default: measured." placeholder:"DURATION"`

	Listen      string        `default:"127.0.0.1:8739" help:"Address to serve; port -1 is any free one. Default: ${default}." placeholder:"HOST:PORT"`
	Cert        string        `name:"https-cert" aliases:"cert" type:"path" and:"tls" xor:"plain" help:"Serve TLS with this certificate chain." placeholder:"FILE"`
	CertKey     string        `name:"https-key" aliases:"cert-key" type:"path" and:"tls" help:"Key of that certificate." placeholder:"FILE"`
	BehindProxy bool          `xor:"plain" help:"Serve plain HTTP, because a proxy in front terminates TLS."`
	Connections int           `default:"4096" help:"WebSocket connections that may be open. Default: ${default}." placeholder:"N"`
	Takeover    time.Duration `default:"3s" help:"A standby takes over when the writer is silent for this long. Default: ${default}." placeholder:"DURATION"`
	Metrics     string        `help:"Also serve the probes and /metrics on this address, without TLS." placeholder:"HOST:PORT"`
	Verbose     bool          `short:"v" help:"Log all that happens, not only warnings."`

	Space string `help:"Space. Default: the directory's only one, else main." placeholder:"NAME"`
	flags.DirFlag
	Broker                string `group:"Connection:" help:"Address of the NATS server in this process. Default: 127.0.0.1:4222, else any free port." placeholder:"HOST:PORT"`
	Creds                 string `group:"Connection:" type:"path" help:"Credential of the profile plugin in the account store; no directory is needed then." placeholder:"FILE"`
	FrontCreds            string `group:"Connection:" type:"path" help:"With --creds: the same in the account front, for native clients." placeholder:"FILE"`
	DoctorCreds           string `group:"Connection:" type:"path" xor:"doctor" help:"With --creds: the doctor's credential, to ask the servers whether they sync." placeholder:"FILE"`
	SkipDoctor            string `group:"Connection:" xor:"doctor" help:"Do not ask the servers whether they sync; the reason goes into the log." placeholder:"REASON"`
	flags.ConnectionFlags `set:"server_help=Server URLs. Default: the built-in broker that runs on the directory, else one in this process."`

	started func() // releases the commands that wait for the start
}

func (c *cbqsServeCmd) Help() string {
	return "One instance of a space is the writer, and each other one is a standby that takes over when the writer is gone. " +
		"Without a chain it runs a complete local setup for trying CBQS: a NATS server, the reference chain, a key and a certificate. " +
		"It serves until SIGTERM. See cotalctl explain cbqs/serve.\n\n" +
		app.Examples("cotalctl cbqs serve", "cotalctl cbqs serve --chain https://node.example.com --key provider.key \\\n"+
			"  --provider 0xb2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2 --server tls://nats.example.com \\\n"+
			"  --listen 0.0.0.0:443 --https-cert site.pem --https-key site.key")
}

func (c *cbqsServeCmd) Validate() error {
	switch {
	case c.Takeover < 100*time.Millisecond || c.Takeover > time.Hour:
		return fmt.Errorf("--takeover must be 100ms to 1h, not %s", c.Takeover)
	case c.BlockTime != 0 && c.BlockTime < time.Millisecond:
		return fmt.Errorf("--block-time must be at least 1ms, not %s", c.BlockTime)
	case c.Connections < 1 || c.Connections > 1_000_000:
		return fmt.Errorf("--connections must be 1 to 1000000, not %d", c.Connections)
	case c.Creds == "" && c.FrontCreds+c.DoctorCreds != "":
		return errors.New("--front-creds and --doctor-creds need --creds")
	case c.Broker != "" && c.NamesServers():
		return errors.New("--broker cannot be used with --server or --context")
	case c.Creds != "" && !c.NamesServers():
		return errors.New("--creds needs --server")
	case c.Creds != "" && c.DoctorCreds+c.SkipDoctor == "":
		return errors.New("--creds needs --doctor-creds, or --skip-doctor if you know that the servers have sync_interval: always")
	}
	return nil
}

func (c *cbqsServeCmd) Run(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }

func (c *cbqsServeCmd) serve(a *app.App, p *serve.Process) error {
	trial, err := c.isTrial()
	if err != nil {
		return err
	}
	config, err := c.config(a, p, trial)
	if err != nil {
		return err
	}
	c.started = func() {}
	if trial {
		fmt.Fprint(a.Stderr, cbqsTrialWarning)
		c.started = serve.AnnounceStart(cbqsDefaultsFile)
		defer c.started()
	}
	for {
		if err := c.serveOnce(a, p, config, trial); !errors.Is(err, serve.ErrHostGone) {
			return err
		}
		config.Log.Warn("the process that ran the NATS server or the reference chain has exited; looking for them again")
	}
}

func (c *cbqsServeCmd) serveOnce(a *app.App, p *serve.Process, config cbqsd.Config, trial bool) error {
	return serve.Hosted(a, func(host *serve.Host) error {
		s := &setup{cbqsServeCmd: c, Host: host, trial: trial}
		err := s.open(&config)
		if s.chain != nil {
			defer s.chain.Close()
		}
		if err != nil {
			return err
		}
		return c.run(host.Life, p, config)
	})
}

func (c *cbqsServeCmd) run(life context.Context, p *serve.Process, config cbqsd.Config) error {
	instance, err := cbqsd.Start(life, config)
	if err != nil {
		return err
	}
	defer instance.Stop()
	if err := p.Probes.Serve(instance.Probes()); err != nil {
		return err
	}
	defer p.Probes.Close() // close them first, or the stopping instance would report itself unhealthy
	config.Log.Info("listening", append([]any{"url", instance.URL}, p.Probes.Attrs...)...)
	return instance.Wait(life)
}

// config reads the flags. It creates no files, so a wrong flag leaves nothing behind.
func (c *cbqsServeCmd) config(a *app.App, p *serve.Process, trial bool) (config cbqsd.Config, err error) {
	config = cbqsd.Config{Takeover: c.Takeover, Provider: c.Provider, ChainInstance: c.ChainInstance, BlockTime: c.BlockTime,
		Version: version.Number, Buffer: p.Buffer, Log: p.ForPeople(c.Verbose)}
	config.Limits.Connections = c.Connections
	var host string
	if host, config.Listen, err = serve.WebAddress(&c.Listen, cbqsPort); err != nil {
		return config, err
	}
	if c.Broker != "" {
		if _, _, err := serve.ListenAddress("broker", c.Broker, 4222); err != nil {
			return config, err
		}
	}
	if trial {
		return config, checkTrialFlags(a, host)
	}
	return config, c.configureProvider(&config)
}

func (c *cbqsServeCmd) configureProvider(config *cbqsd.Config) error {
	switch {
	case len(c.Key) == 0:
		return exit.Usage(errors.New("a provider needs its signing key"), "give --key; cotalctl cbqs key makes one")
	case c.Cert == "" && !c.BehindProxy:
		return exit.Usage(errors.New("clients connect only with TLS"), "give --https-cert and --https-key, or --behind-proxy if a proxy terminates TLS")
	case c.Provider == cbqs.Address{}: // required: anyone can register this key at another address
		return exit.Usage(errors.New("a provider needs its address on the chain"), "give --provider 0x…")
	}
	location, err := c.location()
	if err != nil {
		return err
	}
	if config.Chain, err = chain.Open(location); err != nil {
		return exit.Failed(err, "check --chain")
	}
	for _, file := range c.Key {
		key, err := keyfile.ReadKey(file)
		if err != nil {
			return exit.Failed(err, "--key takes a file that cotalctl cbqs key has written")
		}
		config.Keys = append(config.Keys, key)
	}
	if c.Cert != "" {
		if config.TLS, err = daemon.ServerTLS(c.Cert, c.CertKey, "--https-cert and --https-key", config.Log); err != nil {
			return err
		}
	}
	if u, err := url.Parse(location); err == nil && u.Scheme == "http" && !daemon.Loopback(u.Hostname()) {
		config.Log.Warn("--chain has no TLS: an attacker who can change that traffic can use every stream")
	}
	return nil
}
