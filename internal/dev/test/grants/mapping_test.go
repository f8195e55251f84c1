//go:build integration

package grants

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

const mappingConfig = `listen: "127.0.0.1:-1"
jetstream: {store_dir: %q}
accounts: {APP: {jetstream: enabled, mappings: {old.x: new.x}, users: [
  {user: admin, password: password}
  {user: writer, password: password, permissions: {publish: old.x, subscribe: {deny: ">"}}}
  {user: outsider, password: password, permissions: {publish: other.x, subscribe: {deny: ">"}}}
]}}
`

func TestWriterPastAMapping(t *testing.T) {
	dir := t.TempDir()
	b := &broker{config: filepath.Join(dir, "server.conf")}
	audittest.WriteFile(t, b.config, fmt.Appendf(nil, mappingConfig, t.TempDir()))
	audittest.WriteFile(t, filepath.Join(dir, "OLD.json"), []byte(`{"name": "OLD", "subjects": ["old.>"]}`))
	b.Server = natstest.StartConfigured(t, b.config)
	admin := b.login(user{name: "admin"})
	defer admin.Close()
	must.Get(admin.One(raw.Sub("old.>", "", "1")))
	a := open(t, dir)
	for name, want := range map[string]bool{"writer": true, "outsider": false} {
		conn := must.Get(raw.Open(must.Get(net.Dial("tcp", b.Addr().String())), natstest.Patience))
		must.Get(conn.One(fmt.Sprintf("CONNECT {\"user\":%q,\"pass\":%q,\"verbose\":false}\r\n", name, password) + raw.Pub("old.x", "", "")))
		conn.Close()
		arrived := len(must.Get(admin.Flush()).Msgs) > 0
		listed, direct := a.lists("write", "OLD", user{name: name})
		if arrived != want || listed != want || direct {
			t.Errorf("%s: arrived %t, listed %t, direct %t; want %t, and not direct", name, arrived, listed, direct, want)
		}
	}
}
