package space

import (
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// readKey reads the user's key. It refuses one that is revoked in the space: a newer JWT would let it in again.
func (m *minting) readKey() (err error) {
	if m.key = m.User; m.KeyFile != "" {
		if m.seed, m.key, err = issue.ReadUserKey(m.KeyFile); err != nil {
			return err
		}
		m.earlier = issue.ClaimsIn(m.KeyFile)
	}
	if m.User != "" && m.key != m.User {
		return exit.Refused(fmt.Errorf("%s holds the key of %s, want %s", show.Path(m.KeyFile), m.key, m.User), "name that user's key file")
	}
	for _, name := range m.topology.Accounts {
		acc, err := m.dir.Account(m.record.Space, trust.AccountID(m.topology.Accounts, name))
		if err != nil {
			return err
		}
		if err := m.notRevoked(acc); err != nil {
			return err
		}
		if m.earlier != nil && m.earlier.IssuerAccount == acc.Public && acc.Claims.IsClaimRevoked(m.earlier) {
			fmt.Fprintf(m.env.Notes, "cotalctl: warning: %s was revoked with all users; leave out --key if its seed may have leaked\n",
				show.Path(m.KeyFile))
		}
	}
	return m.notSystem()
}

func (m *minting) notRevoked(acc *trust.Account) error {
	if _, revoked := acc.Claims.Revocations[m.key]; revoked {
		return exit.Refused(fmt.Errorf("user %s is revoked", m.key), "leave out --key to mint a new user")
	}
	return nil
}

// notSystem refuses the key of the directory's own credentials: the new file would hand out their seed.
func (m *minting) notSystem() error {
	for _, p := range contract.Sorted(m.contract.Profiles) {
		if p.Home == contract.SystemAccount && m.earlier != nil && m.earlier.Tags.Contains("profile:"+p.Name) {
			return exit.Refused(fmt.Errorf("%s is a credential of the system account", show.Path(m.KeyFile)),
				"leave out --key to mint a new user; cotalctl rotate system renews this one")
		}
	}
	return nil
}

// keyedLifecycle names the lifecycle that makes durables for the user key of the profile, or is "".
func (m *minting) keyedLifecycle() string {
	for _, l := range contract.Sorted(m.contract.Lifecycles) {
		if l.Profile == m.profile.Name && contract.KeyParam(m.profile) != "" {
			return l.Name
		}
	}
	return ""
}

// ToProvision names the lifecycle that must be provisioned for a newly drawn key, or is "".
func (m *Minted) ToProvision() string {
	if m.from == nil || m.from.key != "" {
		return ""
	}
	return m.from.keyedLifecycle()
}

// keepIdentity refuses to replace a user's key with another where durables belong to the key. The directory has no copy of the seed.
func (m *minting) keepIdentity() error {
	if m.keyedLifecycle() == "" {
		return nil
	}
	if held := issue.ClaimsIn(m.Out); held != nil && held.Subject != m.key {
		return exit.Refused(
			fmt.Errorf("%s holds the key of %s %s, which would be lost", show.Path(m.Out), contract.KeyParam(m.profile), held.Subject),
			"to renew it, use --key "+show.Arg(m.Out)+"; for another user, name another file or remove this one")
	}
	return nil
}

// warnLost says when a renewed credential lacks entries of the earlier one. That of a scoped key has no entries to compare.
func (m *minting) warnLost(now *jwt.UserClaims) {
	if m.earlier == nil || now.HasEmptyPermissions() {
		return
	}
	lost := slices.Concat(slices.DeleteFunc(slices.Clone(m.earlier.Pub.Allow), now.Pub.Allow.Contains),
		slices.DeleteFunc(slices.Clone(m.earlier.Sub.Allow), now.Sub.Allow.Contains))
	if len(lost) > 0 {
		fmt.Fprintf(m.env.Notes, "cotalctl: warning: the new credential lacks %d of the entries of %s, such as %q; "+
			"--key keeps only the key, so repeat the profile and its parameters\n", len(lost), show.Path(m.KeyFile), lost[len(lost)-1])
	}
}
