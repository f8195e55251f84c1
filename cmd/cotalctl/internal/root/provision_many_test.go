//go:build integration

package root_test

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// TestAgentOverThousand provisions a 1,001st agent. nats-server 2.15 allows only 1,000 consumers per stream unless the account sets a
// limit.
func TestAgentOverThousand(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		js := rig.Admin(t, d, url, "main", "")
		for i := range 1000 {
			name := fmt.Sprintf("dm_local-agent%d", i)
			_, err := js.AddConsumer("DM_main", &nats.ConsumerConfig{Durable: name, AckPolicy: nats.AckExplicitPolicy, MemoryStorage: true,
				FilterSubject: fmt.Sprintf("cotal.main.inst.local.agent%d.>", i)})
			if err != nil {
				t.Fatalf("agent %d: %v", i+1, err)
			}
		}
		rig.Command(t, 0, rig.PrincipalArgs("provision", dir)...)
		if info, err := js.StreamInfo("DM_main"); err != nil || info.State.Consumers != 1001 {
			t.Errorf("got %+v, %v, want 1,001 consumers", info, err)
		}
	})
}
