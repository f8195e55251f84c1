//go:build integration

package root_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestCluster checks that --replicas 3 replicates everything but an agent's own durables, and that later runs change nothing.
func TestCluster(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "first")
	_, urls := rig.Cluster(t, d)
	space := []string{"provision", "space", "main", "--dir", dir, "--server", urls, "--timeout", rig.Patience.String(), "-o", "json"}
	out, _ := rig.Command(t, 0, append(space, "--replicas", "3")...)
	rig.ReadPlan(t, out)
	out, _ = rig.Command(t, 0, append(space, "--replicas", "3")...)
	rig.WantOnlyNone(t, out)
	out, _ = rig.Command(t, 0, space...) // the space remembers its replicas
	rig.WantOnlyNone(t, out)
	on := []string{"--server", urls, "--timeout", rig.Patience.String(), "-o", "json"}
	out, _ = rig.Command(t, 0, rig.PrincipalArgs("provision", dir, on...)...)
	rig.ReadPlan(t, out)
	out, _ = rig.Command(t, 0, rig.PrincipalArgs("provision", dir, on...)...)
	rig.WantOnlyNone(t, out)

	streams, consumers := 0, 0
	for _, account := range []string{"", "authority"} { // the accounts of the default topology
		js := rig.Admin(t, d, urls, "main", account)
		for s := range js.StreamsInfo() {
			streams++
			if s.Config.Replicas != 3 || s.Cluster == nil || len(s.Cluster.Replicas) != 2 {
				t.Errorf("stream %s: num_replicas %d, cluster %+v, want 3", s.Config.Name, s.Config.Replicas, s.Cluster)
			}
			for c := range js.ConsumersInfo(s.Config.Name) {
				consumers++
				if c.Cluster == nil || len(c.Cluster.Replicas) != 2 {
					t.Errorf("consumer %s/%s: cluster %+v, want 2 replicas beside its leader", s.Config.Name, c.Name, c.Cluster)
				}
			}
		}
	}
	if streams != 23 || consumers != 5 { // the consumers are fanout, reader, dm_, dlv_ and svc_
		t.Errorf("got %d streams and %d consumers, want 23 and 5", streams, consumers)
	}
	out, stderr := rig.Command(t, 3, append(space, "--replicas", "1")...)
	if rig.ReadPlan(t, out).Applied || !strings.Contains(stderr, "nothing was applied") {
		t.Errorf("fewer replicas of what is create-or-verify: got %s%s, want a refusal", out, stderr)
	}
}
