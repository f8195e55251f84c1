package doctorinput

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// credentials reads the credential files in dir, and extraFile unless it is "". Without a space directory, d is nil and no signing key is checked.
func credentials(dir string, d *keydir.Dir, accounts []*keydir.Account, extraFile string) (out []doctor.Credential, err error) {
	files, err := record.CredsFiles(dir)
	if err != nil {
		return nil, err
	}
	if extraFile != "" {
		f, err := record.ReadCredsFile(extraFile, show.Path(extraFile))
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	signers, err := signersOf(d, accounts)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		c := doctor.Credential{File: f.Name}
		if f.Parsed == nil {
			c.Unread = f.Err.Error()
		} else if signers.isSentinel(f.Parsed.Claims) {
			continue
		} else {
			signers.judge(&c, f.Parsed.Claims)
		}
		out = append(out, c)
	}
	return out, nil
}

// signers holds the claims of a directory's accounts by public key. It is nil without a directory.
type signers map[string]*jwt.AccountClaims

// isSentinel reports whether a user is a callout's sentinel, which permits nothing. The checks skip it, because it must never expire.
func (s signers) isSentinel(user *jwt.UserClaims) bool {
	account := s[user.IssuerAccount]
	return account != nil && account.HasExternalAuthorization() && account.SigningKeys.Contains(user.Issuer) &&
		!account.IsClaimRevoked(user) && user.Expires == 0 && user.Pub.Deny.Contains(">") && user.Sub.Deny.Contains(">")
}

func signersOf(d *keydir.Dir, accounts []*keydir.Account) (signers, error) {
	if d == nil {
		return nil, nil
	}
	out := signers{}
	for _, a := range accounts {
		out[a.Public] = a.Claims
	}
	token, err := d.SystemJWT()
	if err != nil {
		return nil, err
	}
	system, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return nil, fmt.Errorf("system account: %w", err)
	}
	out[system.Subject] = system
	return out, nil
}

// judge fills c from a user's claims, and says in c whether the directory lacks the user's account or signing key, or has revoked the user.
func (s signers) judge(c *doctor.Credential, user *jwt.UserClaims) {
	c.Issuer, c.IssuedAt, c.Expires = user.Issuer, user.IssuedAt, user.Expires
	if c.Unknown = s == nil; c.Unknown {
		return
	}
	account := cmp.Or(user.IssuerAccount, user.Issuer)
	claims := s[account]
	switch {
	case claims == nil:
		c.Foreign = "it belongs to account " + account + ", which is not in this directory"
	case user.Issuer != account && !slices.Contains(claims.SigningKeys.Keys(), user.Issuer):
		c.Foreign = "key " + user.Issuer + " is not a signing key of account " + claims.Name
	default:
		c.Revoked = claims.IsClaimRevoked(user)
	}
}
