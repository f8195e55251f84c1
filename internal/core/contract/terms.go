package contract

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Terms are the terms of a login: how, from where and when a user gets in, and its limits. The zero value is a login with a secret and
// without restrictions. The lists are sorted.
type Terms struct {
	NoPassword bool // the name alone logs in
	Bearer     bool // the JWT alone logs in

	ConnectionTypes  []string // in upper case
	SourceNetworks   []string // in lower case
	ProxyRequired    bool
	Times            []string      // such as "08:00:00-17:00:00 Europe/Berlin"
	NotBefore        int64         // Unix time
	Lifetime         time.Duration // from issue to expiry
	MaxPayload       *int64
	MaxSubscriptions *int64
}

// Term is one field of [Terms] as a policy writes it.
type Term struct {
	Key    string
	Values []string // empty if the field is not set
	IsList bool
}

// The keys of the terms that a profile states.
const (
	TermTypes         = "connection_types"
	TermNetworks      = "source_networks"
	TermLifetime      = "lifetime"
	TermPayload       = "max_payload"
	TermSubscriptions = "max_subscriptions"
)

// LongestLife returns the longest lifetime of a profile's credentials, or 0 if they never expire.
func LongestLife(p *Profile) time.Duration {
	if most := max(p.Lifetime.Default, p.Lifetime.Max); most != Forever {
		return most
	}
	return 0
}

// Exceeded returns the keys of the terms in which a login has more than a profile gives.
func Exceeded(t Terms, p *Profile) (keys []string) {
	most := LoginTerms(p)
	note := func(key string, exceeds bool) {
		if exceeds {
			keys = append(keys, key)
		}
	}
	above := func(has, limit *int64) bool { return limit != nil && (has == nil || *has > *limit) }
	otherType := func(name string) bool { return !slices.Contains(most.ConnectionTypes, name) }
	life := LongestLife(p)
	note(TermTypes, len(most.ConnectionTypes) > 0 && (len(t.ConnectionTypes) == 0 || slices.ContainsFunc(t.ConnectionTypes, otherType)))
	note(TermNetworks, len(most.SourceNetworks) > 0 && !NetworksWithin(t.SourceNetworks, most.SourceNetworks))
	note(TermLifetime, life > 0 && (t.Lifetime == 0 || t.Lifetime > life))
	note(TermPayload, above(t.MaxPayload, most.MaxPayload))
	note(TermSubscriptions, above(t.MaxSubscriptions, most.MaxSubscriptions))
	return keys
}

// List returns every term, set or not.
func (t Terms) List() []Term {
	one := func(key string, set bool, value any) Term {
		if !set {
			return Term{Key: key}
		}
		return Term{Key: key, Values: []string{fmt.Sprint(value)}}
	}
	limit := func(key string, most *int64) Term { return one(key, most != nil, *cmp.Or(most, new(int64))) }
	return []Term{
		one("no_password", t.NoPassword, true),
		one("bearer", t.Bearer, true),
		{TermTypes, slice.Map(t.ConnectionTypes, strings.ToLower), true},
		{TermNetworks, t.SourceNetworks, true},
		one("proxy_required", t.ProxyRequired, true),
		{"times", t.Times, true},
		one("not_before", t.NotBefore != 0, t.NotBefore),
		one(TermLifetime, t.Lifetime != 0, t.Lifetime),
		limit(TermPayload, t.MaxPayload),
		limit(TermSubscriptions, t.MaxSubscriptions),
	}
}

// Hours is a time of day at which a user may log in.
type Hours struct {
	Start string `json:"start"`
	End   string `json:"end"`
}

// Hours returns Times as a JWT has them.
func (t Terms) Hours() (all []Hours, locale string) {
	for _, text := range t.Times {
		text, locale, _ = strings.Cut(text, " ")
		start, end, _ := strings.Cut(text, "-")
		all = append(all, Hours{start, end})
	}
	return all, locale
}

// NetworksWithin reports whether there are networks, and each lies inside one of the outer ones.
func NetworksWithin(networks, outer []string) bool {
	for _, text := range networks {
		inner, _ := netip.ParsePrefix(text) // an invalid one lies in none
		holds := func(text string) bool {
			network, err := netip.ParsePrefix(text)
			return err == nil && network.Bits() <= inner.Bits() && network.Contains(inner.Addr())
		}
		if !slices.ContainsFunc(outer, holds) {
			return false
		}
	}
	return len(networks) > 0
}

// Renews reports whether a lifetime is at most about as long as an earlier one. The margin allows for months of different lengths.
func Renews(lifetime, earlier time.Duration) bool {
	return lifetime > 0 && lifetime-earlier <= earlier/8
}

// Against returns the terms of a user as they compare with those that a policy has as found. A renewal is no difference. Nor is a
// restriction that the policy leaves out, if earlier releases could not state it.
func (t Terms) Against(found Terms, now time.Time) Terms {
	t.ProxyRequired = t.ProxyRequired && found.ProxyRequired
	if len(found.Times) == 0 {
		t.Times = nil
	}
	if found.NotBefore <= now.Unix() {
		t.NotBefore = found.NotBefore
	}
	if found.Lifetime == 0 || Renews(t.Lifetime, found.Lifetime) {
		t.Lifetime = found.Lifetime
	}
	if found.MaxPayload == nil {
		t.MaxPayload = nil
	}
	if found.MaxSubscriptions == nil {
		t.MaxSubscriptions = nil
	}
	return t
}
