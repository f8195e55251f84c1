//go:build integration

package provision_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A server with a cache resolver answers no lookups, and skips updates of accounts that it has not loaded. The control shows that its stale
// cache would admit a revoked user.
func TestPushToCache(t *testing.T) {
	none := func(context.Context) error { return nil }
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
			load := none
			if c.loads {
				load = func(ctx context.Context) error { return provision.LoadAccount(ctx, nc, app.PublicKey(), 3) }
			}
			var ids []string
			for _, s := range servers {
				ids = append(ids, s.ID())
			}
			next := app.Sign(t, time.Now(), func(c *jwt.AccountClaims) { c.Revoke(jwt.All) })
			if err := provision.Push(t.Context(), nc, next, ids, load); err != nil {
				t.Fatal(err)
			}
			held, err := provision.AccountInForce(t.Context(), nc, app.PublicKey(), 3)
			if err != nil {
				t.Fatal(err)
			}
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
