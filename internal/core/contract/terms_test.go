package contract

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestExceeded(t *testing.T) {
	types := []string{TermTypes}
	networks := []string{TermNetworks}
	lifetime := []string{TermLifetime}
	// Each case edits a login that has exactly the terms of its profile.
	for _, tc := range []struct {
		name string
		edit func(*Terms, *Profile)
		want []string
	}{
		{"the same terms", func(*Terms, *Profile) {}, nil},
		{"no restriction", func(l *Terms, _ *Profile) { *l = Terms{} }, []string{TermTypes, TermNetworks, TermLifetime, TermPayload, TermSubscriptions}},
		{"a profile that states nothing", func(_ *Terms, p *Profile) { *p = Profile{} }, nil},

		{"fewer types", func(l *Terms, _ *Profile) { l.ConnectionTypes = []string{"STANDARD"} }, nil},
		{"a type beyond the default", func(l *Terms, _ *Profile) { l.ConnectionTypes = []string{"LEAFNODE", "STANDARD"} }, types},
		{"a profile with fewer types", func(_ *Terms, p *Profile) { p.ConnTypes = []string{"WEBSOCKET"} }, types},

		{"a part of each network", func(l *Terms, _ *Profile) { l.SourceNetworks = []string{"10.0.3.0/24", "fd00:1::/32"} }, nil},
		{"a wider network", func(l *Terms, _ *Profile) { l.SourceNetworks = []string{"10.0.0.0/15"} }, networks},
		{"one more network", func(l *Terms, _ *Profile) { l.SourceNetworks = []string{"10.0.0.0/16", "10.1.0.0/16"} }, networks},
		{"a malformed network", func(l *Terms, _ *Profile) { l.SourceNetworks = []string{"10.0.0.1"} }, networks},

		{"a shorter life", func(l *Terms, _ *Profile) { l.Lifetime = time.Second }, nil},
		{"one more second", func(l *Terms, _ *Profile) { l.Lifetime += time.Second }, lifetime},
		{"above a default without a maximum", func(_ *Terms, p *Profile) { p.Lifetime.Max = 0 }, lifetime},
		{"neither expires", func(l *Terms, p *Profile) {
			l.Lifetime = 0
			p.Lifetime = Lifetime{Default: Forever}
		}, nil},

		{"one more byte", func(l *Terms, _ *Profile) { *l.MaxPayload++ }, []string{TermPayload}},
		{"one byte less", func(l *Terms, _ *Profile) { *l.MaxPayload-- }, nil},
		{"one more subscription", func(l *Terms, _ *Profile) { *l.MaxSubscriptions++ }, []string{TermSubscriptions}},
		{"no subscription", func(l *Terms, _ *Profile) { *l.MaxSubscriptions = 0 }, nil},
	} {
		profile := Profile{
			SourceNetworks: []string{"10.0.0.0/16", "fd00::/8"},
			Lifetime:       Lifetime{Default: time.Hour, Max: 2 * time.Hour},
			MaxPayload:     4096,
			Subs:           10,
		}
		login := Terms{
			ConnectionTypes:  []string{"STANDARD", "WEBSOCKET"},
			SourceNetworks:   profile.SourceNetworks,
			Lifetime:         profile.Lifetime.Max,
			MaxPayload:       new(profile.MaxPayload),
			MaxSubscriptions: new(profile.Subs),
		}
		tc.edit(&login, &profile)
		diff := cmp.Diff(tc.want, Exceeded(login, &profile))
		if diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.name, diff)
		}
	}
}
