package main

import (
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/space"
)

type revokeCmd struct {
	User    string `arg:"" help:"A policy's user (web.alice), public user key, .creds or .jwt file, \"*\" for all users, or another program's signing key."`
	Account string `help:"Account of the topology. Default: the credential's; all accounts for \"*\" or an unknown user." placeholder:"NAME"`
	trustFlags
}

func (revokeCmd) Help() string {
	return examplesInSpace("cotalctl revoke alice.creds --plan") + "\n\n" +
		"It ends all credentials that the user has been issued so far, up to and including a given file, and drops their connections. A " +
		"credential that is minted later works."
}

func (c *revokeCmd) Run(a *app) error {
	req, err := c.request()
	if err != nil {
		return err
	}
	req.Unread = true
	s, err := space.OpenTrust(a.env(), req, c.Servers)
	if err != nil {
		return err
	}
	defer s.Close()
	take := s.Revoke
	if nkeys.IsValidPublicAccountKey(c.User) {
		take = s.Untrust
	}
	change, err := take(c.User, c.Account)
	if err := c.carryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	return s.Unproven() // revoke on the reachable servers first, then report missing ones
}
