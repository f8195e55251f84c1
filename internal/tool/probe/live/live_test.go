package live

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
)

func dial(t *testing.T, s *natstest.Server, may jwt.Permissions) *Conn {
	c := must.Get(Dialer{Options: []nats.Option{s.User(t, may).Option()}, Wait: time.Minute, Rand: rand.Reader}.Dial(t.Context(), s.URL()))
	t.Cleanup(c.Close)
	return c
}

func allow(entries ...string) jwt.Permission { return jwt.Permission{Allow: entries} }

// dangerous returns operations that would change the streams of TestChangesNothing if the server executed them.
func dangerous() []probe.Op {
	return probe.Around(probe.Model(jwt.Permissions{Sub: allow("jobs workers", "push.idle", "push.busy group"),
		Pub: allow("data.>", "jobs", "$JS.API.CONSUMER.INFO.S.pull", "$JS.API.CONSUMER.INFO.S.idle", "$JS.API.CONSUMER.INFO.S.busy")}))
}

// TestSameVerdicts checks that live probing gives the same verdicts as executing the operations. The users have no extra grant for the
// probe.
func TestSameVerdicts(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	own := must.Get(sandbox.Start(sandbox.Options{Accounts: []string{"a"}, Wait: time.Minute, Rand: rand.Reader}))
	defer own.Close()
	for name, may := range map[string]jwt.Permissions{
		"everything": {},
		"literals":   {Pub: allow("jobs"), Sub: allow("push.idle")},
		"queues":     {Pub: allow("$JS.>"), Sub: allow("jobs workers", "push.* group")},
		"denies":     {Pub: jwt.Permission{Deny: []string{"data.*"}}, Sub: jwt.Permission{Deny: []string{"push.>"}}},
		"no anchor":  {Pub: allow("jobs"), Sub: allow("jobs workers")},
	} {
		ops, doing := dangerous(), must.Get(own.Connect("a", may))
		want := must.Get(sandbox.Try(doing, ops))
		doing.Close()
		for i, op := range ops {
			if name == "no anchor" && op.Dir == subject.Sub {
				want[i] = probe.NotAsked
			}
		}
		if d := cmp.Diff(want, must.Get(dial(t, s, may).Ask(ops))); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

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
	must.Get(must.Get(js.PullSubscribe("data.x", "pull", nats.AckWait(time.Hour))).Fetch(1, nats.MaxWait(time.Minute)))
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
	var servers []*natstest.Server
	if testing.Short() {
		servers = append(servers, natstest.Start(t))
	} else {
		servers = natstest.StartCluster(t, 3)
	}
	nc := servers[0].Connect(t, servers[0].User(t, jwt.Permissions{}))
	js := must.Get(nc.JetStream(nats.MaxWait(time.Minute)))
	receivers := []*nats.Subscription{must.Get(nc.QueueSubscribeSync("jobs", "workers")), must.Get(nc.QueueSubscribeSync("push.busy", "group"))}
	createStreams(t, js, len(servers))
	before := state(js)
	for _, s := range servers {
		c := dial(t, s, jwt.Permissions{})
		for ops := range slices.Chunk(dangerous(), 20) { // a subscription that the probe made would still exist after Ask
			if got := slices.Compact(must.Get(c.Ask(ops))); !slices.Equal(got, []probe.Verdict{probe.Allowed}) {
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

func TestReloadEndsTheAsking(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "nats.conf")
	write := func(sub string) {
		must.OK(os.WriteFile(file, fmt.Appendf(nil, "listen: \"127.0.0.1:-1\"\n"+
			"authorization {users: [{user: u, password: p, permissions: {subscribe: %q}}]}", sub), 0o600))
	}
	write("a.*")
	s := natstest.StartConfigured(t, file)
	c := must.Get(Dialer{Wait: time.Minute, Rand: rand.Reader}.Dial(t.Context(), "u:p@"+s.Addr().String()))
	defer c.Close()
	ops := []probe.Op{probe.Sub("a.*", "")}
	must.Get(c.Ask(ops))
	write("b")
	must.OK(s.Reload())
	if _, err := c.Ask(ops); err == nil || !strings.Contains(err.Error(), "a reload") {
		t.Errorf("got %v, want an error about the reload", err)
	}
}
