package mintcmd

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type RevokeCmd struct {
	User     string `arg:"" optional:"" help:"A user's name (web.alice), public user key, .creds or .jwt file, \"*\" for all users, or another program's signing key."`
	Account  string `help:"Account of the topology. Default: the credential's; all accounts for \"*\" or an unknown user." placeholder:"NAME"`
	Outdated bool   `help:"Instead of a user: all credentials that exceed their profile in a permission, a limit or their lifetime."`
	TrustFlags
}

func (RevokeCmd) Help() string {
	return app.ExamplesInSpace("cotalctl revoke alice.creds --plan") + "\n\n" +
		"It revokes all credentials that the user has been issued so far, including a given file, and closes their connections. A " +
		"credential that is minted later works."
}

func (c *RevokeCmd) Run(a *app.App) error {
	switch {
	case c.Outdated && c.User+c.Account != "":
		return exit.Usage(errors.New("--outdated cannot be used with a user or with --account"), "leave one of them out")
	case !c.Outdated && c.User == "":
		return exit.Usage(errors.New("the user is missing"), "name one, as in cotalctl revoke alice.creds")
	}
	need := c.need(&c.User)
	need.Access = state.Revokes
	return c.Use(a, need, c.run)
}

func (c *RevokeCmd) run(a *app.App) error {
	req, err := c.request(a)
	if err != nil {
		return err
	}
	err = c.Changer(a).Revoke(a.Env(), a.Work, req, jobs.Revocation{User: c.User, Account: c.Account, Outdated: c.Outdated})
	return elsewhere(a, err, "remove the user from users: in %s, and run %s; to replace its secret, add --renew NAME")
}
