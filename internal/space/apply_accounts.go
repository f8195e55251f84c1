package space

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// planAccounts compares the accounts with what the servers hold.
func (r *Rollout) planAccounts() error {
	s := r.s
	if err := s.inspectAccounts(); err != nil {
		return err
	}
	for i := range s.accounts {
		acc := &s.accounts[i]
		if acc.outdated() {
			return exit.Refused(fmt.Errorf("the servers have not been told of the new signing key of space %s", s.name),
				"tell them first: cotalctl provision space "+s.name+" --server URL")
		}
		if acc.had == nil || !s.known {
			continue
		}
		held := r.heldClaims(acc)
		if err := r.planScopes(acc, held); err != nil {
			return err
		}
		label := s.accountLabel(acc.name)
		rest := slices.DeleteFunc(slices.Clone(acc.diff), func(line string) bool {
			return strings.HasPrefix(line, "signing_keys") || strings.HasPrefix(line, "revocations")
		})
		if acc.stale && len(rest) > 0 {
			r.plan.Warn(apply.Repair, apply.KindAccount, label, "the servers hold another version of the account: "+apply.Names(rest))
		} else if (acc.change != trust.None || acc.stale) && !r.plan.Pending() {
			r.plan.Warn(apply.Repair, apply.KindAccount, label, "the account is set back: "+apply.Names(s.accountActions(acc)[0].Diff))
		}
		if slices.ContainsFunc(acc.kept, func(line string) bool { return strings.Contains(line, "signing_keys") }) {
			r.plan.Warn(apply.Note, apply.KindAccount, label, "somebody added a signing key, whose users the policy does not bind: left alone")
		}
	}
	return nil
}

// planSystem plans the keys of the profiles in the system account.
func (r *Rollout) planSystem() (err error) {
	if r.system, err = r.s.systemKeys(); err != nil {
		return err
	}
	for _, a := range r.system.actions {
		_, name, _ := strings.Cut(a.Name, "/")
		if !r.edited(apply.KindProfile, name) {
			r.plan.Warn(apply.Repair, apply.KindProfile, name, "its key in the system account differs from the policy: "+a.Action+"d")
		}
		users := r.credentials(func(i trust.Issued) bool { return i.Profile == name && r.s.signedBySystemKey(i) })
		if a.Action != provision.Update {
			r.reissue(users, true, "the profile gets another signing key")
		} else if added := apply.NewParams(r.old, r.s.contract, name); added != "" {
			r.reissue(users, false, "the profile has the new parameter "+added)
		}
	}
	return nil
}

// heldClaims decodes what the servers hold of an account, and notes where it is not what this directory wrote.
func (r *Rollout) heldClaims(acc *accountState) []*jwt.AccountClaims {
	var out []*jwt.AccountClaims
	for _, token := range acc.spec.Held {
		claims, err := jwt.DecodeAccountClaims(token)
		if err == nil {
			out = append(out, claims)
		}
		if err != nil || claims.IssuedAt < acc.had.Claims.IssuedAt {
			r.plan.Warn(apply.Repair, apply.KindAccount, r.s.accountLabel(acc.name), "a server does not hold the policy as last applied: pushed")
			continue
		}
		for _, k := range r.s.info.Scoped {
			for _, edit := range scopeEdits(userScope(acc.had.Claims, k.Key), userScope(claims, k.Key)) {
				r.plan.Warn(apply.Repair, apply.KindProfile, k.Profile,
					fmt.Sprintf("somebody %s: set back; the profile is at %s", edit, r.s.contract.Profiles[k.Profile].Pos))
			}
		}
	}
	return out
}

// planScopes finds the keys whose scope changes, and counts their connected users.
func (r *Rollout) planScopes(acc *accountState, held []*jwt.AccountClaims) error {
	changed := map[string]string{} // profiles, by key
	for _, k := range r.s.info.Scoped {
		had := userScope(acc.had.Claims, k.Key)
		if had == nil {
			continue
		}
		next, err := r.s.scopeOf(k)
		if err != nil {
			return err
		}
		if edits := scopeEdits(had, next); len(edits) > 0 && !r.edited(apply.KindProfile, k.Profile) {
			r.plan.Warn(apply.Change, apply.KindProfile, k.Profile, "changes with the rest of the policy: "+apply.Names(edits))
		}
		if slices.ContainsFunc(held, func(c *jwt.AccountClaims) bool { return len(scopeEdits(next, userScope(c, k.Key))) > 0 }) {
			changed[k.Key] = k.Profile
		}
	}
	if len(changed) == 0 || len(r.s.servers) == 0 {
		return nil
	}
	live, err := r.s.live(acc.had)
	seen := map[string]bool{}
	for _, i := range live {
		if profile := changed[i.Issuer]; profile != "" && !seen[i.User] {
			seen[i.User] = true
			r.plan.Reconnect[profile]++
		}
	}
	return err
}

// scopeEdits says what was done to one scope to get another: "added publish a.>".
func scopeEdits(from, to *jwt.UserScope) []string {
	switch {
	case from == nil:
		return nil
	case to == nil:
		return []string{"removed its signing key or the key's scope"}
	}
	return limitEdits(from.Template, to.Template)
}

func limitEdits(a, b jwt.UserPermissionLimits) []string {
	var out []string
	lists := map[string][2][]string{"publish": {a.Pub.Allow, b.Pub.Allow}, "subscribe": {a.Sub.Allow, b.Sub.Allow},
		"deny publish": {a.Pub.Deny, b.Pub.Deny}, "deny subscribe": {a.Sub.Deny, b.Sub.Deny},
		"source_networks": {a.Src, b.Src}, "connection_types": {a.AllowedConnectionTypes, b.AllowedConnectionTypes}}
	for _, name := range contract.SortedKeys(lists) {
		for i, verb := range []string{"removed", "added"} {
			for _, entry := range lists[name][i] {
				if !slices.Contains(lists[name][1-i], entry) {
					out = append(out, verb+" "+name+" "+entry)
				}
			}
		}
	}
	if a.NatsLimits != b.NatsLimits || a.BearerToken != b.BearerToken || !slices.Equal(a.Times, b.Times) || !reflect.DeepEqual(a.Resp, b.Resp) {
		out = append(out, "changed its limits")
	}
	return out
}
