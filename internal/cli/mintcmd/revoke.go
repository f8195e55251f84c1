package mintcmd

import (
	"cmp"
	"errors"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type RevokeCmd struct {
	User     string `arg:"" optional:"" help:"A user's name (web.alice), public user key, .creds or .jwt file, \"*\" for all users, or another program's signing key."`
	Account  string `help:"Account of the topology. Default: the credential's; all accounts for \"*\" or an unknown user." placeholder:"NAME"`
	Outdated bool   `help:"Instead of a user: all credentials that have a permission which the contract no longer gives."`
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
	req, expected, err := c.request(a)
	if err != nil {
		return err
	}
	req.Detached = a.Work.State.Detached()
	s, err := space.OpenToRevoke(a.Env(), req, expected)
	if err != nil {
		return elsewhere(a, err, "remove the user from users: in %s, and run %s; to replace its secret, add --renew NAME")
	}
	defer s.Close()
	take := s.Revoke
	if c.Outdated {
		take = func(string, string) (*space.Change, error) { return s.RevokeOutdated() }
	} else if nkeys.IsValidPublicAccountKey(c.User) {
		take = s.Untrust
	}
	change, err := take(c.User, c.Account)
	if err := c.CarryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	if c.Offline {
		return s.Unproven()
	}
	return cmp.Or(s.Unproven(), secrets.Prune(a.Ctx, c.Dir)) // revoke on the reachable servers first, then report missing ones
}
