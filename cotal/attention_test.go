//go:build integration

package cotal_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// TestAttention follows the attention mode in an agent's presence entries (§6).
func TestAttention(t *testing.T) {
	t.Parallel()
	s, ctx := cotaltest.New(t, cotaltest.Options{}), t.Context()
	s.Services()
	r := newRoom(t, s, "team", "direct")
	bob := s.Connect(r.bob)
	js := cotaltest.Must(natstest.LegacyJetStream(s.Dial("observer", "space", nil)))(t)
	watch := cotaltest.Must(cotaltest.Must(js.KeyValue("cotal_presence_main"))(t).WatchAll(nats.UpdatesOnly()))(t)
	published := func(status string, attention any) {
		t.Helper()
		cotaltest.Await(t, fmt.Sprint("an entry with ", status, " and ", attention), func() bool {
			select {
			case e := <-watch.Updates():
				var entry object
				return e.Key() == bob.Self().ID && json.Unmarshal(e.Value(), &entry) == nil && entry["status"] == status && entry["attention"] == attention
			default:
				return false
			}
		})
	}
	cotaltest.OK(t, bob.SetAttention(wire.AttentionDND))
	cotaltest.OK(t, bob.SetStatus(ctx, cotal.Working, ""))
	published("working", "dnd")

	r.join(bob, r.name)
	r.send(cotal.Channel(r.name), "still delivered")
	r.hear(bob, "still delivered")

	cotaltest.OK(t, bob.SetAttention(wire.AttentionFocus))
	published("working", "focus") // by a heartbeat
	for _, mode := range []wire.AttentionMode{"", "quiet"} {
		ends(t, "the mode "+string(mode), bob.SetAttention(mode), "bad-request not-executed")
	}
	cotaltest.OK(t, bob.SetStatus(ctx, cotal.Waiting, ""))
	published("waiting", "focus")
	bob.Close()
	published("offline", nil)

	bob = s.Connect(r.bob)
	cotaltest.OK(t, bob.SetStatus(ctx, cotal.Working, ""))
	published("working", nil)
}
