package mint

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// jwt/v2 must read from a credential under a ceiling what it reads from a plain one, and the ceiling's terms.
func TestCeilingAsUpstreamReadsIt(t *testing.T) {
	seed, account, _ := accountKey(t, 1)
	issuer := newIssuer(t, seed, account)
	day := jwt.TimeRange{Start: "08:00:00", End: "17:00:00"}
	night := jwt.TimeRange{Start: "22:00:00", End: "02:00:00"}
	for name, tc := range map[string]struct {
		terms     contract.Terms
		responses *jwt.ResponsePermission
		want      func(*jwt.User)
	}{
		"no terms":            {},
		"default responses":   {responses: &jwt.ResponsePermission{}},
		"limited responses":   {responses: &jwt.ResponsePermission{MaxMsgs: 2, Expires: time.Minute}},
		"unlimited responses": {responses: &jwt.ResponsePermission{MaxMsgs: -1, Expires: -1}},
		"proxy":               {terms: contract.Terms{ProxyRequired: true}, want: func(u *jwt.User) { u.ProxyRequired = true }},
		"bearer":              {terms: contract.Terms{Bearer: true}, want: func(u *jwt.User) { u.BearerToken = true }},
		"no subscriptions":    {terms: contract.Terms{MaxSubscriptions: new(int64)}, want: func(u *jwt.User) { u.Subs = 0 }},
		"no payload":          {terms: contract.Terms{MaxPayload: new(int64)}, want: func(u *jwt.User) { u.Payload = 0 }},
		"hours": {terms: contract.Terms{Times: []string{"08:00:00-17:00:00"}},
			want: func(u *jwt.User) { u.Times = []jwt.TimeRange{day} }},
		"hours in a zone": {terms: contract.Terms{Times: []string{"08:00:00-17:00:00 Europe/Berlin", "22:00:00-02:00:00 Europe/Berlin"}},
			want: func(u *jwt.User) {
				u.Times = []jwt.TimeRange{day, night}
				u.Locale = "Europe/Berlin"
			}},
	} {
		t.Run(name, func(t *testing.T) {
			r := Request{Set: set(patterns("a"), patterns("b")), Profile: profile(), UserSeed: material(2), Now: noon}
			r.Profile.Subs = 0
			minted := func() jwt.User { return must.Get(jwt.DecodeUserClaims(must.Get(issuer.Mint(r)).JWT)).User }
			want := minted()
			want.Resp = tc.responses
			if tc.want != nil {
				tc.want(&want)
			}
			r.Set.Responses = tc.responses
			contract.SetCeiling(r.Profile, &contract.Ceiling{Access: contract.Access{Terms: tc.terms}})
			if diff := cmp.Diff(want, minted()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
