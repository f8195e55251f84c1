package logincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/login/verify"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type calloutVerifyCmd struct {
	flags.LoginsFlags
	Keys       string   `type:"path" default:"callout/keys.json" help:"The service's keys. Default: callout/keys.json." placeholder:"FILE"`
	Sentinel   string   `type:"path" help:"Credential of the clients. Default: sentinel.creds beside the keys." placeholder:"FILE"`
	Creds      string   `group:"Connection:" type:"path" help:"System-account credential, or nkey seed. Default: the directory's." placeholder:"FILE"`
	Conf       []string `sep:"none" help:"Configuration file of a server; repeatable." placeholder:"FILE"`
	TokenFile  string   `help:"A valid token, to try a login and measure the login rate; - is standard input." placeholder:"FILE"`
	TokenBytes int      `default:"2048" help:"Longest token that must fit. Default: 2048." placeholder:"N"`
	Rate       float64  `help:"Logins per second that the broker can handle. Default: measured." placeholder:"N"`
	Allow      []string `sep:"none" help:"User, profile:NAME or account that is an intended exception; repeatable." placeholder:"NAME"`
	Skip       []string `help:"Checks to leave out." placeholder:"CHECK"`
	//lint:ignore SA5008 kong reads each set
	flags.OwnServerFlags `set:"server_help=Server URLs, which may hold a system user. Default: the directory's broker, else those that are remembered." set:"timeout=2s" set:"timeout_help=Longest wait for answers of servers. Default: 2s."`
	flags.OutputFlag
}

func (calloutVerifyCmd) Help() string {
	return app.Examples("cotalctl callout verify logins.yaml") + "\n\nExit 0 no problem, 3 a check failed, 1 a check could not run."
}

func (c *calloutVerifyCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Reads, Paths: c.Files(&c.Keys, &c.Sentinel, &c.Creds, &c.TokenFile)}, c.run)
}

func (c *calloutVerifyCmd) run(a *app.App) error {
	if c.TokenBytes < 0 || a.Given["rate"] && !(c.Rate > 0) || math.IsInf(c.Rate, 0) {
		return exit.Usage(errors.New("--rate must be above 0, and --token-bytes at least 0"), "for example: --rate 500 --token-bytes 4096")
	}
	if err := verify.CheckNames(c.Skip); err != nil {
		return err
	}
	servers, err := a.Work.Servers(a.Ctx, c.AskAll(0, nil))
	if err != nil {
		return err
	}
	req := verify.Request{Allow: c.Allow, Skip: c.Skip, TokenBytes: c.TokenBytes, Rate: c.Rate,
		Client: slices.Clip(servers.Options), Certificate: servers.TLS.Cert != "", Now: a.Now}
	if err := c.read(a, &req); err != nil {
		return err
	}
	c.Topology = cmp.Or(c.Topology, req.Keys.Topology)
	if req.Rules, err = servedRules(a, c.LoginsFlags, req.Keys, c.Keys, slog.New(slog.DiscardHandler))(); err != nil {
		return err
	}
	if at, found := recordsOf(a, c.LoginsFlags, req.Keys, c.Keys); found {
		req.Records = &at
	}
	nc, err := c.connect(a, servers, req.Rules.Contract, req.Keys)
	if err != nil {
		return err
	}
	defer nc.Close()
	report, err := verify.Run(a.Ctx, nc, req)
	if err != nil {
		return err
	}
	return cmp.Or(a.Print(c.JSON(), report, func() { report.Write(a.Screen()) }), exit.With(report.ExitCode()))
}

// read adds the keys, configurations, token and sentinel to req.
func (c *calloutVerifyCmd) read(a *app.App, req *verify.Request) (err error) {
	if req.Keys, err = calloutkeys.Read(c.Keys); err != nil {
		return err
	}
	for _, path := range c.Conf {
		data, err := natsconf.ReadFile(path)
		if err != nil {
			return err
		}
		config, err := natsconf.Load(natsconf.Options{Read: natsconf.ReadFile, Env: os.LookupEnv}, path, data)
		if err != nil {
			return err
		}
		req.Configs = append(req.Configs, config)
	}
	if c.TokenFile != "" {
		const maxToken = 1 << 20
		data, err := a.Files.Text(c.TokenFile, maxToken)
		if err != nil {
			return err
		}
		if req.Token = strings.TrimSpace(string(data)); req.Token == "" {
			return exit.Failed(fmt.Errorf("%s is empty", show.Path(c.TokenFile)), "write a token into it that a rule admits")
		}
	}
	if !req.Keys.OperatorMode() {
		return nil
	}
	return c.readSentinel(req)
}

func (c *calloutVerifyCmd) readSentinel(req *verify.Request) error {
	path := cmp.Or(c.Sentinel, filepath.Join(filepath.Dir(c.Keys), calloutkeys.SentinelFile))
	data, err := source.ReadFile(path)
	if c.Sentinel == "" && errors.Is(err, fs.ErrNotExist) {
		return nil // the checks that need a sentinel report its absence
	} else if err != nil {
		return err
	}
	parsed, err := mint.ReadCreds(data)
	if err != nil {
		return fmt.Errorf("%s: %w", show.Path(path), err)
	}
	req.Sentinel, req.Client = parsed.JWT, append(req.Client, nats.UserCredentialBytes(data))
	return nil
}

// connect logs in to the system account. It finds the credential and the server as the doctor does.
func (c *calloutVerifyCmd) connect(a *app.App, servers connect.Servers, ct *contract.Contract, k *calloutkeys.Keys) (*nats.Conn, error) {
	system := doctorinput.Login{Env: a.Env(), Dir: c.Dir, Servers: servers, Creds: c.Creds}
	system.Renew(nil)
	user, err := c.systemUser(system, ct, k)
	if err != nil {
		return nil, err
	}
	if servers, err = system.Running(a.Ctx); err != nil {
		return nil, err
	}
	nc, err := connect.To(a.Ctx, servers.URLs, servers.Within(append(user, nats.Name(verify.ClientName), connect.Quiet())...)...)
	if err == nil {
		return nc, nil
	}
	what := "server " + connect.Redacted(servers.URLs)
	if !k.OperatorMode() && (errors.Is(err, nats.ErrAuthorization) || natserr.Unanswered(err)) {
		return nil, exit.Failed(fmt.Errorf("%s did not admit the system user: %s", what, natserr.Of(err).What),
			"if its credentials are right, the system account is delegated: set allowed_accounts: ["+k.Callout.Account+"] in auth_callout")
	}
	return nil, connect.Explained(what, err)
}

func (c *calloutVerifyCmd) systemUser(system doctorinput.Login, ct *contract.Contract, k *calloutkeys.Keys) ([]nats.Option, error) {
	switch {
	case c.Creds == "" && system.Servers.HasLogin():
		return nil, nil
	case k.OperatorMode():
		path, err := system.Credential(ct)
		if err != nil {
			return nil, exit.Failed(err, "name one with --creds FILE, or the space directory with --dir D")
		}
		user, _, err := connect.Unexpired(path, time.Now())
		return user, err
	case c.Creds == "" || system.Servers.URLs == "":
		return nil, exit.Usage(errors.New("configuration mode needs a server and a user of its system account"),
			"give --server nats://USER:PASSWORD@HOST, or --server URL and an nkey seed with --creds FILE")
	}
	user, err := nats.NkeyOptionFromSeed(c.Creds)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("%s: %w", show.Path(c.Creds), err), "name a file with the nkey seed of a system user")
	}
	return []nats.Option{user}, nil
}
