package logincmd

import (
	"fmt"
	"path/filepath"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// readerCredential loads the credential for reading the key-value entries that the rules require under "must".
func readerCredential(a *app.App, rules *login.Rules, path string) (c rows.Credential, err error) {
	text, err := source.ReadFile(path)
	if err == nil {
		c, err = rows.ParseCredential(rules, text, a.Now())
	}
	if err != nil {
		return c, exit.Failed(fmt.Errorf("the reader's credential: %w", err), rows.CredentialHint(rules))
	}
	return c, nil
}

// planReader adds the reader's credential to the plan, and returns the step that mints it, if any. Minting needs a space directory.
func (c *calloutProvisionCmd) planReader(a *app.App, plan *calloutsetup.Plan) (mint func() error, err error) {
	if c.rules.Reader == nil {
		return nil, nil
	}
	path, profile := filepath.Join(c.Out, calloutkeys.ReaderFile), c.rules.Reader.Profile.Name
	switch had, err := readerCredential(a, c.rules, path); {
	case a.Work.Conf != "" || a.Work.Nsc != "":
		plan.Note("the rules require entries: list a user of profile " + profile + " in the policy, and give its file to callout serve --reader-creds")
		return nil, nil
	case err != nil:
		plan.Change("+ %s: profile %s, which reads the required entries", path, profile)
	case c.Rotate:
		plan.Change("~ %s: replaced", path)
		plan.Note("the old credential of " + profile + " can read entries until it expires, or until you revoke it with cotalctl revoke")
	case c.ended(had.Claims):
		plan.Change("~ %s: replaced, as the servers no longer admit it", path)
	case had.Due:
		plan.Change("~ %s: renewed, as half of its lifetime has passed", path)
	default:
		return nil, nil
	}
	plan.Note(fmt.Sprintf("%s lasts %s: run this regularly to renew it", path, c.rules.Reader.Longest()))
	return func() error { return c.mintReader(a, plan) }, flags.CheckCredsFile(path)
}

func (c *calloutProvisionCmd) mintReader(a *app.App, plan *calloutsetup.Plan) error {
	reader := c.rules.Reader
	m, err := minting.Mint(a.Env(), minting.Request{Dir: c.Dir, Space: c.rules.Space, Profile: reader.Profile.Name, Account: reader.Account,
		Params: (&flags.ParamFlags{}).Given(a)})
	if err == nil {
		err = calloutsetup.Ignore(c.Out, calloutkeys.ReaderFile)
	}
	if err == nil {
		err = files.Replace(filepath.Join(c.Out, calloutkeys.ReaderFile), m.Text)
	}
	plan.Applied = plan.Applied || err == nil
	return err
}

// ended reports whether the directory has revoked the reader's credential, or has dropped the key that signed it.
func (c *calloutProvisionCmd) ended(user *jwt.UserClaims) bool {
	d, err := keydir.Open(c.Dir)
	if err != nil || user == nil {
		return false // the plan has opened the directory
	}
	account, err := d.Account(c.rules.Space, keydir.AccountID(c.rules.Topology.Accounts, c.rules.Reader.Account))
	return err == nil && (account.Claims.IsClaimRevoked(user) || !account.Claims.DidSign(user))
}
