package login_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/login"
)

func TestAPartyHasItsShare(t *testing.T) {
	for name, c := range map[string]struct{ max, share int }{"a quarter": {80, 20}, "at least 16": {20, 16}} {
		t.Run(name, func(t *testing.T) {
			logins := site(t, login.Limits{Max: c.max}, admitAll)
			var all []*login.Login
			take := func(token string) *login.Login {
				all = append(all, get(t, logins, token))
				return all[len(all)-1]
			}
			wantEnded := func(when string, want ...string) {
				t.Helper()
				var ended []string
				for _, l := range all {
					if l.Context().Err() != nil {
						ended = append(ended, l.Name)
					}
				}
				if diff := cmp.Diff([]any{want, len(all) - len(want)}, []any{ended, logins.Len()}); diff != "" {
					t.Errorf("%s: the ended logins, and the count of the rest: %s", when, diff)
				}
			}
			for i := range c.share {
				take(fmt.Sprint("greedy/", i))
			}
			wantUndecided(t, logins, "greedy/more")
			get(t, logins, "greedy/0").Release() // a token that has a login needs no room

			take("other/idle").Release()
			wantUndecided(t, logins, "greedy/more")
			wantEnded("while only another party's login is idle")

			all[3].Release()
			take("greedy/more")
			wantEnded("after one of its own became idle", "greedy/3")
			wantUndecided(t, logins, "greedy/3")
			take("other/next")
			wantEnded("after another party came", "greedy/3")
		})
	}
}
