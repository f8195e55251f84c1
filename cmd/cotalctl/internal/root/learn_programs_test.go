//go:build integration

package root

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func init() { programs["sample"] = runSample }

// sample is a connection of a program that learn watches in the tests. The programs panic at an error.
type sample struct {
	*nats.Conn
	js  jetstream.JetStream
	ctx context.Context
}

// runSample is the command "sample NAME CREDS".
func runSample() {
	name, options := os.Args[1], []nats.Option{nats.UserCredentials(os.Args[2])}
	if name == "kv" {
		options = append(options, nats.CustomInboxPrefix("_INBOX_app.alice"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	nc := orPanic(natstest.Dial(os.Getenv("NATS_URL"), options...))
	map[string]func(sample){"publisher": sample.publisher, "worker": sample.worker, "kv": sample.kv, "object": sample.object,
		"micro": sample.micro, "ordered": sample.ordered, "request": sample.request, "mix": sample.mix,
	}[name](sample{nc, orPanic(natstest.JetStream(nc)), ctx})
	orPanic(0, nc.FlushWithContext(ctx))
}

// ready tells the test that the program now answers stock.count.
func (s sample) ready() {
	orPanic(0, s.FlushWithContext(s.ctx))
	fmt.Println("ready")
}

func (s sample) publisher() {
	for range 3 {
		id := make([]byte, 16)
		orPanic(rand.Read(id))
		orPanic(0, s.Publish(fmt.Sprintf("billing.%x-%x-%x-%x-%x.invoiced", id[:4], id[4:6], id[6:8], id[8:10], id[10:]), nil))
	}
	orPanic(0, s.Publish("metrics.billing", nil))
}

func (s sample) worker() {
	c := orPanic(s.js.CreateOrUpdateConsumer(s.ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "packer", FilterSubject: "orders.created"}))
	orPanic(0, orPanic(c.Next()).DoubleAck(s.ctx))
	orPanic(s.js.Publish(s.ctx, "orders.packed", nil))
}

func (s sample) kv() {
	kv := orPanic(s.js.KeyValue(s.ctx, "sessions"))
	watch := orPanic(kv.Watch(s.ctx, "alice.>", jetstream.UpdatesOnly()))
	orPanic(kv.PutString(s.ctx, "alice.theme", "dark"))
	<-watch.Updates()
	orPanic(kv.Get(s.ctx, "alice.theme"))
	orPanic(0, kv.Delete(s.ctx, "alice.cart"))
	orPanic(0, watch.Stop())
}

func (s sample) object() {
	store := orPanic(s.js.ObjectStore(s.ctx, "files"))
	orPanic(store.PutBytes(s.ctx, "report.pdf", make([]byte, 300_000)))
	orPanic(store.GetBytes(s.ctx, "report.pdf"))
	orPanic(0, store.Delete(s.ctx, "report.pdf"))
}

func (s sample) micro() {
	answered := make(chan error)
	orPanic(micro.AddService(s.Conn, micro.Config{Name: "stock", Version: "1.0.0", Endpoint: &micro.EndpointConfig{
		Subject: "stock.count", Handler: micro.HandlerFunc(func(r micro.Request) { answered <- r.Respond([]byte("7")) })}}))
	s.ready()
	orPanic(0, <-answered)
}

func (s sample) ordered() {
	c := orPanic(s.js.OrderedConsumer(s.ctx, "ORDERS", jetstream.OrderedConsumerConfig{FilterSubjects: []string{"orders.created"}}))
	orPanic(c.Next())
	orPanic(c.Next())
}

func (s sample) request() {
	sub := orPanic(s.QueueSubscribeSync("stock.*", "counters"))
	s.ready()
	m := orPanic(sub.NextMsgWithContext(s.ctx))
	orPanic(0, m.Respond(orPanic(s.RequestWithContext(s.ctx, "prices.get", nil)).Data))
}

func (s sample) mix() {
	orPanic(s.SubscribeSync("config.>"))
	old := orPanic(natstest.LegacyJetStream(s.Conn))
	sub := orPanic(old.PullSubscribe("orders.created", "mixer"))
	orPanic(0, orPanic(sub.Fetch(1))[0].AckSync())
	orPanic(0, sub.Unsubscribe())
	orPanic(orPanic(s.js.KeyValue(s.ctx, "sessions")).PutString(s.ctx, fmt.Sprint("job.", os.Getpid()), "done"))
	orPanic(0, old.PurgeStream("ORDERS"))
}
