package mintcmd

import (
	"cmp"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
)

type RevokeCmd struct {
	User    string `arg:"" help:"A user's name (web.alice), public user key, .creds or .jwt file, \"*\" for all users, or another program's signing key."`
	Account string `help:"Account of the topology. Default: the credential's; all accounts for \"*\" or an unknown user." placeholder:"NAME"`
	TrustFlags
}

func (RevokeCmd) Help() string {
	return app.ExamplesInSpace("cotalctl revoke alice.creds --plan") + "\n\n" +
		"It revokes all credentials that the user has been issued so far, including a given file, and closes their connections. A " +
		"credential that is minted later works."
}

func (c *RevokeCmd) Run(a *app.App) error {
	return c.Use(a, c.need(&c.User), c.run)
}

func (c *RevokeCmd) run(a *app.App) error {
	req, expected, err := c.request(a)
	if err != nil {
		return err
	}
	req.Unread = true
	s, err := space.OpenTrust(a.Env(), req, expected)
	if err != nil {
		return elsewhere(a, err, "remove the user from users: in %s, and run %s; to replace its secret, add --renew NAME")
	}
	defer s.Close()
	take := s.Revoke
	if nkeys.IsValidPublicAccountKey(c.User) {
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
