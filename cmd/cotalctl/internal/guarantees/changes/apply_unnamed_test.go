//go:build integration

package changes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// A cluster lists 256 consumers on a page, and those without a name in another order each time. apply missed some, and exited 0.
func TestApplyDeletesPagesOfUnnamedConsumers(t *testing.T) {
	t.Parallel()
	dir, policy := filepath.Join(t.TempDir(), "D"), filepath.Join(t.TempDir(), "policy.yaml")
	apply := func(filter string, more ...string) {
		text := "policy: shop\nstreams: {S: {subjects: s.>}}\nprofiles: {app: {read: {stream: S, filter: " + filter + "}}}\n"
		natstest.OK(t, os.WriteFile(policy, []byte(text), 0o600))
		rig.Command(t, 0, append([]string{"apply", policy, "--yes", "--dir", dir}, more...)...)
	}
	apply("s.>")
	d := natstest.Must(keydir.Open(dir))(t)
	_, urls := rig.Cluster(t, d)
	apply("s.>", "--server", urls)
	nc := natstest.Must(natstest.Dial(urls, spaceservers.Users(t, d)[0].Option()))(t)
	defer nc.Close()
	const consumers = 280
	for range consumers {
		const body = `{"stream_name":"S","config":{"deliver_subject":"_INBOX_app.x","mem_storage":true,"inactive_threshold":600000000000}}`
		natstest.Must(nc.Request("$JS.API.CONSUMER.CREATE.S", []byte(body), rig.Patience))(t)
	}
	js := rig.Admin(t, d, urls, "shop", "")
	has := func(n int) func() bool {
		return func() bool { return natstest.Must(js.StreamInfo("S"))(t).State.Consumers == n }
	}
	natstest.Until(t, "all consumers", has(consumers))
	apply("s.public", "--server", urls, "--delete-consumers")
	natstest.Until(t, "no consumer", has(0))
}
