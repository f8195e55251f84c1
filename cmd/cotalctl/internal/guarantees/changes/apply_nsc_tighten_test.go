//go:build integration

package changes

import (
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestNscStoppedTighteningAndReturn(t *testing.T) {
	t.Parallel()
	for writes, more := 1, true; more; writes++ {
		t.Log("stopped at write", writes)
		s := rig.NewNscSite(t)
		s.AddUser(s.Account, "ann", func(c *jwt.UserClaims) { c.Pub.Deny.Add("c") })
		users := "users: {ann: {ann: {login: " + s.UserClaims("ann").Subject + "}}}\n"
		found := users + "profiles: {ann: {as_found: {publish: {deny: [c]}}}}\n"
		tight := users + "profiles: {ann: {at_most: {publish: {deny: [c]}}, publish: a}}\n"

		forced := s.Request(tight)
		forced.Force = true // revokes the old credential in the same run
		more = stopIn(s.PolicyDir, s.Target(), forced, writes)
		s.Apply(0, tight, "--yes --force")
		creds := s.HandedOut("ann.ann")
		s.Publishes(rig.ConnectWith(t, s.URL(), creds), "a", "b")

		more = stopIn(s.PolicyDir, s.Target(), s.Request(found), writes) || more
		s.Publishes(rig.ConnectWith(t, s.URL(), creds), "a", "c")
		s.Apply(0, found, "--yes")
		s.Apply(0, found, "--plan", "^shop: nothing to do")
		s.Publishes(rig.ConnectWith(t, s.URL(), creds), "b", "c")
		s.Shutdown()
	}
}
