//go:build integration

package changes

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

func TestApplyPlacesAStream(t *testing.T) {
	t.Parallel()
	const profiles = "profiles: {web: {publish: orders}}\n"
	p := rig.NewPolicyDir(t)
	p.Apply(0, profiles+"buckets: {first: {}}", "--yes --offline")
	d := natstest.Must(keydir.Open(p.Dir))(t)
	plan := spaceservers.Plan(t, d, 3)
	untagged := plan.Config
	tags := map[string]string{"n1": "large", "n2": "ssd, large", "n3": "ssd"}
	plan.Config = func(at natstest.Place, store string) string {
		return untagged(at, store) + "\nserver_tags: [" + tags[at.Name] + "]\n"
	}
	cluster := natstest.StartServers(t, plan)
	url := cluster.URL()
	js := rig.Admin(t, d, url, "shop", "")
	for i, step := range []struct {
		settings string
		code     int
		says     string
		tags     []string
		servers  []string
	}{
		{"placement: {cluster: test, tags: ssd}, replicas: 2", 0, "", []string{"ssd"}, []string{"n2", "n3"}},
		{"replicas: 2", 0, "", []string{"ssd"}, []string{"n2", "n3"}},
		{"placement: {tags: large}, replicas: 1", 3, "a run of its own", []string{"ssd"}, []string{"n2", "n3"}},
		{"placement: {tags: tape}, replicas: 2", 3, "its placement fits 0 servers", []string{"ssd"}, []string{"n2", "n3"}},
		{"placement: {tags: large}, replicas: 2", 0, "", []string{"large"}, []string{"n1", "n2"}},
	} {
		t.Log(step.settings)
		policy := profiles + "streams: {ORDERS: {subjects: orders, " + step.settings + "}}"
		p.Apply(step.code, policy, "--yes --server "+url, step.says)
		if i == 0 {
			cluster.AwaitReady()
			rig.WantText(t, 0, []string{"doctor", "--dir", p.Dir, "--server", url}, "^FIT")
			natstest.Must(js.Publish("orders", nil))(t)
		}
		awaitPlaced(t, js, step.tags, step.servers)
		if step.code == 0 {
			p.Apply(0, policy, "--plan --server "+url, "nothing to do")
		}
	}
}

// awaitPlaced waits until ORDERS has its tags, its servers and its message.
func awaitPlaced(t *testing.T, js nats.JetStreamContext, tags, servers []string) {
	t.Helper()
	natstest.Await(t, func() string {
		info, err := js.StreamInfo("ORDERS", nats.MaxWait(time.Second)) // a stream that changes its leader may not answer
		if err != nil {
			return err.Error()
		}
		holders := []string{info.Cluster.Leader}
		for _, peer := range info.Cluster.Replicas {
			holders = append(holders, peer.Name)
		}
		slices.Sort(holders)
		return cmp.Diff([]any{tags, servers, uint64(1)}, []any{info.Config.Placement.Tags, holders, info.State.Msgs})
	})
}
