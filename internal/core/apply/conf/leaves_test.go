package conf

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestLeafNodeWithOldGrantsIsNamed(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers+"server_name: hub\nleafnodes {"+listen+"}")
	clock := func(_ *Target, r *target.Request) {
		r.Now = time.Now
		r.OwnLogins = []string{"unnamed"}
	}
	f.apply(leaves, clock)
	hub := f.servers[0]
	varz, err := hub.Varz(nil)
	f.check(err)
	f.write("leaf.conf", fmt.Sprintf("%sleafnodes {remotes: [{url: 'nats://127.0.0.1:%d', nkey: %s}]}", listen, varz.LeafNode.Port,
		f.read("creds/gw.oslo.nk")))
	await := func(n int) {
		natstest.Await(t, func() string {
			if hub.NumLeafNodes() != n {
				return fmt.Sprint(n, " leaf nodes")
			}
			return ""
		})
	}
	inForce := leaves
	for _, policy := range []string{strings.Replace(leaves, "up", "other", 1), alice} { // first change the profile, then remove it
		leaf := natstest.StartConfigured(t, f.path("leaf.conf"))
		await(1)
		f.apply(inForce, clock)
		for range 2 {
			f.refused("old grants: gw.oslo on hub$", policy, clock)
		}
		leaf.Shutdown()
		await(0)
		f.apply(policy, clock)
		inForce = policy
	}
}
