//go:build integration

package unused_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
)

// In a supercluster, consumers deliver to the watcher only with AcceptLoss.
func TestConsumersThatDeliverToTheWatcher(t *testing.T) {
	t.Parallel()
	clusters := natstest.StartSupercluster(t, []natstest.Cluster{{Name: "east", Size: 2}, {Name: "west", Size: 2}})
	east, west := clusters[0][0], clusters[1][0]
	user, admin := east.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"push", "replies.>"}}}), east.User(t, jwt.Permissions{})
	noCensus := east.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"$SYS.REQ.USER.INFO"}}})
	for _, login := range []nats.Option{admin.Option(), noCensus.Option()} {
		w := start(t, user.File(t), unused.Options{Servers: 4}, west.URL(), login)
		subscriptions := w.nc.NumSubscriptions() // two of the subscriptions are for answers
		if r := w.stop(); subscriptions > 2 || r.Complete || !strings.Contains(r.Grants[0].Why, "gateways") {
			t.Errorf("%d subscriptions; first grant: %+v; partial: %q", subscriptions, r.Grants[0], r.Partial)
		}
	}
	w := start(t, user.File(t), unused.Options{Servers: 4, AcceptLoss: true}, west.URL(), admin.Option())
	nc := east.Connect(t, admin)
	js := must.Get(natstest.LegacyJetStream(nc))
	must.Get(js.AddStream(&nats.StreamConfig{Name: "S", Storage: nats.MemoryStorage}))
	must.Get(js.Publish("S", nil))
	for name, to := range map[string]string{"push": "push", "pull": ""} {
		must.Get(js.AddConsumer("S", &nats.ConsumerConfig{Durable: name, DeliverSubject: to, AckPolicy: nats.AckExplicitPolicy}))
		natstest.Await(t, func() string {
			must.OK(nc.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.S.pull", "replies.gone", nil))
			return strings.Repeat("a delivery of "+name, 1-must.Get(js.ConsumerInfo("S", name)).NumAckPending)
		})
	}
	w.stop()
}

func TestCluster(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	user, watcher := s.User(t, publisher), s.User(t, jwt.Permissions{}).Option()
	nc := servers[1].Connect(t, user)
	must.Get(nc.SubscribeSync("news"))
	must.OK(nc.Flush())
	begin := func(timeout time.Duration) watch {
		return start(t, user.File(t), unused.Options{Servers: 3, Timeout: timeout}, s.URL(), watcher)
	}
	const news = "subscribe news: this-user"
	want(t, begin(patience).stop(), true, "publish idle: nobody", news)
	w := begin(5 * time.Second)
	servers[2].Shutdown()
	want(t, w.stop(), false, "publish idle: not-known not seen, but server "+servers[2].Name()+" did not answer", news)
	want(t, begin(5*time.Second).stop(), false, "publish idle: not-known not seen, but 2 of at least 3 servers answered", news)
}
