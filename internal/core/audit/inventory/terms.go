package inventory

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// TermsOf returns the terms on which a server lets a user log in, with those of its scoped key resolved.
func TermsOf(u *User, now time.Time) contract.Terms {
	switch {
	case u.found != nil:
		return *u.found
	case u.JWT != nil:
		t := TermsIn(u.Limits)
		t.Lifetime = Lifetime(&u.JWT.ClaimsData)
		if u.JWT.NotBefore > now.Unix() {
			t.NotBefore = u.JWT.NotBefore
		}
		return t
	}
	t := contract.Terms{ConnectionTypes: sorted.Set(slice.Map(u.Types, strings.ToUpper))}
	if u.Login.ID != nil {
		t.ProxyRequired = u.Login.NeedsProxy()
		t.NoPassword = u.NameSuffices() && !IsNoAuthUser(u)
	}
	return t
}

// TermsIn returns the terms in the claims of a user, or in the template of a scoped key.
func TermsIn(l *jwt.UserPermissionLimits) contract.Terms {
	t := contract.Terms{
		Bearer:          l.BearerToken,
		ConnectionTypes: sorted.Set(slice.Map(l.AllowedConnectionTypes, strings.ToUpper)),
		SourceNetworks:  sorted.Set(slice.Map(l.Src, strings.ToLower)),
		ProxyRequired:   l.ProxyRequired,
		Times:           sorted.Set(slice.Map(l.Times, func(t jwt.TimeRange) string { return strings.TrimSpace(t.Start + "-" + t.End + " " + l.Locale) })),
	}
	if l.Payload >= 0 {
		t.MaxPayload = new(l.Payload)
	}
	if l.Subs >= 0 {
		t.MaxSubscriptions = new(l.Subs)
	}
	return t
}

// Lifetime returns the time from the issue of a JWT to its expiry, or 0 if it never expires.
func Lifetime(c *jwt.ClaimsData) time.Duration {
	if c.Expires <= 0 {
		return 0
	}
	const longest = int64(math.MaxInt64 / time.Second)
	return time.Duration(min(max(c.Expires-c.IssuedAt, 1), longest)) * time.Second
}

// Ended reports whether the user has a JWT that has expired or is revoked.
func (u *User) Ended(now time.Time) bool {
	if u.JWT == nil {
		return false
	}
	return u.JWT.Expires != 0 && u.JWT.Expires < now.Unix() || u.Account != nil && u.Account.JWT.IsClaimRevoked(u.JWT)
}

// NeedsProxy reports whether only a trusted proxy may present the login. The setting of an authorization block applies to its list of
// users only at the leaf node port.
func (l Login) NeedsProxy() bool {
	for n := l.ID.Parent; n != nil; n = n.Parent {
		if n.Name == "leafnodes" && n.Get("authorization", "proxy_required").True() {
			return true
		}
	}
	return l.ID.Parent.Get("proxy_required").True()
}

// LacksPassword reports whether the login is a user's name without a password.
func (l Login) LacksPassword() bool {
	return l.ID.Name == "user" && (l.Secret == nil || l.Secret.Value == "")
}

// Listeners returns the listeners at which a user of a configuration can log in.
func (u *User) Listeners() []*Listener {
	ws := u.Server.Listener("websocket") != nil
	admits := map[string]bool{
		"client":    u.Admits(jwt.ConnectionTypeStandard),
		"websocket": u.Admits(jwt.ConnectionTypeWebsocket),
		"mqtt":      u.Admits(jwt.ConnectionTypeMqtt) || ws && u.Admits(jwt.ConnectionTypeMqttWS),
		"leafnodes": u.Admits(jwt.ConnectionTypeLeafnode) || ws && u.Admits(jwt.ConnectionTypeLeafnodeWS),
	}
	return slices.DeleteFunc(slices.Clone(u.Server.Listeners), func(l *Listener) bool {
		return !admits[l.Kind] || l.Kind == "leafnodes" && len(l.Logins) > 0
	})
}

// NameSuffices reports whether a user of a configuration needs no secret. If one listener maps certificates to it, the others refuse its
// empty password.
func (u *User) NameSuffices() bool {
	if !u.Login.LacksPassword() || u.CalloutDecides() {
		return false
	}
	ports := u.Listeners()
	mapped := !u.Login.Shared && slices.ContainsFunc(ports, func(l *Listener) bool { return l.MapsUsers })
	return len(ports) > 0 && !mapped
}

// Anonymous reports whether some listener admits clients without a login as this user of a configuration.
func (u *User) Anonymous() bool {
	return !u.Login.Shared && slices.ContainsFunc(u.Listeners(), func(l *Listener) bool { return l.Block.Get("no_auth_user").Text() == u.Label })
}
