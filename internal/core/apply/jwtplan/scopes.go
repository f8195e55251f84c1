package jwtplan

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Fixed returns the parameter values that are built into a scoped key's template.
func Fixed(k keydir.ScopedKey, space string, pos map[string]problem.Pos) compile.Input {
	in := compile.Input{Values: map[string]any{compile.SpaceParam: space}, Pos: pos}
	for name, v := range k.Params {
		if in.Values[name] = v; v == nil {
			in.Values[name] = problem.Null{}
		}
	}
	return in
}

// Template compiles the permission template for a scoped key's profile. The policy must declare that profile.
func Template(policy *contract.Contract, k keydir.ScopedKey) (*compile.Template, error) {
	topology, _ := policy.Topology("")
	return compile.NewTemplate(policy, topology, policy.Profiles[k.Profile], Fixed(k, policy.Name, nil), k.Account)
}

// Scope returns a scoped key's entry for the signing keys of its account JWT.
func Scope(c *contract.Contract, t *compile.Template, k keydir.ScopedKey, role string) *jwt.UserScope {
	return t.Scope(k.Key, role, "profile "+k.Profile+" of "+c.Name, c.Profiles[k.Profile])
}

// ScopeIn returns the scope of a signing key in an account's claims, or nil.
func ScopeIn(claims *jwt.AccountClaims, key string) *jwt.UserScope {
	scope, _ := claims.SigningKeys[key].(*jwt.UserScope)
	return scope
}

// ScopeEdits describes the differences between two scopes, such as "added publish a.>".
func ScopeEdits(from, to *jwt.UserScope) []string {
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
	for _, name := range sorted.Keys(lists) {
		for i, verb := range []string{"removed", "added"} {
			for _, entry := range lists[name][i] {
				if !slices.Contains(lists[name][1-i], entry) {
					out = append(out, verb+" "+name+" "+entry)
				}
			}
		}
	}
	if a.NatsLimits != b.NatsLimits || a.BearerToken != b.BearerToken || !slices.Equal(a.Times, b.Times) ||
		a.Locale != b.Locale || a.ProxyRequired != b.ProxyRequired || !reflect.DeepEqual(a.Resp, b.Resp) {
		out = append(out, "changed its limits")
	}
	return out
}

// IsRevoked reports whether a list of revocations covers a credential.
func IsRevoked(list jwt.RevocationList, i keydir.Issued) bool {
	for _, user := range []string{i.User, jwt.All} {
		if at, ok := list[user]; ok && at >= i.IssuedAt {
			return true
		}
	}
	return false
}

// NoteScope adds a plan item for a key whose scope changes although its profile was not edited.
func (r *Planner) NoteScope(profile string, had, next *jwt.UserScope) {
	if edits := ScopeEdits(had, next); len(edits) > 0 && !r.Edited(apply.KindProfile, profile) {
		r.Plan.Warn(apply.Change, apply.KindProfile, profile, "changes with the rest of the policy: "+apply.Names(edits))
	}
}

// NoteDrift reports changes that another program made to a profile's scope.
func (r *Planner) NoteDrift(profile string, applied, found *jwt.UserScope) {
	for _, edit := range ScopeEdits(applied, found) {
		r.Plan.Warn(apply.Repair, apply.KindProfile, profile,
			fmt.Sprintf("another program %s, which is undone; the profile is at %s", edit, r.Req.Policy.Profiles[profile].Pos))
	}
}
