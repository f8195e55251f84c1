package audit

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// TestUnknownIsNoPass: what a credential may do is an error where it was held to nothing, and a warning where it was held to less than it
// says.
func TestUnknownIsNoPass(t *testing.T) {
	t.Parallel()
	c := testContract(t)
	account := newKey(t, nkeys.CreateAccount)
	scopedUser := func(uc *jwt.UserClaims) {
		uc.IssuerAccount = public(t, account)
		uc.SetScoped(true)
	}
	without := func(tag string) func(*jwt.UserClaims) {
		return func(uc *jwt.UserClaims) {
			uc.Tags = slices.DeleteFunc(uc.Tags, func(s string) bool { return strings.HasPrefix(s, tag) })
		}
	}
	for _, tt := range []struct {
		name string
		edit func(*jwt.UserClaims)
		want string // severity of A013, "" for none
	}{
		{"as minted", func(*jwt.UserClaims) {}, ""},
		{"of a scope that is not given", scopedUser, Error},
		{"a profile without a space", without("space:"), Error},
		{"an identity that does not fit", func(uc *jwt.UserClaims) { without("owner:")(uc); uc.Tags.Add("owner:NO owner") }, Error},
		{"a profile that nobody knows", func(uc *jwt.UserClaims) { without("profile:")(uc); uc.Tags.Add("profile:nobody") }, Warning},
	} {
		got := ""
		for _, f := range judged(t, c, user(t, c, "worker", worker(), tt.edit)).Findings {
			if f.Code == codeUnjudged {
				got = f.Severity
				if f.Hint == "" || tt.name == "of a scope that is not given" && (!strings.Contains(f.Message, public(t, account)) || !strings.Contains(f.Hint, "cotalctl audit")) {
					t.Errorf("%s: message %q, hint %q", tt.name, f.Message, f.Hint)
				}
			}
		}
		if got != tt.want {
			t.Errorf("%s: got A013 of severity %q, want %q", tt.name, got, tt.want)
		}
	}
}
