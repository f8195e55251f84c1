//go:build integration

package root_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// TestServerEnforcesGrant uses a plain NATS connection, because the client commands refuse a channel before the server sees it.
func TestServerEnforcesGrant(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	channels := []string{"kept", "dropped", "muted"}
	s.Activate("ann", map[string]any{"allowSubscribe": channels, "allowPublish": channels})
	out := natstest.Must(api.Grant.Call(t.Context(), s.Operator(), api.GrantChange{Operation: api.Operation{Who: api.Who{Name: "ann"}, Creds: true},
		Drop: []string{"dropped"}, Params: map[string]any{"allowSubscribe": []string{"added", "muted"}, "allowPublish": []string{"added"}}}))(t)
	allowed := func(try func(*nats.Conn) error) bool {
		nc := natstest.Must(natstest.Dial(s.URL, nats.UserCredentialBytes([]byte(out.Creds)), connect.Quiet()))(t)
		defer nc.Close()
		natstest.OK(t, errors.Join(try(nc), nc.FlushTimeout(rig.Patience)))
		return !errors.Is(nc.LastError(), nats.ErrPermissionViolation)
	}
	type rights struct{ Read, Post bool }
	want, got := map[string]rights{"kept": {true, true}, "added": {true, true}, "muted": {Read: true}, "dropped": {}}, map[string]rights{}
	for channel := range want {
		got[channel] = rights{
			Read: allowed(func(nc *nats.Conn) error { _, err := nc.SubscribeSync("cotal.main.chat.*.*." + channel); return err }),
			Post: allowed(func(nc *nats.Conn) error {
				return nc.Publish("cotal.main.chat."+out.Principal.Principal+"."+channel, nil)
			}),
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
