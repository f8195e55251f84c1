package probecmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/live"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// liveRun prepares a live probe of the servers in --server or, without that flag, of those in the argument servers.
func (c *ProbeCmd) liveRun(a *app.App, plan *probe.Plan, report *probe.Report, servers []string) (live.Run, error) {
	named, err := a.Work.Servers(a.Ctx, flags.BeforeLogin(c.Ask(workspace.Named, c.Timeout)))
	if err != nil {
		return live.Run{}, err
	}
	if c.Server != "" {
		servers = strings.Split(named.URLs, ",")
	}
	if len(servers) == 0 {
		return live.Run{}, exit.Usage(errors.New("--live needs a running server"), "name it with --server URL")
	}
	if err := flags.CheckServerList(strings.Join(servers, ",")); err != nil {
		return live.Run{}, err
	}
	report.Omit("effects, redirected replies and residuals; run without --live for these")
	fmt.Fprintln(a.Stderr, "cotalctl: note: the servers log a permissions violation for nearly every operation")
	dialer := live.Dialer{Options: named.Options, Wait: named.Timeout, Rand: a.Rand}
	return live.Run{Dialer: dialer, Servers: servers, Plan: plan, Report: report}, nil
}

// liveMinted probes with short-lived credentials from the space directory.
func (c *ProbeCmd) liveMinted(a *app.App, report *probe.Report) error {
	minter, err := minting.NewBriefMinter(a.Env(), c.Dir, c.Space)
	if errors.Is(err, keydir.ErrNotMade) {
		return exit.Failed(fmt.Errorf("there is no space directory %s to mint from", show.Path(c.Dir)),
			"try an existing credential with --creds FILE")
	} else if err != nil {
		return err
	}
	c.Space = minter.Space()
	plan, err := c.plan(a, "")
	if err != nil {
		return err
	}
	servers, err := minter.Servers()
	if err != nil {
		return err
	}
	run, err := c.liveRun(a, plan, report, servers)
	for i := 0; i < len(plan.Users) && err == nil; i++ {
		err = c.mintAndAsk(a, run, minter, plan.Users[i])
	}
	if err == nil && report.Operations == 0 {
		return exit.Failed(errors.New("no profile can be probed with --live"), "run without --live")
	}
	return err
}

func (c *ProbeCmd) mintAndAsk(a *app.App, run live.Run, minter *minting.BriefMinter, u *probe.User) error {
	if why := whyNotLive(run.Plan.Contract, u); why != "" && c.All {
		run.Report.Omit(why, u.Name)
		return nil
	} else if why != "" {
		return exit.Failed(fmt.Errorf("%s: --live cannot try %s", u.Name, why), "run without --live")
	}
	creds, err := minter.Mint(u.Profile.Name, u.Account, u.Input, u.Seed)
	if err != nil {
		return err
	}
	login, err := readLogin(nats.UserCredentialBytes(creds))
	if err != nil {
		return err
	}
	return live.Explained(run.User(a.Ctx, u, login.written, login.options...))
}

// whyNotLive returns why --live cannot mint or connect this user, or "".
func whyNotLive(c *contract.Contract, u *probe.User) string {
	switch p := u.Profile; {
	case p.Trust == contract.TrustSealed || p.Lifetime.Class == contract.LifetimeNone:
		return "profiles that are never minted"
	case !p.ConnectsVia(contract.ViaStandard):
		return "profiles that may not connect as an ordinary client"
	case u.Account == contract.SystemAccount && (!c.Policy || p.Builtin):
		return "system profiles without --creds"
	}
	return ""
}

// liveExisting probes a credential that the user supplied. The expected results come from a profile, or from the credential itself.
func (c *ProbeCmd) liveExisting(a *app.App, report *probe.Report) error {
	read := c.credsLogin
	if c.Context != "" {
		read = c.contextLogin
	}
	login, err := read(a)
	if err != nil {
		return err
	}
	plan := &probe.Plan{Users: []*probe.User{{Name: cmp.Or(c.Context, filepath.Base(c.Creds))}}}
	if len(c.Profiles) > 0 {
		if plan, err = c.plan(a, login.key); err != nil {
			return err
		}
	}
	run, err := c.liveRun(a, plan, report, login.servers)
	if err != nil {
		return err
	}
	return live.Explained(run.User(a.Ctx, plan.Users[0], login.written, login.options...))
}

// probeLogin holds a credential, and what can be read from it about its user.
type probeLogin struct {
	options []nats.Option
	key     string           // the user's public key; "" for a password
	written *jwt.Permissions // nil if only the server has the permissions
	servers []string
}

func readLogin(options ...nats.Option) (probeLogin, error) {
	var o nats.Options
	for _, option := range options {
		if err := option(&o); err != nil {
			return probeLogin{}, err
		}
	}
	login := probeLogin{options: options, key: o.Nkey}
	if o.UserJWT == nil {
		return login, nil
	}
	token, err := o.UserJWT()
	if err != nil {
		return login, err
	}
	claims, err := jwt.DecodeUserClaims(token)
	if err != nil {
		return login, errors.New("the credential holds no user JWT")
	}
	if login.key = claims.Subject; !claims.Pub.Empty() || !claims.Sub.Empty() || claims.Resp != nil {
		login.written = &claims.Permissions
	}
	return login, nil
}

func (c *ProbeCmd) credsLogin(a *app.App) (probeLogin, error) {
	data, err := a.Files.Read(c.Creds, source.MaxBytes)
	if err != nil {
		return probeLogin{}, err
	}
	pair, err := nkeys.ParseDecoratedUserNKey(bytes.Clone(data))
	if err != nil {
		return probeLogin{}, exit.Failed(fmt.Errorf("%s is neither a .creds file nor the nkey seed of a user", show.Path(c.Creds)),
			"for a password, use --context")
	}
	if bytes.Contains(data, []byte("NATS USER JWT")) {
		return readLogin(nats.UserCredentialBytes(data))
	}
	public, err := pair.PublicKey()
	return probeLogin{options: []nats.Option{nats.Nkey(public, pair.Sign)}, key: public}, err
}

func (c *ProbeCmd) contextLogin(a *app.App) (probeLogin, error) {
	named, err := flags.ReadContextLogin(a.Ctx, c.Context, "", "")
	if err != nil {
		return probeLogin{}, err
	}
	login, err := readLogin(named.Options...)
	if err != nil {
		return login, named.Refused(err)
	}
	login.servers = strings.Split(named.URLs, ",")
	return login, nil
}
