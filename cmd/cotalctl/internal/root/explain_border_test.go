package root_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestExplainBorderLive(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nats.conf")
	natstest.OK(t, os.WriteFile(path, []byte(`listen: "127.0.0.1:-1"
		jetstream {store_dir: `+strconv.Quote(t.TempDir())+`}
		no_auth_user: web
		accounts {
			SHOP {jetstream: enabled, exports: [{service: "$JS.API.>"}]}
			WEB {users: [{user: web, password: p}], imports: [{service: {account: SHOP, subject: "$JS.API.>"}, to: "JS.SHOP.API.>"}]}
		}`), 0o600))
	s := natstest.StartConfigured(t, path)
	nc, err := natstest.Dial(s.ClientURL())
	natstest.OK(t, err)
	defer nc.Close()
	natstest.Must(nc.Request("JS.SHOP.API.STREAM.CREATE.ORDERS", []byte(`{"name":"ORDERS"}`), rig.Patience))(t)
	for _, tc := range []struct {
		call string
		code int
		want string
	}{
		{"stream info ORDERS", 0, "JetStream answers"},
		{"mirror ORDERS", 0, "JetStream answers"},
		{"kv put flags a", 3, "stream not found"},
		{"stream info ORDERS --api-prefix other", 3, "no responders"},
		{"publish ORDERS", 2, "leave --live out"},
	} {
		var out strings.Builder
		code := root.Run(strings.Fields("explain "+tc.call+" --from WEB --to SHOP --live --timeout 30s --server "+s.ClientURL()), nil, &out, &out)
		if code != tc.code || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), tc.want) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s", tc.call, code, tc.code, tc.want, &out)
		}
	}
	if info, err := s.Jsz(nil); err != nil || info.Streams != 1 || info.Consumers != 0 || info.Messages != 0 {
		t.Errorf("the questions changed JetStream: %+v, %v", info, err)
	}
}
