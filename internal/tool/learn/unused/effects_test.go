package unused_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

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
	js := must.Get(natstest.LegacyJetStream(nc))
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

var publisher = jwt.Permissions{Pub: jwt.Permission{Allow: []string{"idle"}}, Sub: jwt.Permission{Allow: []string{"news"}}}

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
