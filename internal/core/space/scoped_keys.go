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
func ProvisionScoped(s *Space, r ScopedRequest) (*Change, error) {
	profile, err := record.FindProfile(s.Contract, cmp.Or(r.Profile, r.Name))
	if err != nil {
		return nil, err
	}
	known := slices.ContainsFunc(s.Info.Scoped, func(k keydir.ScopedKey) bool { return k.Name == r.Name && k.Profile == profile.Name })
	onlyPlaneIssues := s.Info.Plane && record.Ledgered(profile)
	if onlyPlaneIssues && !known {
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
	if err := checkScoped(s.Loaded, next, in.Pos); err != nil {
		return nil, err
	}
	return planScopedKey(s, next)
}

// checkScoped refuses a key whose template does not compile, or violates an invariant.
func checkScoped(s record.Loaded, k keydir.ScopedKey, pos map[string]problem.Pos) error {
	t, err := s.Template(k, pos)
	if err != nil {
		return record.NoTemplate(err)
	}
	return credential.CheckTemplate(s.Contract, s.Topology, t, jwtplan.Fixed(k, s.Name, pos))
}

// planScopedKey puts next into s.Info, and plans to store it. It keeps the key pair of an existing key of that name, unless its seed is lost.
func planScopedKey(s *Space, next keydir.ScopedKey) (*Change, error) {
	old, exists := s.Info.ScopedKey(next.Name)
	if exists && (old.Profile != next.Profile || old.Account != next.Account) {
		return nil, exit.Refused(fmt.Errorf("scoped key %s cannot have profile %s in account %s: it has %s in %s",
			next.Name, next.Profile, next.Account, old.Profile, old.Account),
			"name another key, or remove this one: cotalctl deprovision scoped "+next.Name)
	}
	edit := AccountEdit{onlyScoped: next.Name, Keep: true} // nothing else in the account changes
	storeSeed := func() error { return nil }
	keyAction := provision.None
	if usable, err := s.HasSeedOf(old); err != nil {
		return nil, err
	} else if usable {
		next.Key = old.Key
	} else {
		key, public, err := s.NewScopedKey(next.Name)
		if err != nil {
			return nil, err
		}
		if exists {
			edit.Dropped = []string{old.Key} // the old key's seed was lost, or a killed run never stored it
		}
		next.Key, keyAction = public, provision.Create
		storeSeed = func() error { return s.Dir.KeepSigningKey(key) }
	}
	s.Info = s.Info.WithScoped(next.Name, &next)
	return planScopedEdit(s, edit, next, keyAction, storeSeed)
}

// planScopedEdit plans to bring the account of a scoped key in line with s.Info. keyAction says what happens to the key, and updateSeed
// stores or deletes the key's seed.
func planScopedEdit(s *Space, edit AccountEdit, k keydir.ScopedKey, keyAction string, updateSeed func() error) (*Change, error) {
	spec := NewSpecBuilder(s.Env, s.Loaded, edit).Spec(k.Account)
	spec.MaxJWT = s.Servers.MaxPayload()
	stored, err := s.Account(k.Account)
	if err != nil {
		return nil, err
	}
	acc, err := InspectAccount(s, k.Account, spec)
	if err != nil {
		return nil, err
	}
	account := acc.Action(s.Loaded)
	key := provision.Action{Kind: provision.KindKey, Name: account.Name + " scoped " + k.Name, Account: k.Account, Action: keyAction}
	if keyAction != provision.Delete {
		scope, err := s.ScopeOf(k)
		if err != nil {
			return nil, err
		}
		key.Diff = scopeDiff(stored.Claims, scope)
	}
	if keyAction == provision.None && len(key.Diff) > 0 {
		key.Action = provision.Update
	}
	// The key's own line shows the details, so the account's line only names the key.
	account.Diff = slices.DeleteFunc(account.Diff, func(line string) bool { return strings.HasPrefix(line, "signing_keys.") })
	if acc.Change != keydir.None {
		account.Diff = append(account.Diff, "signing keys: "+key.Action+" scoped "+k.Name)
	}
	push := NewAccountPlan(s, acc).Sync
	steps := []func() error{s.WriteRecord, updateSeed, push}
	if keyAction == provision.Delete { // in this order a killed removal can be repeated, and apply cannot restore a key without a seed
		steps = []func() error{updateSeed, push, s.WriteRecord}
	}
	plan := NewPlan(s.Name, account, key)
	return s.AccountChange(plan, func() error {
		if err := s.LogFitness(plan); err != nil {
			return err
		}
		return target.InTurn(steps...)
	}), nil
}

// DeprovisionScoped removes a scoped key, which disconnects its users.
func DeprovisionScoped(s *Space, name string) (*Change, error) {
	k, ok := s.Info.ScopedKey(name)
	if !ok {
		return nil, record.NoScoped(s.Info, s.Name, name)
	}
	if err := s.Check(condition.Keys); err != nil {
		return nil, err
	}
	s.Info = s.Info.WithScoped(name, nil) // nil removes the key
	edit := AccountEdit{Dropped: []string{k.Key}, Keep: true}
	return planScopedEdit(s, edit, k, provision.Delete, func() error { return s.Dir.DropSigningKey(k.Key) })
}

// scopeDiff returns plan lines for the permissions that a template gains and loses, and says if its users will be disconnected.
func scopeDiff(claims *jwt.AccountClaims, next *jwt.UserScope) []string {
	var was jwt.Permissions
	existed := false
	if scope, _ := claims.SigningKeys.GetScope(next.Key); scope != nil {
		if us, ok := scope.(*jwt.UserScope); ok {
			was, existed = us.Template.Permissions, true
		}
	}
	out := []string{}
	now := next.Template.Permissions
	for _, l := range []struct {
		name     string
		was, now jwt.StringList
	}{{"pub.allow", was.Pub.Allow, now.Pub.Allow}, {"pub.deny", was.Pub.Deny, now.Pub.Deny},
		{"sub.allow", was.Sub.Allow, now.Sub.Allow}, {"sub.deny", was.Sub.Deny, now.Sub.Deny}} {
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
	if existed && len(out) > 0 {
		out = append(out, "the users of the key are disconnected")
	}
	return out
}
