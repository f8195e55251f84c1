// Package mintcmd has the commands that issue and revoke credentials: mint, revoke and rotate.
package mintcmd

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type MintCmd struct {
	Profile string             `arg:"" help:"Profile to mint. With --repair: servers, streams or purge."`
	Out     string             `short:"o" required:"" help:"File to write the credential to. An older credential in it is replaced." placeholder:"FILE"`
	Space   string             `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Account string             `help:"Account of the topology. Default: the profile's own." placeholder:"NAME"`
	Scoped  string             `help:"Mint with this scoped signing key. The credential then has only tags, and connId is its public key. Default for a policy: the profile's." placeholder:"NAME"`
	Key     string             `help:"Reuse the user key from this .creds or seed file. Default: a new key." placeholder:"FILE"`
	TTL     flags.LifetimeFlag `help:"Lifetime, such as 10m, 12h or 30d. Default: the profile's." placeholder:"DURATION"`
	Gate    int                `help:"Largest size of the user JWT in bytes; less than the contract's max_control_line allows. Default: the profile's." placeholder:"BYTES"`

	Repair     bool `help:"Mint a logged credential of 15 minutes, with which the nats command repairs a cluster. See cotalctl explain cluster#repairs."`
	Unledgered bool `help:"In a space with a plane: issue the credential even if it cannot be entered in the ledger now. That is logged."`

	ContextOut string `help:"Write a context for the nats command. Default for a policy: web.json beside web.creds." placeholder:"FILE"`
	NoContext  bool   `help:"Write no context for the nats command."`
	flags.TimeoutFlag
	flags.ConnectionFlags `set:"server_help=Run the doctor's checks on these servers first. Default: no check."`
	flags.FitFlags
	flags.DirFlag
	flags.ParamFlags
	flags.IDFlag
}

func (MintCmd) Help() string {
	return app.Examples(app.PolicyStart[:3]...) + "\n\n" +
		"Give each {placeholder} of the profile with --set. See cotalctl explain credentials.\n\n" +
		app.ExamplesInSpace("cotalctl mint agent "+app.ExampleAgent+" \\\n  --set 'allowSubscribe=team.>' --set allowPublish=team.backend -o alice.creds") + "\n\n" +
		"No broker needs to run. With --server, nothing is minted if a check fails. connId defaults to the new user key. The file is written " +
		"whole or not at all, mode 0600."
}

func (c *MintCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Edits, Paths: c.Files(&c.Out, &c.Key, &c.ContextOut)}, c.run)
}

func (c *MintCmd) run(a *app.App) error {
	if c.Repair {
		return c.mintRepair(a)
	}
	if err := c.checkServer(a); err != nil {
		return err
	}
	if a.Given["key"] && c.Key == "" {
		return exit.Usage(errors.New("--key needs a file"), "leave it out to mint a new user")
	}
	if err := flags.CheckCredsFile(c.Out); err != nil {
		return err
	}
	if err := c.checkContext(a); err != nil {
		return err
	}
	if err := flags.CheckFolderOf(c.Out); err != nil {
		return err
	}
	servers, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Named, c.Timeout))
	if err != nil {
		return err
	}
	if a.Work.State != nil {
		a.Work.State.Reserve(1)
	}
	r := c.Request(servers, c.Dir, c.Space, c.WithIDs(c.Given(a)), a.Given["gate"])
	r.Fit = c.FitFlags.Before(a, "", servers)
	var unchecked string
	var looking sync.WaitGroup
	defer looking.Wait()
	if servers.URLs == "" {
		looking.Go(func() { unchecked = a.Work.Known(a.Ctx) }) // it may ask a broker, which need not delay the mint
	}
	m, err := minting.Mint(a.Env(), r)
	if err != nil {
		return elsewhere(a, err, "list the user under users: in %s, and run %s")
	}
	natsContext, err := c.ContextFor(a, m, servers.TLS)
	if err != nil {
		return err
	}
	if err := c.write(a, m.Text); err != nil {
		return err
	}
	c.report(a, m)
	if natsContext != nil {
		if err := c.writeContext(a, natsContext); err != nil {
			return err
		}
	}
	c.reportNext(a, m)
	looking.Wait()
	if unchecked != "" {
		app.PrintLines(a.Stderr, "cotalctl: note: the servers were not checked; to check them first, add --server "+show.Arg(unchecked))
	}
	return nil
}

// write writes a credential, and warns if it takes the place of another user's.
func (c *MintCmd) write(a *app.App, text []byte) error {
	old, _ := source.ReadFile(c.Out) // there may be none
	if err := files.Replace(c.Out, text); err != nil {
		return err
	}
	if was := userOf(old); was != "" && was != userOf(text) {
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: warning: %s held the credential of %s; mint that again if it is in use", show.Path(c.Out), was))
	}
	return nil
}

// userOf returns the name in a credential, or "".
func userOf(text []byte) string {
	token, _ := jwt.ParseDecoratedJWT(text)
	claims, err := jwt.DecodeUserClaims(token)
	if err != nil {
		return ""
	}
	return claims.Name
}

// Request returns what the flags ask for, in a space of dir. gated says whether --gate was given.
func (c *MintCmd) Request(servers connect.Servers, dir, name string, params record.Params, gated bool) minting.Request {
	r := minting.Request{Dir: dir, Space: name, Profile: c.Profile, Account: c.Account, Scoped: c.Scoped, KeyFile: c.Key,
		Params: params, TTL: time.Duration(c.TTL), Server: servers.URLs, Timeout: servers.Timeout, Options: servers.Options, Out: c.Out,
		Unledgered: c.Unledgered}
	if gated {
		r.Gate = &c.Gate
	}
	return r
}

// checkServer rejects the server flags if no server is named.
func (c *MintCmd) checkServer(a *app.App) error {
	if err := c.FitFlags.Check(a); err != nil || c.NamesServers() {
		return err
	}
	if flag := a.FirstGiven("server", "context"); flag != "" { // an empty value is probably an unset shell variable; do not skip the doctor for it
		return exit.Usage(fmt.Errorf("--%s needs a %s", flag, map[string]string{"server": "URL", "context": "name"}[flag]), "leave it out to mint without checking servers")
	}
	return a.RefuseFlags("needs --server", "name a server with --server URL, or leave it out",
		"servers", "cluster", "skip-doctor", "timeout", "tlsca", "tlscert", "tlskey")
}
