package spacedir

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// planAccounts compares the accounts with the servers' copies, and adds the differences to the plan. If the servers would reject the logins that
// the plan needs, it first pushes the accounts as the directory has them.
func (r *Rollout) planAccounts(edit space.AccountEdit) (*space.AccountPlan, error) {
	s := r.space
	accountPlan, err := space.PlanAccounts(s, edit)
	if err != nil {
		return nil, err
	}
	if accountPlan, err = accountPlan.CatchUp(s.Servers.PushAndVerify); err != nil { // pushes none of the planned changes
		return nil, err
	}
	for _, acc := range accountPlan.Accounts {
		if acc.Stored == nil || !s.Provisioned() {
			continue
		}
		if err := r.planScopes(acc, r.serverClaims(acc)); err != nil {
			return nil, err
		}
		r.noteAccount(acc)
	}
	return accountPlan, nil
}

// noteAccount adds the lines about an account as a whole to the plan. Profiles and users have lines of their own.
func (r *Rollout) noteAccount(acc space.AccountState) {
	label := r.space.AccountLabel(acc.Name)
	if warning := keydir.RevocationsWarning(r.space.Dir, acc.Stored, acc.Spec.MaxJWT); warning != "" {
		r.plan.Warn(apply.Note, apply.KindAccount, label, warning)
	}
	otherDiffs := slices.DeleteFunc(slices.Clone(acc.Diff), func(line string) bool {
		return strings.HasPrefix(line, "signing_keys") || strings.HasPrefix(line, "revocations")
	})
	needsWrite := acc.Change != keydir.None || acc.NotPushed
	if acc.NotPushed && len(otherDiffs) > 0 {
		r.plan.Warn(apply.Repair, apply.KindAccount, label, "the servers hold another version of the account: "+apply.Names(otherDiffs))
	} else if needsWrite && !r.plan.Pending() { // no other line of the plan explains the change
		r.plan.Warn(apply.Repair, apply.KindAccount, label, "the account is reset to the policy: "+
			cmp.Or(apply.Names(acc.Action(r.space.Loaded).Diff), "a server lacks the directory's version"))
	}
	// acc.Kept has a line for each claim that another program added.
	if slices.ContainsFunc(acc.Kept, func(line string) bool { return strings.Contains(line, "signing_keys") }) {
		r.plan.Warn(apply.Note, apply.KindAccount, label,
			"another program added a signing key; it is kept, and the policy does not restrict its users")
	}
}

// planSystem plans the keys of the profiles in the system account. A profile's credentials must be minted again if its key is replaced, which
// also invalidates them, or if the profile has a new parameter.
func (r *Rollout) planSystem() (*space.SystemEdit, error) {
	s := r.space
	usersOf := func(profile string) []keydir.Issued {
		return r.planner.Credentials(func(i keydir.Issued) bool { return i.Profile == profile && s.SignedBySystemKey(i) })
	}
	var rekeyed []string // profiles that need a new key: a removed parameter is back, and old credentials still have its tag
	for _, p := range apply.Profiles(s.Contract) {
		if record.HasSystemKey(s.Contract, s.Topology, p) && r.planner.Revived(p.Name, usersOf(p.Name)) != "" {
			rekeyed = append(rekeyed, p.Name)
		}
	}
	system, err := s.SystemKeys(rekeyed...)
	if err != nil {
		return nil, err
	}
	for _, action := range system.Actions {
		if action.Kind == provision.KindAccount {
			r.plan.Warn(apply.Repair, apply.KindAccount, action.Name, "a server has another version of the system account, so it needs a push")
			continue
		}
		_, name, _ := strings.Cut(action.Name, "/")                           // the action's name ends in SPACE/PROFILE
		if !r.planner.Edited(apply.KindProfile, r.planner.Renames.Of(name)) { // an edited profile has its lines in the plan already
			r.plan.Warn(apply.Repair, apply.KindProfile, name, "its key in the system account differs from the policy: "+action.Action+"d")
		}
		users := usersOf(name)
		if keyReplaced := action.Action != provision.Update; keyReplaced { // an update changes only the scope, and keeps the key
			r.planner.Reissue(users, keyReplaced, "the profile gets another signing key")
			r.plan.Logins.Ended = append(r.plan.Logins.Ended, slice.Map(users, changelog.LoginOf)...)
		} else if added := apply.NewParams(r.old, s.Contract, name); added != "" {
			r.planner.Reissue(users, keyReplaced, "the profile has the new parameter "+added)
		}
	}
	return system, nil
}

// serverClaims decodes the servers' JWTs of an account, and warns where they differ from the directory's.
func (r *Rollout) serverClaims(acc space.AccountState) (out []*jwt.AccountClaims) {
	for _, token := range acc.Spec.Held { // the servers' JWTs
		claims, err := jwt.DecodeAccountClaims(token)
		if err == nil {
			out = append(out, claims)
		}
		if err != nil || claims.IssuedAt < acc.Stored.Claims.IssuedAt {
			r.plan.Warn(apply.Repair, apply.KindAccount, r.space.AccountLabel(acc.Name),
				"a server does not have the policy as last applied, so the account needs a push")
			continue
		}
		for _, scoped := range acc.Scoped {
			r.planner.NoteDrift(scoped.Profile, jwtplan.ScopeIn(acc.Stored.Claims, scoped.Key), jwtplan.ScopeIn(claims, scoped.Key))
		}
	}
	return out
}

// planScopes adds to the plan how the scopes of an account's keys change, and which subscriptions and connections that affects. The change is
// measured against the directory's JWT. Its effect on clients is measured against onServers, the versions that the servers enforce.
func (r *Rollout) planScopes(acc space.AccountState, onServers []*jwt.AccountClaims) error {
	changed := map[string]string{} // the profile of each changed signing key
	scopes := map[string]jwtplan.Rescoped{}
	for _, scoped := range acc.Scoped {
		stored := jwtplan.ScopeIn(acc.Stored.Claims, scoped.Key)
		if stored == nil {
			continue
		}
		next, err := r.space.ScopeOf(scoped)
		if err != nil {
			return err
		}
		r.planner.NoteScope(scoped.Profile, stored, next)
		for _, claims := range onServers {
			if enforced := jwtplan.ScopeIn(claims, scoped.Key); len(jwtplan.ScopeEdits(next, enforced)) > 0 {
				changed[scoped.Key] = scoped.Profile
				scopes[scoped.Key] = jwtplan.Rescoped{Profile: scoped.Profile, Had: enforced, Has: next}
			}
		}
	}
	r.planner.NoteSubscriptions(r.space.Servers.Set.Links(), r.space.AccountLabel(acc.Name), acc.Stored.Claims, scopes)
	if len(r.space.Servers.Examined()) == 0 { // no server has passed the doctor
		return nil
	}
	return r.planner.NoteConnected(changed, func() ([]keydir.Issued, error) { return space.ConnectedUsers(r.space, acc.Stored) })
}
