//go:build integration

package accounts_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A server with a cache resolver answers no lookups, and skips updates of accounts that it has not loaded. The control shows that its stale
// cache would admit a revoked user.
func TestPushToCache(t *testing.T) {
	for _, c := range []struct {
		name   string
		loads  bool
		letsIn bool
	}{
		{"skipped", false, true},
		{"loaded", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			servers := natstest.StartCluster(t, 3, natstest.FullResolver(t), natstest.CacheResolver(t, "n3"))
			app := servers[0].Account
			user := app.User(t, jwt.Permissions{})
			for _, s := range servers {
				s.SetJWT(t, app, app.JWT(t))
			}
			nc := servers[0].Connect(t, servers[0].System.User(t, jwt.Permissions{}))
			natstest.Answering(t, nc, 3)
			var ids []string
			for _, s := range servers {
				ids = append(ids, s.ID())
			}
			next := app.Sign(t, time.Now(), func(c *jwt.AccountClaims) { c.Revoke(jwt.All) })
			link := linkTo(nc, ids...)
			if link.Doctor = nc; c.loads {
				natstest.OK(t, link.Push(t.Context(), next))
			} else {
				natstest.Push(t, nc, next, 3)
			}
			held := sorted.Set(sorted.Values(natstest.Must(link.Enforced(t.Context(), app.PublicKey()))(t)))
			if one := len(held) == 1 && held[0] == next; one == c.letsIn {
				t.Errorf("%d account JWTs are in force, want one: %t", len(held), !c.letsIn)
			}
			conn, err := nats.Connect(servers[2].URL(), user.Option(), nats.Timeout(time.Minute))
			if err == nil {
				conn.Close()
			}
			if diff := cmp.Diff(c.letsIn, err == nil); diff != "" {
				t.Errorf("the revoked user is let in by the server with a cache: %s", diff)
			}
		})
	}
}
