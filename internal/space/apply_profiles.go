package space

import (
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/describe"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// planProfiles decides which scoped keys the space keeps, gets and loses, and which credentials end.
func (r *Rollout) planProfiles() error {
	s := r.s
	if err := r.readAccounts(); err != nil {
		return err
	}
	for _, item := range r.diff {
		if item.Kind == apply.KindProfile && item.Mark == apply.Remove && item.Text == "" {
			n := len(r.credentials(func(i trust.Issued) bool { return i.Profile == item.Name }))
			item.Text = "profile removed: " + describe.Count(n, "credential") + " will be refused for good"
		}
		if item.Kind == apply.KindProfile || item.Kind == apply.KindPolicy {
			r.plan.Add(item)
		}
	}
	r.planFull()
	for _, k := range s.info.Scoped {
		if err := r.reviewKey(k); err != nil {
			return err
		}
	}
	for _, p := range apply.Profiles(s.contract) {
		if err := r.ensureKey(p); err != nil {
			return err
		}
	}
	return nil
}

// readAccounts finds the credentials that are in force, and drops the keys that a killed run left without a record.
func (r *Rollout) readAccounts() error {
	s := r.s
	if s.dir == nil {
		return nil
	}
	records, err := s.dir.Issued(s.name, s.env.Now())
	if err != nil {
		return err
	}
	r.issued = slices.DeleteFunc(slices.Clone(records), func(i trust.Issued) bool { return !s.signedBySystemKey(i) })
	for _, name := range s.topology.Accounts {
		acc, err := s.dir.Account(s.name, trust.AccountID(s.topology.Accounts, name))
		if errors.Is(err, trust.ErrNotFound) {
			continue
		} else if err != nil {
			return err
		}
		for _, i := range records {
			if acc.Claims.SigningKeys.Contains(i.Issuer) && !isRevoked(acc.Claims.Revocations, i) {
				r.issued = append(r.issued, i)
			}
		}
		for _, key := range contract.SortedKeys(acc.Claims.SigningKeys) {
			if scope := userScope(acc.Claims, key); scope != nil && strings.HasPrefix(scope.Role, s.name+"/") && !r.recorded(key) {
				s.dropped = append(s.dropped, key)
			}
		}
	}
	return nil
}

func userScope(claims *jwt.AccountClaims, key string) *jwt.UserScope {
	scope, _ := claims.SigningKeys[key].(*jwt.UserScope)
	return scope
}

func (r *Rollout) recorded(key string) bool {
	return slices.ContainsFunc(r.s.info.Scoped, func(k trust.ScopedKey) bool { return k.Key == key })
}

func (r *Rollout) credentials(match func(trust.Issued) bool) []trust.Issued {
	return slices.DeleteFunc(slices.Clone(r.issued), func(i trust.Issued) bool { return !match(i) })
}

// reissue says that credentials must be replaced, if there are any and their profile still exists.
func (r *Rollout) reissue(creds []trust.Issued, ended bool, reason string) {
	if len(creds) > 0 && r.s.contract.Profiles[creds[0].Profile] != nil {
		r.plan.Reissue = append(r.plan.Reissue, apply.Reissue{Profile: creds[0].Profile, Credentials: len(creds), Ended: ended, Reason: reason})
	}
}

// planFull looks at the credentials that carry their own grants. A push cannot change these, so it revokes those that allow too much.
func (r *Rollout) planFull() {
	byProfile := map[string][]trust.Issued{}
	for _, i := range r.credentials(func(i trust.Issued) bool { return !r.recorded(i.Issuer) && !r.s.signedBySystemKey(i) }) {
		byProfile[i.Profile] = append(byProfile[i.Profile], i)
	}
	for _, name := range contract.SortedKeys(byProfile) {
		switch creds := byProfile[name]; {
		case r.old != nil && len(r.diff) == 0:
		case !apply.Within(r.old, r.s.contract, name):
			r.s.edit.outdated = append(r.s.edit.outdated, creds...)
			r.reissue(creds, true, "a full credential would keep the old grants")
		case !apply.Within(r.s.contract, r.old, name):
			r.reissue(creds, false, "a full credential does not get the new grants")
		}
	}
}

// reviewKey keeps a key on record, or drops it together with its users.
func (r *Rollout) reviewKey(k trust.ScopedKey) error {
	s := r.s
	hasSeed, err := s.usable(k)
	if err != nil {
		return err
	}
	was := r.oldTemplate(k)
	if !slices.Contains(s.topology.Accounts, k.Account) { // the first account was renamed
		k.Account = s.topology.Accounts[0]
	}
	users := r.credentials(func(i trust.Issued) bool { return i.Issuer == k.Key })
	is, reason := r.nextTemplate(k, was)
	if reason == "" && !hasSeed {
		reason = "the seed of the profile's signing key is lost"
	}
	if reason != "" {
		s.info, s.dropped = s.info.WithScoped(k.Name, nil), append(s.dropped, k.Key)
		r.reissue(users, true, reason)
		return nil
	}
	s.info = s.info.WithScoped(k.Name, &k)
	if added := apply.NewParams(r.old, s.contract, k.Profile); added != "" {
		r.reissue(users, false, "the profile has the new parameter "+added)
	} else if !slices.EqualFunc(was.Tags, is.Tags, func(a, b *compile.Tag) bool { return a.Name == b.Name }) {
		r.reissue(users, false, "the profile uses other parameters")
	}
	return nil
}

// oldTemplate is the template of a key under the policy as last applied, or nil.
func (r *Rollout) oldTemplate(k trust.ScopedKey) *compile.Template {
	if r.old == nil {
		return nil
	}
	topology, _ := r.old.Topology("")
	if !slices.Contains(topology.Accounts, k.Account) { // a run that renamed the first account was killed
		k.Account = topology.Accounts[0]
	}
	t, err := (&Space{name: r.s.name, contract: r.old, topology: topology}).template(k, nil)
	if err != nil {
		return nil
	}
	return t
}

// nextTemplate is the new template of a key, or the reason why its users cannot go on.
func (r *Rollout) nextTemplate(k trust.ScopedKey, was *compile.Template) (*compile.Template, string) {
	p := r.s.contract.Profiles[k.Profile]
	if p == nil || r.s.topology.Account(p.Name, p.Home) != k.Account {
		return nil, "the profile left its account"
	}
	is, err := r.s.template(k, nil)
	switch {
	case err != nil:
		return nil, "the profile can no longer be a template"
	case was == nil:
		return nil, "the signing key was not made by apply"
	}
	if name := apply.ChangedParam(r.old.Profiles[p.Name], p); name != "" {
		return nil, "the parameter " + name + " takes other values"
	}
	for _, tag := range is.Tags {
		if slices.ContainsFunc(was.Tags, func(t *compile.Tag) bool { return t.Name == tag.Name && t.Text != tag.Text }) {
			return nil, "the tag " + tag.Name + " holds a part of a changed grant"
		}
	}
	return is, ""
}

// ensureKey draws a key for a profile that has none, if the profile can be a template.
func (r *Rollout) ensureKey(p *contract.Profile) error {
	s := r.s
	k := trust.ScopedKey{Name: p.Name, Profile: p.Name, Account: s.topology.Account(p.Name, p.Home)}
	if _, has := s.info.ScopedKey(p.Name); has || k.Account == contract.SystemAccount {
		return nil
	}
	var probs contract.Problems
	if _, err := s.template(k, nil); errors.As(err, &probs) {
		if r.edited(apply.KindProfile, p.Name) {
			r.plan.Warn(apply.Note, apply.KindProfile, p.Name, "gets full credentials, to be handed out again after each change: "+
				probs[0].Pos.String()+" cannot be a template")
		}
		return nil
	} else if err != nil {
		return err
	}
	key, public, err := trust.NewSigningKey(s.env.Rand)
	if err != nil {
		return err
	}
	k.Key, r.newKeys = public, append(r.newKeys, key)
	s.info = s.info.WithScoped(k.Name, &k)
	if !r.edited(apply.KindProfile, p.Name) {
		r.plan.Warn(apply.Repair, apply.KindProfile, p.Name, "gets a new signing key")
	}
	return nil
}

// edited reports whether the file says something else about a profile or store than it did.
func (r *Rollout) edited(kind, name string) bool {
	return slices.ContainsFunc(r.diff, func(item apply.Item) bool { return item.Kind == kind && item.Name == name })
}
