package cbqscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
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
	BehindProxy bool          `xor:"plain" help:"Serve plain HTTP, because a proxy in front ends TLS."`
	Connections int           `default:"4096" help:"WebSocket connections that may be open. Default: ${default}." placeholder:"N"`
	Takeover    time.Duration `default:"3s" help:"Silence of the writer after which a standby takes over. Default: ${default}." placeholder:"DURATION"`
	Metrics     string        `help:"Also serve the probes and /metrics on this address, without TLS." placeholder:"HOST:PORT"`
	Verbose     bool          `short:"v" help:"Log all that happens, not only warnings."`

	Space string `help:"Space. Default: the directory's only one, else main." placeholder:"NAME"`
	flags.DirFlag
	Broker      string `group:"Connection:" xor:"broker" help:"Address of the NATS server in this process. Default: 127.0.0.1:4222, else any free port." placeholder:"HOST:PORT"`
	Server      string `group:"Connection:" xor:"broker" help:"Server URLs. Default: the server that runs on the directory, else one in this process." placeholder:"URL[,URL…]"`
	Creds       string `group:"Connection:" type:"path" help:"Credential of the profile plugin in the account store; no directory is needed then." placeholder:"FILE"`
	FrontCreds  string `group:"Connection:" type:"path" help:"With --creds: the same in the account front, for native clients." placeholder:"FILE"`
	DoctorCreds string `group:"Connection:" type:"path" xor:"doctor" help:"With --creds: the doctor's credential, to ask the servers whether they sync." placeholder:"FILE"`
	SkipDoctor  string `group:"Connection:" xor:"doctor" help:"Do not ask the servers whether they sync; the reason goes into the log." placeholder:"REASON"`
	flags.TLSFlags

	started func() // releases the commands that wait for the start
}

func (c *cbqsServeCmd) Help() string {
	return "One instance of a space is the writer, and each other one is a standby that takes over when the writer is gone. " +
		"Without a chain it runs all that is needed for trying out: a NATS server, the reference chain, a key and a certificate. " +
		"It serves until SIGTERM. See cotalctl explain cbqs/serve.\n\n" +
		app.Examples("cotalctl cbqs serve", "cotalctl cbqs serve --chain https://node.example.com --key provider.key \\\n"+
			"  --provider 0xb2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2 --server tls://nats.example.com \\\n"+
			"  --listen 0.0.0.0:443 --https-cert site.pem --https-key site.key")
}

func (c *cbqsServeCmd) Validate() error {
	switch {
	case c.Takeover < 100*time.Millisecond || c.Takeover > time.Hour:
		return fmt.Errorf("--takeover, got %s, want 100ms to 1h", c.Takeover)
	case c.BlockTime != 0 && c.BlockTime < time.Millisecond:
		return fmt.Errorf("--block-time, got %s, want 1ms or more", c.BlockTime)
	case c.Connections < 1 || c.Connections > 1_000_000:
		return fmt.Errorf("--connections, got %d, want 1 to 1000000", c.Connections)
	case c.Creds == "" && c.FrontCreds+c.DoctorCreds != "":
		return errors.New("--front-creds and --doctor-creds need --creds")
	case c.Creds != "" && c.Server == "":
		return errors.New("--creds needs --server")
	case c.Creds != "" && c.DoctorCreds+c.SkipDoctor == "":
		return errors.New("--creds needs --doctor-creds, or --skip-doctor if you know that the servers have sync_interval: always")
	}
	return nil
}

func (c *cbqsServeCmd) Run(a *app.App) error { return serve.WithLog(a, c.serve) }

func (c *cbqsServeCmd) serve(a *app.App, buffer *daemon.LogBuffer) error {
	trial, err := c.isTrial()
	if err != nil {
		return err
	}
	config, err := c.config(a, buffer, trial)
	if err != nil {
		return err
	}
	if c.started = func() {}; trial {
		fmt.Fprint(a.Stderr, cbqsTrialWarning)
		c.started = serve.AnnounceStart(cbqsDefaultsFile)
		defer c.started()
	}
	for {
		if err := c.serveSite(a, config, trial); !errors.Is(err, errHostGone) {
			return err
		}
		config.Log.Warn("the process that ran the NATS server or the reference chain has ended; looking for them anew")
	}
}

func (c *cbqsServeCmd) serveSite(a *app.App, config cbqsd.Config, trial bool) (err error) {
	life, end := context.WithCancelCause(a.Ctx)
	defer end(nil)
	site := &cbqsSite{cbqsServeCmd: c, Host: serve.Host{App: a, Life: life, End: end}, trial: trial}
	defer func() { err = errors.Join(err, site.close()) }()
	if err = site.open(&config); err == nil {
		err = c.run(life, config)
	}
	return whyEnded(a.Ctx, life, err)
}

// whyEnded returns why the service stopped, or nil if a signal came first. Stopping on a full disk takes seconds, and a signal during that
// time must not hide the failure.
func whyEnded(process, life context.Context, err error) error {
	cause := context.Cause(life)
	if process.Err() != nil && (errors.Is(cause, context.Cause(process)) || errors.Is(cause, errHostGone)) {
		return nil
	}
	return cmp.Or(cause, err)
}

func (c *cbqsServeCmd) run(life context.Context, config cbqsd.Config) error {
	instance, err := cbqsd.Start(config)
	if err != nil {
		return err
	}
	defer instance.Stop()
	attrs, stop, err := serve.ListenForProbes(c.Metrics, instance.Probes(), config.Log)
	if err != nil {
		return err
	}
	defer stop()
	config.Log.Info("listening", append([]any{"url", instance.URL}, attrs...)...)
	return instance.Wait(life)
}

// config reads the flags. It creates no files, so a wrong flag leaves nothing behind.
func (c *cbqsServeCmd) config(a *app.App, buffer *daemon.LogBuffer, trial bool) (config cbqsd.Config, err error) {
	config = cbqsd.Config{Takeover: c.Takeover, Provider: c.Provider, ChainInstance: c.ChainInstance, BlockTime: c.BlockTime,
		Version: app.Version(), Buffer: buffer, Log: serve.TextLog(buffer, c.Verbose)}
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
		return exit.Usage(errors.New("clients connect only with TLS"), "give --https-cert and --https-key, or --behind-proxy if a proxy ends TLS")
	case c.Provider == cbqs.Address{}: // anyone can register a public key under another address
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
		config.Log.Warn("--chain has no TLS: whoever can change that traffic can use every stream")
	}
	return nil
}
