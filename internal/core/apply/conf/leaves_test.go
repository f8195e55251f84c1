package conf

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// watchingLeaves uses the real time, which a run compares with the start of each connection.
func watchingLeaves(_ *Target, r *target.Request) {
	r.Now = time.Now
	r.OwnLogins = []string{"unnamed"}
}

func TestLeafNodeWithOldGrantsIsNamed(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers+"server_name: hub\nleafnodes {"+listen+"}")
	f.apply(leaves, watchingLeaves)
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
		f.apply(inForce, watchingLeaves)
		for range 2 {
			f.refused("old grants: gw.oslo on hub$", policy, watchingLeaves)
		}
		leaf.Shutdown()
		await(0)
		f.apply(policy, watchingLeaves)
		inForce = policy
	}
}

// A login without connection types also admits a leaf node.
func TestLeafNodeWithAdoptedLoginIsNamed(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers+"server_name: hub\nleafnodes {"+listen+"}")
	hub := f.servers[0]
	port := natstest.Must(hub.Varz(nil))(t).LeafNode.Port
	f.write("leaf.conf", fmt.Sprintf("%sleafnodes {remotes: [{url: 'nats://app:pw@127.0.0.1:%d'}]}", listen, port))
	leaf := natstest.StartConfigured(t, f.path("leaf.conf"))
	natstest.Until(t, "the leaf node is connected", func() bool { return hub.NumLeafNodes() == 1 })
	f.refused("old grants: app on hub$", leaves, watchingLeaves, adopting("app=gw.oslo"))
	leaf.Shutdown()
	natstest.Until(t, "the leaf node has left", func() bool { return hub.NumLeafNodes() == 0 })
	f.apply(leaves, watchingLeaves)
}
