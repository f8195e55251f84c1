//go:build integration

package root

import (
	"testing"

	"github.com/nats-io/jwt/v2"
)

func TestNscStoppedTighteningAndReturn(t *testing.T) {
	t.Parallel()
	for writes, more := 1, true; more; writes++ {
		t.Log("stopped at write", writes)
		s := newNscSite(t)
		s.addUser(s.Account, "ann", func(c *jwt.UserClaims) { c.Pub.Deny.Add("c") })
		users := "users: {ann: {ann: {login: " + s.user("ann").Subject + "}}}\n"
		found := users + "profiles: {ann: {as_found: {publish: {deny: [c]}}}}\n"
		tight := users + "profiles: {ann: {at_most: {publish: {deny: [c]}}, publish: a}}\n"

		forced := s.request(tight)
		forced.Force = true // revokes the old credential in the same run
		more = s.stopIn(s.target(), forced, writes)
		s.apply(0, tight, "--yes --force")
		creds := s.handedOut("ann.ann")
		s.publishes(connectWith(t, s.URL(), creds), "a", "b")

		more = s.stopIn(s.target(), s.request(found), writes) || more
		s.publishes(connectWith(t, s.URL(), creds), "a", "c")
		s.apply(0, found, "--yes")
		s.apply(0, found, "--plan", "^shop: nothing to do")
		s.publishes(connectWith(t, s.URL(), creds), "b", "c")
		s.Shutdown()
	}
}
