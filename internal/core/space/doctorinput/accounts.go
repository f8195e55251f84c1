package doctorinput

import (
	"cmp"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// accountsOf returns the accounts to examine, which are the space's and the system account. It also returns their expected state: the
// directory's JWT and the signing keys that the directory knows.
func accountsOf(d *keydir.Dir, ct *contract.Contract, t *contract.Topology, name string) ([]doctor.Account, []doctor.ExpectAccount, error) {
	var options []doctor.Account
	var expect []doctor.ExpectAccount
	waiting := keydir.Waiting(record.Folder(d, name))
	add := func(name, token string, known func(string) bool, declared *jwt.AccountClaims) error {
		e, err := doctor.ExpectFrom(token, known)
		if err != nil {
			return err
		}
		e.Name = name
		for _, set := range waiting { // a server that lacks such a revocation admits the user
			for user, at := range set.Users[e.Key] {
				e.Claims.Revocations[user] = max(e.Claims.Revocations[user], at)
			}
		}
		if declared != nil {
			e.Declare(declared)
		}
		options, expect = append(options, doctor.Account{Name: name, Key: e.Key}), append(expect, e)
		return nil
	}
	if name != "" {
		info, err := d.Space(name)
		if err != nil {
			return nil, nil, err
		}
		accounts := map[string]*keydir.Account{}
		for _, account := range t.Accounts {
			if accounts[account], err = d.Account(name, keydir.AccountID(t.Accounts, account)); err != nil {
				return nil, nil, err
			}
		}
		all, err := jwtplan.Passages(ct, t, name)
		if err != nil {
			return nil, nil, err
		}
		crossing := map[string][]jwtplan.Passage{}
		for _, x := range all {
			crossing[x.From], crossing[x.To] = append(crossing[x.From], x), append(crossing[x.To], x)
		}
		for _, account := range t.Accounts {
			acc := accounts[account]
			kept, err := keptSigners(d, info, acc)
			if err != nil {
				return nil, nil, err
			}
			known := func(key string) bool { return slices.Contains(kept, key) }
			if err := add(account, acc.JWT, known, space.DeclaredClaims(crossing[account], accounts, account)); err != nil {
				return nil, nil, err
			}
		}
		if acc, err := d.Account(name, keydir.CalloutAccount); info.Callout && err == nil { // callout provision may have been killed before it
			kept, err := keptSigners(d, info, acc)
			if err = cmp.Or(err, add(keydir.CalloutAccount, acc.JWT, func(key string) bool { return slices.Contains(kept, key) }, nil)); err != nil {
				return nil, nil, err
			}
		}
	}
	if d.Guest() { // the system account is the operator's, and the doctor's login shows that the directory's key is in it
		return options, expect, nil
	}
	token, err := d.SystemJWT()
	if err != nil {
		return nil, nil, err
	}
	// The seed of the system account's signing key is discarded after minting, so every key in the directory's JWT counts as known.
	err = add(contract.SystemAccount, token, func(string) bool { return true }, nil)
	return options, expect, err
}

// keptSigners returns the account's signing keys that the directory knows: it has the seed, or the key is scoped or belongs to a callout.
func keptSigners(d *keydir.Dir, info keydir.SpaceInfo, acc *keydir.Account) ([]string, error) {
	var out []string
	for key := range acc.Claims.SigningKeys {
		kept, err := d.HasSeed(key)
		if err != nil {
			return nil, err
		}
		if kept || acc.SignsForCallout(key) || slices.ContainsFunc(info.Scoped, func(s keydir.ScopedKey) bool { return s.Key == key }) {
			out = append(out, key)
		}
	}
	slices.Sort(out)
	return out, nil
}

// systemProfiles are the profiles that have rows in the system account.
func systemProfiles(ct *contract.Contract, t *contract.Topology) []string {
	var out []string
	for _, p := range ct.Profiles {
		if slices.Contains(compile.Accounts(ct, t, p), contract.SystemAccount) {
			out = append(out, p.Name)
		}
	}
	slices.Sort(out)
	return out
}
