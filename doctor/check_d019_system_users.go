package doctor

import (
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// judgeSystemUsers (D019) fails on a connected system user that is not restricted enough.
func judgeSystemUsers(j *judging) []Result {
	return j.perAccount(idSystemUsers, "only restricted users that expire and cannot connect as a leaf node or over MQTT",
		func(c *accountCase) bool { return c.Key == j.view.systemKey() },
		func(c *accountCase, m *member, a *Accountz) (string, Status, string) {
			users, why, hint := c.users(m.ID)
			users = slices.DeleteFunc(users, func(u Connection) bool { return u.Kind == "Leafnode" })
			var faults, notes []string
			for _, u := range users {
				for _, what := range u.excesses(a.Claims) {
					faults = append(faults, u.String()+" "+what)
				}
				if p := u.profile(); p == "" || len(j.expect.SystemProfiles) > 0 && !slices.Contains(j.expect.SystemProfiles, p) {
					notes = append(notes, u.String())
				}
			}
			switch {
			case len(faults) > 0:
				return listed(faults), Fail, "close the connection and revoke the user: such a credential can impersonate servers and stop them"
			case why != "":
				return why, Skip, hint
			case len(notes) > 0:
				return listed(notes) + " without a known profile", Pass, "find out who owns them: the contract's system users have a profile tag"
			}
			return textfmt.Count(len(users), "user"), Pass, ""
		})
}

// excesses lists the ways in which a system user is not restricted enough.
func (u *Connection) excesses(claims *Claims) []string {
	if u.IssuedAt == 0 {
		return []string{"does not show its JWT, so it may be a bearer token"}
	}
	var out []string
	publish, subscribe := u.reach(claims)
	if publish != ReachLimited {
		out = append(out, "may publish any system request")
	}
	if subscribe != ReachLimited {
		out = append(out, "may subscribe to all system requests")
	}
	if u.Expires == 0 {
		out = append(out, "never expires")
	}
	confined := claims != nil && slices.ContainsFunc(claims.Signers, func(s Signer) bool { return s.Key == u.Issuer && s.ClientsOnly })
	if kind := beyondClients(u.Types); kind != "" && !confined {
		out = append(out, "may connect as "+kind)
	}
	return out
}

// reach returns the user's effective permissions. A scoped signing key overrides the user's own, and the account's defaults apply to a user
// that has none.
func (u *Connection) reach(claims *Claims) (publish, subscribe Reach) {
	if claims == nil {
		return u.Publish, u.Subscribe
	}
	for _, s := range claims.Signers {
		if s.Key == u.Issuer && s.Scope != "" {
			return s.Publish, s.Subscribe
		}
	}
	if u.Publish == ReachUnset && u.Subscribe == ReachUnset {
		return claims.Publish, claims.Subscribe
	}
	return u.Publish, u.Subscribe
}

// beyondClients returns the first leaf node or MQTT connection type that a list allows, or "". An empty list allows all.
func beyondClients(types []string) string {
	for _, kind := range []string{jwt.ConnectionTypeLeafnode, jwt.ConnectionTypeLeafnodeWS, jwt.ConnectionTypeMqtt, jwt.ConnectionTypeMqttWS} {
		if len(types) == 0 || slices.Contains(types, kind) {
			return kind
		}
	}
	return ""
}
