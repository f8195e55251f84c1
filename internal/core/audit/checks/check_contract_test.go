package checks_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var contractFixtures = []Fixture{
	{Name: "added entry", Code: "A011", Edit: PubAllow("app.main.more"), Entry: "app.main.more", Witness: "app.main.more"},
	{Name: "widened entry", Code: "A011", Profile: "server", Entry: "app.main.ans.calc.7.x.>", Passes: true,
		Edit: func(uc *jwt.UserClaims) { uc.Pub.Allow = jwt.StringList{"app.main.ans.calc.7.x.>"} }},
	{Name: "dropped deny that withheld nothing", Code: "A011", Profile: "server", Passes: true,
		Edit: func(uc *jwt.UserClaims) { uc.Pub.Deny = nil }},
	{Name: "dropped deny", Code: "A011", Profile: "courier", Edit: func(uc *jwt.UserClaims) { uc.Pub.Deny = nil }, Also: []string{"T110"},
		Entry: "app.main.ride.*.admin.>", Witness: "app.main.ride.north.admin.rest"},
	{Name: "another room", Code: "A011", Passes: true, Edit: PubAllow("app.main.talk.alice.dev.lobby")},
}

// A power is a note only if a residual of the entry's own row covers its code.
func TestDeclaredPower(t *testing.T) {
	find := func(r *audit.Report) (out []string) {
		for _, f := range r.Findings {
			if f.Code == "A017" {
				out = append(out, f.Severity+" "+f.Entry)
			}
		}
		return out
	}
	c := AppContract(t)
	for _, tt := range []struct {
		name, profile, entry string
		covers               []string
		want                 []string
	}{
		{"declared", "scanner", "", []string{"A017"}, []string{"note $JS.API.STREAM.MSG.GET.LOG_main"}},
		{"another entry", "scanner", "$JS.API.STREAM.MSG.GET.OTHER", []string{"A017"},
			[]string{"error $JS.API.STREAM.MSG.GET.OTHER", "note $JS.API.STREAM.MSG.GET.LOG_main"}},
		{"another power", "scanner", "", []string{"A021"}, []string{"error $JS.API.STREAM.MSG.GET.LOG_main"}},
		{"another profile", "writer", "$JS.API.STREAM.MSG.GET.LOG_main", []string{"A017"}, []string{"error $JS.API.STREAM.MSG.GET.LOG_main"}},
	} {
		c.Residuals["DIG"].Covers = tt.covers
		uc := User(t, c, tt.profile, map[string]any{})
		if tt.entry != "" {
			PubAllow(tt.entry)(uc)
		}
		r := Judged(t, c, uc)
		if diff := cmp.Diff(tt.want, find(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if tt.name == "declared" && !strings.Contains(r.Findings[0].Message, "declared by residual DIG of row LOG-READ") {
			t.Errorf("message: got %q, want the residual and the row", r.Findings[0].Message)
		}
	}
}
