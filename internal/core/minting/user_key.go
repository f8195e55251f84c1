package minting

import (
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// userKey is the key of a user who exists before the mint. The zero value stands for a new user.
type userKey struct {
	key     string          // the public key
	seed    []byte          // nil if the user keeps the seed
	earlier *jwt.UserClaims // the claims of the user's previous credential; nil if unknown
}

// readUserKey reads the key that a request names with KeyFile or User.
func readUserKey(r Request) (u userKey, err error) {
	if r.KeyFile == "" {
		return userKey{key: r.User, earlier: r.Earlier}, nil
	}
	if u.seed, u.key, err = credential.ReadUserKey(r.KeyFile); err != nil {
		return u, err
	}
	if r.User != "" && u.key != r.User {
		return u, exit.Refused(fmt.Errorf("%s contains the key of %s, not of %s", show.Path(r.KeyFile), u.key, r.User), "name that user's key file")
	}
	u.earlier = credential.ClaimsIn(r.KeyFile)
	return u, nil
}

// checkUserKey refuses a revoked key, because a newer JWT would admit that user again. It also refuses the key of a system credential.
// It warns if the earlier credential was revoked with all users.
func (m *run) checkUserKey() error {
	for _, name := range m.topology.Accounts {
		acc, err := m.loaded().Account(name)
		if err != nil {
			return err
		}
		if err := m.checkNotRevoked(acc); err != nil {
			return err
		}
		if m.earlier != nil && m.earlier.IssuerAccount == acc.Public && acc.Claims.IsClaimRevoked(m.earlier) {
			fmt.Fprintf(m.env.Notes, "cotalctl: warning: %s was revoked with all users; leave out --key if its seed may have leaked\n",
				m.earlierName())
		}
	}
	return m.checkNotSystemUser()
}

func (m *run) earlierName() string {
	if m.KeyFile == "" {
		return "the earlier credential"
	}
	return show.Path(m.KeyFile)
}

func (m *run) checkNotRevoked(acc *keydir.Account) error {
	if _, revoked := acc.RevokedByKey(m.key); revoked {
		return exit.Refused(fmt.Errorf("user %s is revoked", m.key), "leave out --key to mint a new user")
	}
	return nil
}

// checkNotSystemUser refuses the key of a system credential, because the new file would expose its seed.
func (m *run) checkNotSystemUser() error {
	for _, p := range sorted.Values(m.contract.Profiles) {
		if p.Home == contract.SystemAccount && m.earlier != nil && m.earlier.Tags.Contains("profile:"+p.Name) {
			return exit.Refused(fmt.Errorf("%s is a credential of the system account", m.earlierName()),
				"leave out --key to mint a new user; cotalctl rotate system renews this one")
		}
	}
	return nil
}

// keyedLifecycle returns the contract's lifecycle (a kind of user to provision) that creates durables for the profile's user key, or "".
func (m *run) keyedLifecycle() string {
	for _, l := range sorted.Values(m.contract.Lifecycles) {
		if l.Profile == m.profile.Name && contract.KeyParam(m.profile) != "" {
			return l.Name
		}
	}
	return ""
}

// ToProvision returns the lifecycle to provision for a newly generated user key, or "".
func (m *Minted) ToProvision() string {
	if m.from == nil || m.from.key != "" {
		return ""
	}
	return m.from.keyedLifecycle()
}

// checkKeyNotLost refuses to overwrite a file with another user's key if durables belong to that key. The directory has no copy of the seed.
func (m *run) checkKeyNotLost() error {
	if m.keyedLifecycle() == "" {
		return nil
	}
	if existing := credential.ClaimsIn(m.Out); existing != nil && existing.Subject != m.key {
		return exit.Refused(
			fmt.Errorf("%s holds the key of %s %s, which would be lost", show.Path(m.Out), contract.KeyParam(m.profile), existing.Subject),
			"to renew it, use --key "+show.Arg(m.Out)+"; for another user, name another file or remove this one")
	}
	return nil
}

// warnLostPermissions warns if a renewed credential lacks permissions of the earlier credential. It skips scoped credentials, which carry none.
func (m *run) warnLostPermissions(renewed *jwt.UserClaims) {
	if m.earlier == nil || renewed.HasEmptyPermissions() {
		return
	}
	lost := slices.Concat(slices.DeleteFunc(slices.Clone(m.earlier.Pub.Allow), renewed.Pub.Allow.Contains),
		slices.DeleteFunc(slices.Clone(m.earlier.Sub.Allow), renewed.Sub.Allow.Contains))
	if len(lost) > 0 {
		fmt.Fprintf(m.env.Notes, "cotalctl: warning: the new credential lacks %d of the entries of %s, such as %q; "+
			"--key keeps only the key, so repeat the profile and its parameters\n", len(lost), m.earlierName(), lost[len(lost)-1])
	}
}
