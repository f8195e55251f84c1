//go:build integration

package live

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// state lists the stream S with its messages and consumers.
func state(js nats.JetStreamContext) []any {
	info := must.Get(js.StreamInfo("S"))
	all := []any{info.Config, info.State}
	for seq := range info.State.LastSeq {
		all = append(all, must.Get(js.GetMsg("S", seq+1)))
	}
	for _, name := range []string{"pull", "idle"} {
		c := must.Get(js.ConsumerInfo("S", name))
		all = append(all, c.Config, c.Delivered.Consumer, c.AckFloor.Stream, c.NumAckPending, c.NumPending)
	}
	return all
}

// createStreams creates a stream with messages, a pull consumer with a pending message, and a push consumer without a client.
func createStreams(t *testing.T, js nats.JetStreamContext, replicas int) {
	must.Get(js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"data.>"}, Replicas: replicas}))
	for range 3 {
		must.Get(js.Publish("data.x", []byte("kept")))
	}
	must.Get(js.AddConsumer("S", &nats.ConsumerConfig{Durable: "idle", DeliverSubject: "push.idle", AckPolicy: nats.AckNonePolicy}))
	puller := must.Get(js.PullSubscribe("data.x", "pull", nats.AckWait(time.Hour)))
	natstest.Await(t, func() string { // the other servers learn a moment later that the consumer listens
		if _, err := puller.Fetch(1, nats.MaxWait(time.Minute)); err != nil {
			return err.Error()
		}
		return ""
	})
	natstest.Await(t, func() string {
		if pull := must.Get(js.ConsumerInfo("S", "pull")); pull.NumAckPending != 1 || pull.NumPending != 2 ||
			must.Get(js.ConsumerInfo("S", "idle")).NumPending != 3 {
			return "the consumers' counts"
		}
		return ""
	})
	must.Get(js.AddStream(&nats.StreamConfig{Name: "BUSY", Subjects: []string{"busy"}, Replicas: replicas}))
	must.Get(js.AddConsumer("BUSY", &nats.ConsumerConfig{Durable: "busy", DeliverSubject: "push.busy", DeliverGroup: "group",
		AckPolicy: nats.AckNonePolicy}))
}

// TestChangesNothing asks as a user who may do everything, while a queue worker and a push consumer receive messages.
func TestChangesNothing(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	nc := servers[0].Connect(t, servers[0].User(t, jwt.Permissions{}))
	js := must.Get(natstest.LegacyJetStream(nc))
	receivers := []*nats.Subscription{must.Get(nc.QueueSubscribeSync("jobs", "workers")), must.Get(nc.QueueSubscribeSync("push.busy", "group"))}
	createStreams(t, js, len(servers))
	before := state(js)
	for _, s := range servers {
		c := dial(t, s, jwt.Permissions{})
		for ops := range slices.Chunk(dangerous(), 20) { // a subscription that the probe made would still exist after Ask
			if got := slices.Compact(must.Get(c.Try(ops))); !slices.Equal(got, []probe.Verdict{probe.Allowed}) {
				t.Fatalf("got %q, want all allowed", got)
			}
			work(t, nc, receivers)
		}
	}
	if d := cmp.Diff(before, state(js)); d != "" {
		t.Errorf("asking changed the stream: %s", d)
	}
	must.Get(must.Get(nc.SubscribeSync("push.idle")).NextMsg(time.Minute)) // control: a real subscription takes the waiting messages
}

// work sends messages to both receivers, which must get exactly these.
func work(t *testing.T, nc *nats.Conn, receivers []*nats.Subscription) {
	for n := range 10 {
		sent := strconv.Itoa(n)
		must.OK(nc.Publish([]string{"jobs", "busy"}[n%2], []byte(sent)))
		if m, err := receivers[n%2].NextMsg(time.Minute); err != nil || string(m.Data) != sent {
			t.Fatalf("got %v, %v, want message %s", m, err, sent)
		}
	}
}
