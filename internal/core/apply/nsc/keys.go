package nsc

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// planKeys decides on the signing keys. A key that was removed from the account by hand is not put back, because it may have leaked.
func (r *rollout) planKeys() error {
	for _, a := range r.accounts {
		r.readKeys(a)
	}
	for _, l := range r.servers.Links() {
		r.MaxJWT = min(l.MaxPayload(), cmp.Or(r.MaxJWT, jwt.MaxTokenSize))
	}
	r.NewKey = r.newKey
	r.FormerTags = r.rec.FormerTags
	r.Usable = func(k keydir.ScopedKey) (bool, error) { // a seed that is missing here may be in a colleague's key store
		return !r.Req.Force || !slices.Contains(r.Req.Renew, k.Profile) || r.store.firstWithSeed(k.Key) != "", nil
	}
	for _, i := range r.rec.Records() {
		acc := r.Accounts[i.Account]
		if acc != nil && acc.Trusts(i.Issuer) && i.Expires >= r.Req.Now().Unix() && !jwtplan.IsRevoked(acc.Claims.Revocations, i) {
			r.Issued = append(r.Issued, i)
		}
	}
	if err := r.PlanProfiles(); err != nil {
		return err
	}
	for _, a := range r.accounts {
		if err := r.dropStrays(a); err != nil {
			return err
		}
	}
	return nil
}

// readKeys finds an account's recorded signing keys, and the users that were created with those keys by hand.
func (r *rollout) readKeys(a *account) {
	a.part.Keys = sorted.Values(r.rec.Keys)
	byIssuer := slice.Group(sorted.Keys(a.users), func(name string) string { return a.users[name].Issuer })
	for _, profile := range sorted.Keys(r.rec.Keys) {
		key := r.rec.Keys[profile]
		if !a.stored.SigningKeys.Contains(key) {
			continue
		}
		if a.role == "" {
			r.Dropped = append(r.Dropped, key)
		} else {
			r.AddKeys(keydir.ScopedKey{Name: profile, Profile: profile, Account: a.role, Key: key})
		}
		for _, name := range byIssuer[key] {
			if u := a.users[name]; r.rec.Users[name] == nil {
				u.Profile = profile
				r.Issued = append(r.Issued, u.Issued)
			}
		}
	}
}

// newKey returns a new signing key for a profile. It reuses the key that an earlier run generated, which the operator may have signed
// since.
func (r *rollout) newKey(profile string) (string, error) {
	if r.drawn[profile] = r.store.firstWithSeed(r.rec.Drawn[profile]); r.drawn[profile] != "" {
		return r.drawn[profile], nil
	}
	key, public, err := keydir.NewSigningKey(r.Req.Rand)
	if err == nil {
		r.drawn[profile] = public
		r.seeds[public], err = key.Seed()
	}
	return public, err
}

// dropStrays finds the signing keys whose role starts with the policy's name but that apply has no record of.
func (r *rollout) dropStrays(a *account) error {
	for _, v := range a.versions() {
		for _, key := range sorted.Keys(v.SigningKeys) {
			scope := jwtplan.ScopeIn(v.AccountClaims, key)
			if scope == nil || !a.part.owns(scope.Role) || r.Recorded(key) || slices.Contains(r.Dropped, key) {
				continue
			}
			if !slices.Contains(r.rec.Accounts, a.name) && !r.Req.Force {
				return exit.Refused(fmt.Errorf("account %s has a signing key with the role %s, of which there is no record", a.name, scope.Role),
					"restore "+show.Path(r.state.Path(""))+", or rename the policy; --force replaces the key, which locks its users out")
			}
			r.Dropped = append(r.Dropped, key)
			r.Plan().Warn(apply.Repair, apply.KindAccount, a.name,
				fmt.Sprintf("the signing key %.8s with the role %s does not belong to the policy: it is removed, and its users are refused", key, scope.Role))
		}
	}
	return nil
}

// planScopes adds the scoped keys to a.part, and reports how the scopes in the store and on the servers differ from them.
func (r *rollout) planScopes(a *account) error {
	changed := map[string]string{} // profile names, by signing key
	scopes := map[string]jwtplan.Rescoped{}
	for _, k := range r.Keys() {
		if k.Account != a.role {
			continue
		}
		template, err := jwtplan.Template(r.Req.Policy, k)
		if err != nil {
			return err
		}
		for _, tag := range template.Tags {
			if tag.Name == markTag {
				return apply.Invalid(r.Req.Policy.Profiles[k.Profile].Pos, "profile "+k.Profile,
					fmt.Errorf("the tag %s marks listed users in an nsc store; rename the parameter", markTag))
			}
		}
		next := jwtplan.Scope(r.Req.Policy, template, k, r.state.Policy+"/"+k.Profile)
		a.part.Scopes = append(a.part.Scopes, next)
		for _, v := range a.versions() {
			found := jwtplan.ScopeIn(v.AccountClaims, k.Key)
			if r.drawn[k.Profile] != "" || len(jwtplan.ScopeEdits(next, found)) == 0 {
				continue
			}
			changed[k.Key] = k.Profile
			scopes[k.Key] = jwtplan.Rescoped{Profile: k.Profile, Had: found, Has: next}
			applied := jwtplan.Scope(r.Old, r.OldTemplate(k), k, next.Role) // the old template exists, or the key would have been replaced
			r.NoteScope(k.Profile, applied, next)
			if !a.isBehind(v) { // an older version is not drift
				r.NoteDrift(k.Profile, applied, found)
			}
		}
	}
	r.NoteSubscriptions(r.servers.Links(), a.name, a.stored.AccountClaims, scopes)
	return r.NoteConnected(changed, func() ([]keydir.Issued, error) {
		live, _ := r.connected(a)
		return live, nil
	})
}

// plainKey is [Target.plainKey] without the policy's own keys, which may have lost their scope.
func (r *rollout) plainKey(v version) string {
	return r.store.plainKey(r.operator, v, sorted.Values(r.rec.Keys)...)
}

func (r *rollout) noPlainKey(a *account, purpose string) error {
	return r.store.noSeed("a key of account "+a.name+", which is needed for "+purpose,
		"add one: "+r.store.nsc("edit account ")+show.Arg(a.name)+" --sk generate")
}

// signer loads a profile's scoped signing key, or an account's unscoped one.
func (r *rollout) signer(id jwtplan.SignerID) (*jwtplan.Signer, error) {
	a := r.accountFor(id.Account)
	public := cmp.Or(id.Scoped, r.plainKey(a.stored))
	if public == "" {
		return nil, r.noPlainKey(a, "full credentials")
	}
	key, err := r.store.key(public)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	issuer, err := credential.IssuerFrom(key, a.stored.Subject)
	end := jwtplan.EndOfLogins(r.servers.Links(), r.operator, a.next.AccountClaims)
	return &jwtplan.Signer{Issuer: issuer, Revoked: a.next.Revocations, End: end}, err
}

// checkSeeds checks that the seeds to sign all new credentials are available. It runs before any old credential is revoked.
func (r *rollout) checkSeeds() error {
	tried := map[jwtplan.SignerID]bool{}
	for n, o := range r.Orders {
		if key := o.Signer.Scoped; !tried[o.Signer] && r.seeds[key] == nil {
			if tried[o.Signer] = true; key != "" && r.store.firstWithSeed(key) == "" {
				return r.store.noSeed("the signing key of profile "+o.Profile.Name,
					"replace it and all its credentials: --renew "+o.Profile.Name+" --force")
			}
			if _, err := r.signer(o.Signer); err != nil {
				return err
			}
		}
		if err := r.userSeed(&r.Orders[n]); err != nil {
			return err
		}
	}
	return nil
}

// userSeed queues a new user's seed for the key store, or reads a renewed user's seed from it.
func (r *rollout) userSeed(o *jwtplan.UserOrder) (err error) {
	switch m := r.rec.Users[o.Name]; {
	case o.Seed != nil:
		r.seeds[o.Key], err = nkeys.EncodeSeed(nkeys.PrefixByteUser, o.Seed)
		return err
	case m == nil || !m.Stored:
		return nil
	case r.store.firstWithSeed(o.Key) == "":
		return r.store.noSeed("the key of user "+o.Name, "replace it: --renew "+o.Name)
	}
	key, err := r.store.key(o.Key)
	if err != nil {
		return err
	}
	defer key.Wipe()
	seed, err := key.Seed()
	if err == nil {
		_, o.Seed, err = nkeys.DecodeSeed(seed)
	}
	return err
}
