package issuer

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// A plane that needs a new start leaves as soon as the directory is unlocked.
func TestAwaitWaitsForAPlaneThatLeavesAtOnce(t *testing.T) {
	var taker census.Connection
	must.OK(json.Unmarshal([]byte(`{"name": "cotalctl callout", "subscriptions_list_detail": [{"subject": "$SYS.REQ.USER.AUTH"}]}`), &taker))
	want := Expected{Version: policyWith("publish: a"), Plane: true}
	serving := func(digest string) []census.Connection {
		return []census.Connection{taker, {Client: Report{Plane: true, Profiles: map[string]string{"web": digest}}.Name()}}
	}
	states := map[string][]census.Connection{"old": serving("0"), "gone": nil, "new": serving(want.Digest("web"))}
	state := "old"
	want.Unlock = func() {
		if state == "old" {
			state = "gone"
		}
	}
	var seen []string
	list := func(context.Context, string, bool) ([]census.Connection, error) {
		seen = append(seen, state)
		conns := states[state]
		if state == "gone" {
			state = "new"
		}
		return conns, nil
	}
	must.Get(want.Await(t.Context(), list, time.Minute))
	if diff := cmp.Diff([]string{"old", "gone", "new"}, seen); diff != "" {
		t.Errorf("the states that were listed (-want +got):\n%s", diff)
	}
}
