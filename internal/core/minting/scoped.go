package minting

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// mintScoped mints with the scoped key that the request names.
func (m *run) mintScoped() (*Minted, error) {
	k, ok := m.record.ScopedKey(m.Scoped)
	switch {
	case !ok:
		return nil, record.NoScoped(m.record.SpaceInfo, m.record.Space, m.Scoped)
	case k.Profile != m.profile.Name:
		return nil, exit.Usage(fmt.Errorf("scoped key %s belongs to profile %s, not %s", k.Name, k.Profile, m.profile.Name), "")
	case m.Account != "" && m.Account != k.Account:
		return nil, exit.Usage(fmt.Errorf("scoped key %s belongs to account %s, not %s", k.Name, k.Account, m.Account), "leave --account out")
	}
	return m.mintWithKey(k)
}

// signer returns a scoped key with its account and scope. The caller wipes the key.
func (m *run) signer(k keydir.ScopedKey) (nkeys.KeyPair, *keydir.Account, *jwt.UserScope, error) {
	if k.Account == contract.SystemAccount {
		return m.dir.SystemSigner(record.SystemRole(m.record.Space, k.Name))
	}
	return m.dir.ScopedSigner(m.record.Space, keydir.AccountID(m.topology.Accounts, k.Account), k.Key)
}

// updateCommand returns the command line that updates a scoped key: cotalctl apply for a policy, or else the given cotalctl command.
func (m *run) updateCommand(command string) string {
	if m.contract.Policy {
		return "cotalctl apply FILE"
	}
	return "cotalctl " + command
}

// scopedKeyError reports a scoped key that is missing from the account, or whose template in the account differs from the contract.
type scopedKeyError struct{ error }

func (e scopedKeyError) Unwrap() error { return e.error }

// mintWithKey mints a credential that gets its permissions from the template of the scoped key k. It refuses if the template in the account
// differs from the contract's.
func (m *run) mintWithKey(k keydir.ScopedKey) (*Minted, error) {
	fixed := jwtplan.Fixed(k, m.record.Space, nil)
	template, err := space.Template(m.env, m.loaded(), m.profile, k)
	if err != nil {
		return nil, err
	}
	in, err := m.input()
	if err != nil {
		return nil, err
	}
	if err := joinFixed(in, fixed, template, k.Name); err != nil {
		return nil, err
	}
	fitness, err := m.runDoctor()
	if err != nil {
		return nil, err
	}
	kp, acc, scope, err := m.signer(k)
	if err != nil {
		return nil, scopedKeyError{exit.Failed(err, "recreate it: "+m.updateCommand("provision scoped "+k.Name+" --space "+m.record.Space))}
	}
	defer kp.Wipe()
	if err := m.checkNotRevoked(acc); err != nil { // checkUserKey does not check the system account
		return nil, err
	}
	if want := template.Scope(k.Key, scope.Role, scope.Description, m.profile); !reflect.DeepEqual(want.Template, scope.Template) {
		return nil, scopedKeyError{exit.Refused(fmt.Errorf("scoped key %s: its template in the account differs from contract %s",
			k.Name, m.contract.Name), "bring it up to date, which disconnects its users: "+m.updateCommand("provision space "+m.record.Space))}
	}
	issuer, err := credential.IssuerFrom(kp, acc.Public)
	if err != nil {
		return nil, err
	}
	order := m.order(in)
	order.Account = k.Account
	order.Template = template
	order.After = acc.Claims.Revocations[jwt.All] // the credential must be newer than a revocation of all users
	order.Judge = space.JudgeOf(m.env)            // caches the checks of the invariants
	cred, err := m.env.Minter().Issue(order, issuer)
	if err != nil {
		return nil, err
	}
	return m.finish(cred, issuer, scope, in, fitness)
}

// joinFixed adds the template's fixed parameters to the user's parameters in. The user may repeat a fixed value but not change it.
func joinFixed(in, fixed compile.Input, t *compile.Template, name string) error {
	for _, key := range t.Keys { // the parameters that the template fills with the user's public key
		if _, given := in.Values[key]; given {
			return exit.Usage(fmt.Errorf("parameter %s cannot be set: a scoped credential uses its own public key for it", key),
				"leave it out, or mint without --scoped")
		}
	}
	for _, p := range sorted.Keys(fixed.Values) {
		if v, given := in.Values[p]; given && !reflect.DeepEqual(v, fixed.Values[p]) {
			return exit.Usage(fmt.Errorf("parameter %s cannot be %s: it is fixed to %s by the scoped key %s",
				p, shortJSON(v), shortJSON(fixed.Values[p]), name), "leave it out, mint with another key, or without --scoped")
		}
	}
	maps.Copy(in.Values, fixed.Values)
	maps.DeleteFunc(in.Values, func(_ string, v any) bool { return v == (problem.Null{}) }) // a parameter that is null counts as not given
	return nil
}

// shortJSON formats a parameter value for an error message, truncating a long one.
func shortJSON(v any) string {
	const maxRunes = 60
	if v == (problem.Null{}) {
		return "null"
	}
	text, err := json.Marshal(v)
	if err != nil {
		return "another value"
	}
	if r := []rune(string(text)); len(r) > maxRunes {
		return string(r[:maxRunes]) + "…"
	}
	return string(text)
}

// mintForPolicy mints with the profile's scoped key. If the profile has no such key, or the key's template cannot express this user's values, the
// credential carries its own permissions.
func (m *run) mintForPolicy() (*Minted, error) {
	account, err := record.AccountOf(m.contract, m.topology, m.profile, m.Account)
	if err != nil {
		return nil, err
	}
	if account == contract.SystemAccount {
		return m.mintWithKey(keydir.ScopedKey{Name: m.profile.Name, Profile: m.profile.Name, Account: account})
	}
	k, ok := m.record.ScopedKey(m.profile.Name)
	if !ok || k.Profile != m.profile.Name || k.Account != account {
		return m.mintUnscoped()
	}
	out, err := m.mintWithKey(k)
	if templateCannotExpress := errors.As(err, &credential.UnfitError{}); !templateCannotExpress {
		return out, err
	}
	if out, err = m.mintUnscoped(); err == nil {
		fmt.Fprintf(m.env.Notes, "cotalctl: note: the key of profile %s cannot express these values, so the credential carries its own "+
			"permissions: mint it again when the profile changes\n", m.profile.Name)
	}
	return out, err
}
