package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// ScopedRequest asks for a scoped signing key.
type ScopedRequest struct {
	Name    string
	Profile string // "" means the profile called Name
	Account string // "" means the profile's own account
	Params         // fixed in the template for all of the key's users
}

// ProvisionScoped plans to create a scoped key, or to update its template from the contract and the parameters.
func (s *Space) ProvisionScoped(r ScopedRequest) (*Change, error) {
	if err := s.servers.checkStreamsAreLocal(); err != nil {
		return nil, err
	}
	s.env.warnChanged(s.recorded, s.version)
	profile, err := FindProfile(s.contract, cmp.Or(r.Profile, r.Name))
	if err != nil {
		return nil, err
	}
	known := slices.ContainsFunc(s.info.Scoped, func(k keydir.ScopedKey) bool { return k.Name == r.Name && k.Profile == profile.Name })
	if s.info.Plane && Ledgered(profile) && !known {
		return nil, onlyByPlane(s.name, profile, activateHint)
	}
	account, err := AccountOf(s.contract, s.topology, profile, r.Account)
	if err != nil {
		return nil, err
	}
	if err := credential.Unscopable(profile, account); err != nil {
		return nil, err
	}
	acc, err := s.account(account)
	if err != nil {
		return nil, err
	}
	if err := checkLogins(profile, acc); err != nil {
		return nil, err
	}
	in, err := r.Input(profile, s.name)
	if err != nil {
		return nil, err
	}
	next := keydir.ScopedKey{Name: r.Name, Profile: profile.Name, Account: account, Params: storedValues(in)}
	if err := s.checkScoped(next, in.Pos); err != nil {
		return nil, err
	}
	return s.provisionScoped(next)
}

// checkScoped refuses a key whose template does not compile, or violates an invariant.
func (s *Space) checkScoped(k keydir.ScopedKey, pos map[string]problem.Pos) error {
	t, err := s.template(k, pos)
	if err != nil {
		return NoTemplate(err)
	}
	return credential.CheckTemplate(s.contract, s.topology, t, jwtplan.Fixed(k, s.name, pos))
}

func (s *Space) provisionScoped(next keydir.ScopedKey) (*Change, error) {
	old, had := s.info.ScopedKey(next.Name)
	if had && (old.Profile != next.Profile || old.Account != next.Account) {
		return nil, exit.Refused(fmt.Errorf("scoped key %s cannot have profile %s in account %s: it has %s in %s", next.Name, next.Profile, next.Account,
			old.Profile, old.Account),
			"name another key, or remove this one: cotalctl deprovision scoped "+next.Name)
	}
	u := &accountUpdate{Space: s, edit: accountEdit{scoped: next.Name, keep: true}}
	keep := func() error { return nil }
	made := provision.None
	if usable, err := s.usable(old); err != nil {
		return nil, err
	} else if usable {
		next.Key = old.Key
	} else {
		key, public, err := s.drawScoped(next.Name)
		if err != nil {
			return nil, err
		}
		if had {
			u.edit.dropped = []string{old.Key} // the old key's seed was lost, or a killed run never stored it
		}
		next.Key, made = public, provision.Create
		keep = func() error { return s.dir.KeepSigningKey(key) }
	}
	s.info = s.info.WithScoped(next.Name, &next)
	return u.editScoped(next, made, keep)
}

// usable reports whether a scoped key's seed is stored.
func (s *Space) usable(k keydir.ScopedKey) (bool, error) {
	if k.Key == "" {
		return false, nil
	}
	return s.dir.HasSeed(k.Key)
}

// editScoped plans to bring the key's account in line with u.info. made is the action on the key, and seed stores or deletes its seed.
func (u *accountUpdate) editScoped(k keydir.ScopedKey, made string, seed func() error) (*Change, error) {
	acc := accountState{name: k.Account, spec: u.accountSpec(k.Account)}
	acc.spec.MaxJWT = u.servers.maxPayload()
	had, err := u.dir.Account(u.name, acc.spec.Account)
	if err != nil {
		return nil, err
	}
	if err := u.inspect(&acc); err != nil {
		return nil, err
	}
	u.accounts = []accountState{acc}
	actions := u.accountActions(&acc)[:1]
	key := provision.Action{Kind: provision.KindKey, Name: actions[0].Name + " scoped " + k.Name, Account: k.Account, Action: made}
	if made != provision.Delete {
		scope, err := u.scopeOf(k)
		if err != nil {
			return nil, err
		}
		key.Diff = scopeDiff(had.Claims, scope)
	}
	if made == provision.None && len(key.Diff) > 0 {
		key.Action = provision.Update
	}
	actions[0].Diff = slices.DeleteFunc(actions[0].Diff, func(line string) bool { return strings.HasPrefix(line, "signing_keys.") })
	if acc.change != keydir.None {
		actions[0].Diff = append(actions[0].Diff, "signing keys: "+key.Action+" scoped "+k.Name)
	}
	steps := []func() error{u.writeRecord, seed, u.syncAccounts}
	if made == provision.Delete { // a killed removal can be repeated, and without its seed apply does not bring the key back
		steps = []func() error{seed, u.syncAccounts, u.writeRecord}
	}
	plan := newPlan(u.name, append(actions, key)...)
	return u.accountChange(plan, func() error {
		if err := u.begin(plan); err != nil {
			return err
		}
		return target.InTurn(steps...)
	}), nil
}

// DeprovisionScoped removes a scoped key, which disconnects its users.
func (s *Space) DeprovisionScoped(name string) (*Change, error) {
	k, ok := s.info.ScopedKey(name)
	if !ok {
		return nil, noScoped(s.info, s.name, name)
	}
	if err := s.servers.checkTrustReachesServers(); err != nil {
		return nil, err
	}
	s.info = s.info.WithScoped(name, nil)
	u := &accountUpdate{Space: s, edit: accountEdit{dropped: []string{k.Key}, keep: true}}
	return u.editScoped(k, provision.Delete, func() error { return s.dir.DropSigningKey(k.Key) })
}

func noScoped(info keydir.SpaceInfo, space, name string) error {
	has := "it has none"
	if len(info.Scoped) > 0 {
		names := []string{}
		for _, k := range info.Scoped {
			names = append(names, k.Name)
		}
		has = "its scoped keys are " + strings.Join(names, ", ")
	}
	return exit.Usage(fmt.Errorf("space %s has no scoped key %q; %s", space, name, has),
		"make it: cotalctl provision scoped "+name+" --space "+space)
}

// NoTemplate turns err into a refusal if a row cannot be part of a scoped key's template. Other errors are reported as bad input.
func NoTemplate(err error) error {
	if probs, ok := errors.AsType[problem.Problems](err); ok && slices.ContainsFunc(probs, func(p *problem.Problem) bool { return p.Row != "" }) {
		return exit.Refused(err, "")
	}
	return credential.BadInput(err)
}

func (s *Space) template(k keydir.ScopedKey, pos map[string]problem.Pos) (*compile.Template, error) {
	profile, ok := s.contract.Profiles[k.Profile]
	if !ok {
		return nil, exit.Refused(fmt.Errorf("scoped key %s of space %s: profile %s is not declared by %s", k.Name, s.name, k.Profile, s.contract.Name),
			"remove it: cotalctl deprovision scoped "+k.Name)
	}
	return compile.NewTemplate(s.contract, s.topology, profile, jwtplan.Fixed(k, s.name, pos), k.Account)
}

// scopes adds the record's scoped keys to the claims of their account.
func (u *accountUpdate) scopes(account string, claims *jwt.AccountClaims) error {
	for _, k := range u.partsOf(account).scoped {
		if u.edit.scoped != "" && u.edit.scoped != k.Name {
			continue
		}
		scope, err := u.scopeOf(k)
		if err != nil {
			return fmt.Errorf("scoped key %s: %w", k.Name, err)
		}
		claims.SigningKeys.AddScopedSigner(scope)
	}
	return nil
}

func (s *Space) scopeOf(k keydir.ScopedKey) (*jwt.UserScope, error) {
	t, err := s.template(k, nil)
	if err != nil {
		return nil, err
	}
	role := k.Name
	if s.contract.Policy {
		role = s.name + "/" + k.Name
	}
	return jwtplan.Scope(s.contract, t, k, role), nil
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
