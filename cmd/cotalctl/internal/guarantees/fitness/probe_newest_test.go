//go:build integration

package fitness

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// From 2.15.4 on, a grant that ends in * does not admit a subscription that ends in >. The probe reported that as a disagreement.
func TestProbeAgreesWithTheNewestServer(t *testing.T) {
	t.Parallel()
	const policy = "policy: shop\nprofiles:\n  web: {subscribe: %s}\n"
	shop := rig.KeptFile(t, "shop.yaml", fmt.Sprintf(policy, "news.*"))
	wider := rig.KeptFile(t, "shop.yaml", fmt.Sprintf(policy, "news.>"))
	for profile, contract := range map[string]string{"web": shop, "agent": "cotal-v0.5"} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			dir := []string{"--dir", filepath.Join(t.TempDir(), "D")}
			rig.Command(t, 0, append([]string{"provision", "space", "main", "--contract", contract}, dir...)...)
			config, _ := rig.Command(t, 0, append([]string{"broker", "config", "--listen", "127.0.0.1:-1"}, dir...)...)
			server := natstest.Must(natstest.StartRelease(t, serverfacts.Newest(), config))(t)
			probe := slices.Concat([]string{"probe", profile, "--live", "--server", server.URL(), "--timeout", rig.Patience.String()}, dir)
			rig.WantText(t, 0, probe, `^probed [1-9]\d* operations, 0 disagreements`)
			if contract == shop { // control: the probe does try the subscription
				rig.WantText(t, 3, append(probe, "--contract", wider, "-v"), `subscribe news\.>: refused, expected allowed`)
			}
		})
	}
}
