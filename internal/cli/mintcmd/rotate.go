package mintcmd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/rotate"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type RotateCmd struct {
	SigningKey RotateSigningKeyCmd `cmd:"" next:"mint,apply,users" help:"Replace the key that signs the users of a space, in two steps: add the new key, then remove the old."`
	System     RotateSystemCmd     `cmd:"" next:"doctor" help:"Replace the signing key of the system account and every system credential."`
	Operator   rotateOperatorCmd   `cmd:"" next:"broker config,broker run" help:"Replace the key that signs the accounts of the directory. Every server then needs a restart."`
}

// TrustFlags are for commands that change keys or revocations, which must reach every server.
type TrustFlags struct {
	Space   string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Servers int    `help:"Number of servers that must accept the change. Default: all that are known." placeholder:"N"`
	Creds   string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	flags.DirFlag
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one."`
	flags.PlanFlags
}

// open opens the space and checks the servers that must receive the change.
func (f TrustFlags) open(a *app.App, purpose space.Purpose) (*space.Space, error) {
	req, err := f.request(a)
	if err != nil {
		return nil, err
	}
	return space.Open(a.Env(), req, purpose)
}

// need asks to edit the directory. paths are the command's own files.
func (f *TrustFlags) need(paths ...*string) flags.Need {
	return flags.Need{Access: state.Edits, Plan: f.Plan, Paths: append(paths, &f.Creds)}
}

// request returns the space and its servers.
func (f TrustFlags) request(a *app.App) (req space.Request, err error) {
	if f.Servers < 0 {
		return req, exit.Usage(fmt.Errorf("--servers must be a number of servers, not %d", f.Servers), "")
	}
	servers, err := f.Resolve(a, f.Servers, nil)
	req = space.On(servers, f.Dir, f.Space)
	req.Creds, req.PlanOnly = f.Creds, f.Plan
	return req, err
}

type RotateSigningKeyCmd struct {
	Account   string `help:"Account of the topology. Default: all of the space." placeholder:"NAME"`
	RemoveOld bool   `help:"Remove the old key: its users are disconnected and cannot reconnect."`
	Abandon   bool   `help:"With --remove-old: even if a user has no new credential yet."`
	TrustFlags
	flags.AgentFlags
}

func (RotateSigningKeyCmd) Help() string {
	return app.ExamplesInSpace("cotalctl rotate signing-key", "cotalctl mint agent "+app.ExampleAgent+" -o alice.creds", "cotalctl rotate "+
		"signing-key --remove-old") + "\n\n" +
		"Give every user a new credential between the two steps. Until then both keys are valid, and mint uses the new one. --remove-old is " +
		"refused while a credential of the old key has not been replaced, and finishes once every server has the change. After an interruption, " +
		"run it again."
}

func (c *RotateSigningKeyCmd) Run(a *app.App) error {
	if err := c.OfferKeys(a, keydir.ForSigning); err != nil {
		return err
	}
	return c.Use(a, c.need(), c.run)
}

func (c *RotateSigningKeyCmd) run(a *app.App) error {
	if c.Abandon && !c.RemoveOld {
		return exit.Usage(errors.New("--abandon needs --remove-old"), "adding a key locks out no user, so leave --abandon out")
	}
	s, err := c.open(a, space.ToRotate)
	if err != nil {
		return err
	}
	defer s.Close()
	if s.ManagedByApply() {
		fmt.Fprintln(a.Stderr, "cotalctl: warning: in a policy, the keys of the profiles sign most users, and this command replaces none of those; "+
			"see cotalctl explain rotation#replace-the-signing-key-of-a-profile")
	}
	if c.RemoveOld {
		delivered := func(name string) ([]rotate.Delivered, error) { return jobs.Delivered(a.Work, name) }
		change, err := rotate.RemoveOldKey(s, c.Account, c.Abandon, delivered)
		return c.CarryOut(a, change, err)
	}
	change, err := rotate.AddKey(s, c.Account)
	if err := c.CarryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	first := ""
	if c.Offline {
		first = "push the new key with cotalctl provision space " + s.Name + a.Repeat("dir") + " --server URL, "
	}
	a.Next("%sgive every user a new credential, then run cotalctl rotate signing-key --remove-old%s", first, a.Repeat("space", "account")+a.Reach())
	return nil
}

type RotateSystemCmd struct{ TrustFlags }

func (RotateSystemCmd) Help() string {
	return app.ExamplesInSpace("cotalctl rotate system --plan") + "\n\n" +
		"The system account keeps its identity and gets a new signing key. All system credentials are minted again, the key's seed is " +
		"discarded, and clients of the old key are disconnected. If the credential that pushes account JWTs has expired, stop the servers, run " +
		"this with --offline, and start them with what cotalctl broker config prints."
}

func (c *RotateSystemCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), c.run)
}

func (c *RotateSystemCmd) run(a *app.App) error {
	s, err := c.open(a, space.ToReplaceSystem)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := rotate.System(s)
	if err := c.CarryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	if len(change.Reached()) > 0 {
		a.Next("cotalctl doctor%s", a.Repeat("space")+a.Reach())
	} else {
		nextRestart(a)
	}
	return nil
}

type rotateOperatorCmd struct {
	TakeRoot string `type:"path" help:"Keep the root key offline: write a new one to this file only. The first time, no account changes and servers keep running, but they need a restart before their next reload." placeholder:"FILE"`
	flags.AgentFlags
	flags.DirFlag
	//lint:ignore SA5008 kong reads each set
	flags.ServerFlags `set:"server_help=Running servers, to keep the revocations that only they know. Restart them afterwards." set:"offline_help=Change the directory even if it has servers elsewhere. Restart them afterwards."`
	flags.PlanFlags
}

func (rotateOperatorCmd) Help() string {
	return app.Examples("cotalctl provision space main --dir D", "cotalctl rotate operator --dir D --plan") + "\n\n" +
		"No broker may run on the directory. Accounts, streams and credentials stay as they are. A server trusts the old key until you restart " +
		"it on the new output of cotalctl broker config."
}

func (c *rotateOperatorCmd) Run(a *app.App) error {
	if err := c.OfferKeys(a, keydir.ForOperator); err != nil {
		return err
	}
	return c.Use(a, flags.Need{Access: state.Edits, Plan: c.Plan}, c.run)
}

func (c *rotateOperatorCmd) run(a *app.App) error {
	ask := c.AskAll(0, nil)
	ask.Offline = c.Offline
	servers, err := a.Work.Servers(a.Ctx, ask)
	if err != nil {
		return err
	}
	req := space.On(servers, c.Dir, "")
	req.PlanOnly = c.Plan
	change, release, err := rotate.Operator(a.Env(), req, c.TakeRoot)
	if err != nil {
		return err
	}
	defer release()
	if err := c.CarryOut(a, change, nil); err != nil || c.Plan {
		return err
	}
	if c.TakeRoot != "" && len(change.Plan.Actions) == 1 { // no account was signed again
		app.PrintLines(a.Stderr, "cotalctl: warning: a running server that reads operator.jwt, or gets a new broker config, refuses every reload "+
			"until it is restarted; restart it before you next change its configuration or certificates")
		a.Next("move %s to an offline place; the servers need no restart to keep serving", show.Arg(c.TakeRoot))
	} else {
		nextRestart(a)
	}
	return nil
}

func nextRestart(a *app.App) {
	a.Next("cotalctl broker run%s, or restart each server on what cotalctl broker config%[1]s prints", a.Repeat("dir"))
}
