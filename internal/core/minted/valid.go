package minted

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// NamedLogin describes a credential for the change log, under its user's name.
func NamedLogin(c *contract.Contract, i keydir.Issued) apply.Login {
	login := changelog.LoginOf(i)
	login.Name = cmp.Or(i.Name, PrintedName(c, i))
	return login
}

// MintedLogin is like [NamedLogin], and adds the account and the parameters. Earlier releases may have recorded the parameters only as tags.
func MintedLogin(c *contract.Contract, i keydir.Issued) apply.Login {
	login := NamedLogin(c, i)
	login.Account = i.Placed // the name that mint got with --account, or ""; i.Account is a public key
	login.Values = i.Values
	if i.Values == nil {
		login.Values = map[string]any{}
		for _, param := range cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params {
			if value := TagOf(i, param.Name); value != "" && param.Type.Kind != contract.TypeList {
				login.Values[param.Name] = value
			}
		}
	}
	return login
}

// LoginsIn returns the valid credentials of a space, except those of listed users. version identifies the contract in the change log.
func LoginsIn(dir, space string, c *contract.Contract, now time.Time) (_ []apply.Login, version string, err error) {
	d, rec, err := record.Open(dir, space)
	if err != nil {
		return nil, "", err
	}
	records, err := d.Issued(space, now)
	if err != nil {
		return nil, "", err
	}
	users, err := d.Roster(space) // the listed users
	if err != nil {
		return nil, "", err
	}
	listed := slice.Group(users.Records(), ID)
	records, err = StillValid(d, space, slice.Filter(records, func(i keydir.Issued) bool { return listed[ID(i)] == nil }))
	return slice.Map(records, func(i keydir.Issued) apply.Login { return MintedLogin(c, i) }), record.ContractID(rec), err
}

// StillValid returns the credentials that are not revoked and whose signing key is trusted. It also leaves out a credential whose revocation
// is saved in the space's folder, but is not in the account yet.
func StillValid(d *keydir.Dir, space string, records []keydir.Issued) ([]keydir.Issued, error) {
	if len(records) == 0 {
		return nil, nil
	}
	all, err := (&accounts.Writer{Dir: d, Space: space}).InOrder()
	byKey := map[string]*jwt.AccountClaims{d.SystemAccount(): d.SystemClaims()}
	for _, a := range all {
		byKey[a.Public] = a.Claims
	}
	waiting := keydir.Waiting(record.Folder(d, space))
	return slice.Filter(records, func(i keydir.Issued) bool {
		c := byKey[i.Account]
		valid := c != nil && c.SigningKeys.Contains(i.Issuer) && !jwtplan.IsRevoked(c.Revocations, i)
		return valid && !RevokedBy(waiting, i)
	}), err
}

// AllRevocations returns the revocations of an account that the directory or a server has, or that wait in the space's folder. Another copy
// of the directory may have revoked a credential, and that one must not count as a user's replacement.
func AllRevocations(s record.Loaded, a *keydir.Account, serverJWTs []string, now time.Time) jwt.RevocationList {
	all := jwt.NewAccountClaims(a.Public)
	all.Revocations = maps.Clone(a.Claims.Revocations)
	keydir.KeepRevocations(all, keydir.Revocations(s.Dir.Signed(a.Public, serverJWTs), now))
	for _, set := range keydir.Waiting(record.Folder(s.Dir, s.Name)) {
		keydir.KeepRevocations(all, set.Users)
	}
	return all.Revocations
}

// RevokedBy reports whether one of the revocation sets invalidates a credential.
func RevokedBy(sets []keydir.RevocationSet, i keydir.Issued) bool {
	return slices.ContainsFunc(sets, func(set keydir.RevocationSet) bool { return set.Revokes(i) })
}

// Valid returns the space's valid credentials. It ignores errors in reading the records.
func Valid(s record.Loaded, now time.Time) []keydir.Issued {
	records, _ := s.Dir.Issued(s.Name, now)
	records, _ = StillValid(s.Dir, s.Name, records)
	return records
}
