//go:build integration

package provision_test

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestForeseenInACluster(t *testing.T) {
	t.Parallel()
	cluster := natstest.StartCluster(t, 3, func(o *server.Options) { o.Tags.Add("ssd", "at-"+o.ServerName) })

	for stream, want := range map[string]objection{
		"replicas: 1":                      {"2 replicas on this stream", "exceeds parent stream"},
		"replicas: 3":                      accepted,
		"replicas: 3, retention: interest": {"2 replicas on this stream", "must match"},
	} {
		t.Run("consumer with two replicas on a stream with "+stream, func(t *testing.T) {
			policy := policyWith(t, "A: {subjects: a, "+stream+"}", "v a")
			for _, d := range policy.Consumers {
				d.Config["num_replicas"] = 2
			}
			want.check(t, newWorldOn(t, "", cluster[0]), policy, 3)
		})
	}

	placed := func(i int) string { return "placement: {tags: [at-" + cluster[i].Name() + "]}" }
	for _, c := range []struct {
		name, next string
		want       objection
	}{
		{"retention", placed(0) + ", retention: interest", accepted},
		{"placement", placed(1), accepted},
		{"placement and retention", placed(1) + ", retention: interest", objection{"cannot move a stream", "move"}},
		{"placement and replicas", "placement: {tags: [ssd]}, replicas: 3", objection{"cannot move a stream", "move"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorldOn(t, "", cluster[0])
			accepted.check(t, w, policyWith(t, "A: {subjects: a, "+placed(0)+"}"), 3)
			c.want.check(t, w, policyWith(t, "A: {subjects: a, "+c.next+"}"), 3)
		})
	}
}
