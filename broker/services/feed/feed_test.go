//go:build integration

package feed_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/feed"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestFeed(t *testing.T) {
	t.Parallel()
	s, ctx := cotaltest.New(t, cotaltest.Options{}), t.Context()
	stop := s.Services(delivery.Start)
	file := s.Activate("bob", map[string]any{"allowSubscribe": []any{"team.>", "ops"}})
	earlier, bob := s.Connect(file), s.Connect(file)
	cotaltest.Must(earlier.Join(ctx, "ops"))(t)
	cotaltest.Must(bob.Join(ctx, "team.>"))(t)
	earlier.Close()
	stop()

	kv := cotaltest.Must(cotaltest.Must(natstest.LegacyJetStream(s.Dial("observer", "space", nil)))(t).KeyValue("cotal_membership_main"))(t)
	watch := cotaltest.Must(kv.WatchAll(nats.UpdatesOnly()))(t)
	// round runs a new copy, which writes every row at once.
	round := func(want string, env ...string) {
		t.Helper()
		e := s.Env()
		if len(env) > 0 {
			e.Self.ID = env[0]
			connect := e.Connect
			e.Connect = func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
				if l.Profile == "supervisor" {
					l.Params = duty.Params{"actor": e.Self.Principal().Actor}
				}
				return connect(ctx, l)
			}
		}
		defer s.ServicesIn(e, feed.Start)()
		cotaltest.Await(t, want, func() bool {
			select {
			case entry := <-watch.Updates():
				var row feed.Row
				_ = ep.Unmarshal(entry.Value(), &row) // a deletion has no value
				return entry.Key() == bob.Self().ID && fmt.Sprint(entry.Operation(), row.Live, row.Durable, row.ObservedAt > 0) == want
			default:
				return false
			}
		})
	}
	round("KeyValuePutOp [team.>] [ops team.>] true")
	round("KeyValuePutOp [team.>] [ops team.>] true")            // the evictor knows the connection by now
	round("KeyValuePutOp [] [ops team.>] true", "local.unknown") // the evictor does not answer this caller

	registry := s.Dial("channel-writer", "space", nil)
	for _, tt := range []struct{ class, want string }{{"live", "[team.>]"}, {"durable", "[ops team.>]"}} {
		cotaltest.Must(registry.RequestWithContext(ctx, "$KV.cotal_channels_main.ops", []byte(`{"deliveryClass":"`+tt.class+`"}`)))(t)
		round("KeyValuePutOp [team.>] " + tt.want + " true")
	}

	stop = s.Services(delivery.Start)
	for channel := range strings.FieldsSeq("ops team.>") {
		cotaltest.OK(t, bob.Leave(ctx, channel))
	}
	stop()
	round("KeyValueDeleteOp [] [] false")
}
