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
	req, err := c.Request()
	if err != nil {
		return err
	}
	req.Unread = true
	s, err := space.OpenTrust(a.Env(), req, c.Servers)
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
	return cmp.Or(s.Unproven(), c.PruneSecrets(a)) // revoke on the reachable servers first, then report missing ones
}

// PruneSecrets deletes the Secrets of the listed users who are revoked.
func (f TrustFlags) PruneSecrets(a *app.App) error {
	if f.Offline || f.Plan {
		return nil
	}
	return secrets.Prune(a.Ctx, f.Dir)
}
