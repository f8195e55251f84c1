package space

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// ScopedRequest asks for a scoped signing key.
type ScopedRequest struct {
	Name          string
	Profile       string // "" means the profile called Name
	Account       string // "" means the profile's own account
	record.Params        // fixed in the template for all of the key's users
}

// ProvisionScoped plans to create a scoped key, or to update its template from the contract and the parameters.
func (s *Space) ProvisionScoped(r ScopedRequest) (*Change, error) {
	profile, err := record.FindProfile(s.Contract, cmp.Or(r.Profile, r.Name))
	if err != nil {
		return nil, err
	}
	known := slices.ContainsFunc(s.Info.Scoped, func(k keydir.ScopedKey) bool { return k.Name == r.Name && k.Profile == profile.Name })
	if s.Info.Plane && record.Ledgered(profile) && !known {
		return nil, record.OnlyByPlane(s.Name, profile, record.ActivateHint)
	}
	account, err := record.AccountOf(s.Contract, s.Topology, profile, r.Account)
	if err != nil {
		return nil, err
	}
	if err := credential.Unscopable(profile, account); err != nil {
		return nil, err
	}
	acc, err := s.Account(account)
	if err != nil {
		return nil, err
	}
	if err := checkLogins(profile, acc); err != nil {
		return nil, err
	}
	in, err := r.Input(profile, s.Name)
	if err != nil {
		return nil, err
	}
	next := keydir.ScopedKey{Name: r.Name, Profile: profile.Name, Account: account, Params: record.StoredValues(in)}
	if err := s.checkScoped(next, in.Pos); err != nil {
		return nil, err
	}
	return s.provisionScoped(next)
}

// checkScoped refuses a key whose template does not compile, or violates an invariant.
func (s *Space) checkScoped(k keydir.ScopedKey, pos map[string]problem.Pos) error {
	t, err := s.Template(k, pos)
	if err != nil {
		return record.NoTemplate(err)
	}
	return credential.CheckTemplate(s.Contract, s.Topology, t, jwtplan.Fixed(k, s.Name, pos))
}

func (s *Space) provisionScoped(next keydir.ScopedKey) (*Change, error) {
	old, had := s.Info.ScopedKey(next.Name)
	if had && (old.Profile != next.Profile || old.Account != next.Account) {
		return nil, exit.Refused(fmt.Errorf("scoped key %s cannot have profile %s in account %s: it has %s in %s", next.Name, next.Profile, next.Account,
			old.Profile, old.Account),
			"name another key, or remove this one: cotalctl deprovision scoped "+next.Name)
	}
	u := &AccountUpdate{Space: s, Edit: AccountEdit{scoped: next.Name, Keep: true}}
	keep := func() error { return nil }
	made := provision.None
	if usable, err := s.HasSeedOf(old); err != nil {
		return nil, err
	} else if usable {
		next.Key = old.Key
	} else {
		key, public, err := s.NewScopedKey(next.Name)
		if err != nil {
			return nil, err
		}
		if had {
			u.Edit.Dropped = []string{old.Key} // the old key's seed was lost, or a killed run never stored it
		}
		next.Key, made = public, provision.Create
		keep = func() error { return s.Dir.KeepSigningKey(key) }
	}
	s.Info = s.Info.WithScoped(next.Name, &next)
	return u.editScoped(next, made, keep)
}

// editScoped plans to bring the key's account in line with u.info. made is the action on the key, and seed stores or deletes its seed.
func (u *AccountUpdate) editScoped(k keydir.ScopedKey, made string, seed func() error) (*Change, error) {
	acc := AccountState{Name: k.Account, Spec: u.AccountSpec(k.Account)}
	acc.Spec.MaxJWT = u.Servers.MaxPayload()
	had, err := u.Dir.Account(u.Name, acc.Spec.Account)
	if err != nil {
		return nil, err
	}
	if err := u.Inspect(&acc); err != nil {
		return nil, err
	}
	u.Accounts = []AccountState{acc}
	actions := u.AccountActions(&acc)[:1]
	key := provision.Action{Kind: provision.KindKey, Name: actions[0].Name + " scoped " + k.Name, Account: k.Account, Action: made}
	if made != provision.Delete {
		scope, err := u.ScopeOf(k)
		if err != nil {
			return nil, err
		}
		key.Diff = scopeDiff(had.Claims, scope)
	}
	if made == provision.None && len(key.Diff) > 0 {
		key.Action = provision.Update
	}
	actions[0].Diff = slices.DeleteFunc(actions[0].Diff, func(line string) bool { return strings.HasPrefix(line, "signing_keys.") })
	if acc.Change != keydir.None {
		actions[0].Diff = append(actions[0].Diff, "signing keys: "+key.Action+" scoped "+k.Name)
	}
	steps := []func() error{u.WriteRecord, seed, u.SyncAccounts}
	if made == provision.Delete { // a killed removal can be repeated, and without its seed apply does not bring the key back
		steps = []func() error{seed, u.SyncAccounts, u.WriteRecord}
	}
	plan := NewPlan(u.Name, append(actions, key)...)
	return u.AccountChange(plan, func() error {
		if err := u.LogFitness(plan); err != nil {
			return err
		}
		return target.InTurn(steps...)
	}), nil
}

// DeprovisionScoped removes a scoped key, which disconnects its users.
func (s *Space) DeprovisionScoped(name string) (*Change, error) {
	k, ok := s.Info.ScopedKey(name)
	if !ok {
		return nil, record.NoScoped(s.Info, s.Name, name)
	}
	if err := s.Check(condition.Keys); err != nil {
		return nil, err
	}
	s.Info = s.Info.WithScoped(name, nil)
	u := &AccountUpdate{Space: s, Edit: AccountEdit{Dropped: []string{k.Key}, Keep: true}}
	return u.editScoped(k, provision.Delete, func() error { return s.Dir.DropSigningKey(k.Key) })
}

// scopes adds the record's scoped keys to the claims of their account.
func (u *AccountUpdate) scopes(account string, claims *jwt.AccountClaims) error {
	for _, k := range u.PartsOf(account).Scoped {
		if u.Edit.scoped != "" && u.Edit.scoped != k.Name {
			continue
		}
		scope, err := u.ScopeOf(k)
		if err != nil {
			return fmt.Errorf("scoped key %s: %w", k.Name, err)
		}
		claims.SigningKeys.AddScopedSigner(scope)
	}
	return nil
}

// scopeDiff returns plan lines for the permissions that a template gains and loses, and says if its users will be disconnected.
func scopeDiff(claims *jwt.AccountClaims, next *jwt.UserScope) []string {
	var was jwt.Permissions
	held := false
	if scope, _ := claims.SigningKeys.GetScope(next.Key); scope != nil {
		if us, ok := scope.(*jwt.UserScope); ok {
			was, held = us.Template.Permissions, true
		}
	}
	out := []string{}
	is := next.Template.Permissions
	for _, l := range []struct {
		name     string
		was, now jwt.StringList
	}{{"pub.allow", was.Pub.Allow, is.Pub.Allow}, {"pub.deny", was.Pub.Deny, is.Pub.Deny},
		{"sub.allow", was.Sub.Allow, is.Sub.Allow}, {"sub.deny", was.Sub.Deny, is.Sub.Deny}} {
		for _, e := range l.now {
			if !l.was.Contains(e) {
				out = append(out, l.name+": + "+e)
			}
		}
		for _, e := range l.was {
			if !l.now.Contains(e) {
				out = append(out, l.name+": - "+e)
			}
		}
	}
	if held && len(out) > 0 {
		out = append(out, "the users of the key are disconnected")
	}
	return out
}
