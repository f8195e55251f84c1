package unused_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
)

func TestOnlyTheFirstRequestMissesNoResponders(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `publish: [unserved, jobs]`, "")
	defer e.watch().stop()
	nc := e.login("app")
	answers, worker := must.Get(nc.SubscribeSync("answers")), must.Get(nc.QueueSubscribeSync("jobs", "workers"))
	for range 3 {
		must.OK(nc.PublishRequest("unserved", "answers", nil))
		publish(nc, "jobs")
	}
	if got := queued(answers); got != 2 {
		t.Errorf("%d of 3 requests heard of no responders, want 2", got)
	}
	if got := queued(worker); got != 3 {
		t.Errorf("the worker got %d of 3 messages", got)
	}
}

func TestConsumersDoNotDeliverToTheWatcher(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `publish: [deliver.here, "deliver.*", "_INBOX.>", ">"]`, "")
	defer e.watch().stop()
	if must.Get(e.LookupAccount("APP")).SubscriptionInterest("_INBOX.gone") {
		t.Error("the watcher keeps the pull requests of a client that has gone")
	}
	nc := e.login("admin")
	js := must.Get(nc.JetStream(nats.MaxWait(patience)))
	must.Get(js.AddStream(&nats.StreamConfig{Name: "S", Storage: nats.MemoryStorage}))
	must.Get(js.Publish("S", nil))
	config := &nats.ConsumerConfig{Durable: "C", DeliverSubject: "deliver.here", AckPolicy: nats.AckNonePolicy}
	if must.Get(js.AddConsumer("S", config)).PushBound {
		t.Error("the consumer takes the watcher for its client")
	}
	config.DeliverSubject = "elsewhere" // the documented exception
	if _, err := js.UpdateConsumer("S", config); !errors.As(err, new(*nats.APIError)) {
		t.Errorf("changing a watched deliver subject: got %v, want a refusal", err)
	}
	must.Get(must.Get(nc.SubscribeSync("deliver.here")).NextMsg(patience)) // a plain subscription does take the message
}

func TestCustomInboxIsNotWatched(t *testing.T) {
	t.Parallel()
	for app, watched := range map[string]bool{
		`publish: "replies.>", subscribe: "replies.app.>"`:                              true,
		`publish: ["replies.>", "$JS.API.>"], subscribe: ["replies.app.>", "_INBOX.>"]`: true,
		`publish: ["replies.>", "$JS.API.>"], subscribe: "replies.app.>"`:               false,
		`publish: "replies.>", subscribe: "replies.app._INBOX.>"`:                       false,
	} {
		e := newEstate(t, app, "")
		w := e.watch()
		got := must.Get(e.LookupAccount("APP")).SubscriptionInterest("replies.app.gone")
		if w.stop(); got != watched {
			t.Errorf("%s: watched is %v, want %v", app, got, watched)
		}
	}
}

// In a supercluster, consumers deliver to the watcher only with AcceptLoss.
func TestConsumersThatDeliverToTheWatcher(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a supercluster")
	}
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
	js := must.Get(nc.JetStream(nats.MaxWait(patience)))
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

var publisher = jwt.Permissions{Pub: jwt.Permission{Allow: []string{"idle"}}, Sub: jwt.Permission{Allow: []string{"news"}}}

func TestCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a server that does not answer")
	}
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

func TestLeafNode(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, natstest.LeafListener)
	s.StartLeaf(t, s.Account)
	r := start(t, s.User(t, publisher).File(t), unused.Options{}, s.URL(), s.User(t, jwt.Permissions{}).Option()).stop()
	if r.Count(unused.Nobody) > 0 || !slices.ContainsFunc(r.Partial, func(why string) bool { return strings.Contains(why, "leaf node") }) {
		t.Errorf("%d grants are unused; partial: %q", r.Count(unused.Nobody), r.Partial)
	}
}

func queued(sub *nats.Subscription) int {
	n, _, err := sub.Pending()
	must.OK(err)
	return n
}
