//go:build integration

package writers

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	withoutImporter = "policy: shop\nprofiles: {catalog: {serve: catalog.get}, web: {request: catalog.get}}\nusers: {catalog: [main]}\n"
	withImporter    = `policy: shop
accounts: [main, partner]
exports: [{service: catalog.get, from: main, to: [partner]}]
profiles:
  catalog: {serve: catalog.get}
  web: {request: catalog.get}
  reseller: {account: partner, request: catalog.get}
users: {catalog: [main], reseller: [main]}
`
)

// A server serves the imports of an account that a reload has added only after a second reload. Only Linux lets apply signal a server.
func TestApplyConfAddsAnImporter(t *testing.T) {
	t.Parallel()
	for name, signaled := range map[string]bool{"signaled": true, "reloaded by hand": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := &drawnWorld{T: t, home: t.TempDir()}
			at := natstest.Places(t, 1)[0]
			config := fmt.Sprintf("listen: %q\naccounts {\n  MAIN {users: [{user: admin, password: pw}]}\n}\n", at.Address())
			reloader := io.Discard
			if signaled {
				w.write("nats.conf", config+fmt.Sprintf("pid_file: %q\n", w.path("server.pid")))
				natstest.StartStock(t, w.path("nats.conf"))
			} else {
				w.write("nats.conf", config)
				reloader = natstest.Reloader(t, natstest.StartConfigured(t, w.path("nats.conf")))
			}
			apply := func(want int, policy string) string {
				var said natstest.Log
				w.write("shop.yaml", policy)
				run := runs("", "apply", w.path("shop.yaml"), "--conf", w.path("nats.conf"), "--out", w.path("creds"), "--yes", "--timeout", rig.Patience.String())
				if got := run(io.MultiWriter(&said, reloader)); got != want {
					t.Fatalf("got exit %d, want %d\n%s", got, want, said.String())
				}
				return said.String()
			}
			login := func(profile string) *nats.Conn {
				key := natstest.Must(nats.NkeyOptionFromSeed(w.path("creds/" + profile + ".main.nk")))(t)
				nc := natstest.Must(natstest.Dial(at.URL(), key, nats.CustomInboxPrefix("_INBOX_"+profile)))(t)
				t.Cleanup(nc.Close)
				return nc
			}
			apply(0, withoutImporter)
			w.write("nats.conf", strings.Replace(w.read("nats.conf"), "accounts {", "accounts { partner: {}", 1))
			if signaled {
				apply(0, withImporter)
			} else { // the reloader follows the hint
				rig.WantMatch(t, apply(3, withImporter), "partner work only after a second reload\n.*hint: .*once more", true)
			}
			catalog, reseller := login("catalog"), login("reseller")
			must.Get(catalog.Subscribe("catalog.get", func(m *nats.Msg) { _ = m.Respond([]byte("answered")) }))
			natstest.Until(t, "an answer through the import", func() bool { // nothing shows the end of the second reload
				_, err := reseller.Request("catalog.get", nil, rig.Patience)
				return err == nil
			})
			rig.WantMatch(t, apply(0, withImporter), "second reload", false)
		})
	}
}
