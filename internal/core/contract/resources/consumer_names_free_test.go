package resources_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/matrix"
)

// Appendix B leaves the names of watches to the client library, and the observers' reads with them.
func TestOpen(t *testing.T) {
	c := load(t)
	for _, topology := range []string{"single", "split"} {
		want := []string{"CHAT_main", "DM_main", "KV_cotal_channels_main", "KV_cotal_membership_main", "KV_cotal_presence_main"}
		if d := cmp.Diff(want, declare(t, c, topology).Open()); d != "" {
			t.Errorf("%s: %s", topology, d)
		}
	}
}

func TestOpenStreamsOfOneName(t *testing.T) {
	for _, line := range []string{"read: S", "rows: {api: CONSUMER.CREATE.S.*}"} {
		c, err := matrix.ParsePolicy("p.yaml", []byte("policy: p\naccounts: [A, B]\n"+
			"streams: {S: {subjects: s}, S-B: {manage: false, name: S, account: B}}\nprofiles:\n  b:\n    account: B\n    "+line))
		if err != nil {
			t.Fatal(err)
		}
		s, err := resources.Declare(c, c.Topologies[0], c.Name, 1)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(map[[2]string]bool{{"B", "S"}: true}, s.OpenStreams()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", line, diff)
		}
	}
}
