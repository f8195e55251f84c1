//go:build integration

package root_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func init() { rig.Programs["sample"] = runSample }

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
	nc := rig.OrPanic(natstest.Dial(os.Getenv("NATS_URL"), options...))
	map[string]func(sample){"publisher": sample.publisher, "worker": sample.worker, "kv": sample.kv, "object": sample.object,
		"micro": sample.micro, "ordered": sample.ordered, "request": sample.request, "mix": sample.mix,
	}[name](sample{nc, rig.OrPanic(natstest.JetStream(nc)), ctx})
	rig.OrPanic(0, nc.FlushWithContext(ctx))
}

// ready tells the test that the program now answers stock.count.
func (s sample) ready() {
	rig.OrPanic(0, s.FlushWithContext(s.ctx))
	fmt.Println("ready")
}

func (s sample) publisher() {
	for range 3 {
		id := make([]byte, 16)
		rig.OrPanic(rand.Read(id))
		rig.OrPanic(0, s.Publish(fmt.Sprintf("billing.%x-%x-%x-%x-%x.invoiced", id[:4], id[4:6], id[6:8], id[8:10], id[10:]), nil))
	}
	rig.OrPanic(0, s.Publish("metrics.billing", nil))
}

func (s sample) worker() {
	c := rig.OrPanic(s.js.CreateOrUpdateConsumer(s.ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "packer", FilterSubject: "orders.created"}))
	rig.OrPanic(0, rig.OrPanic(c.Next()).DoubleAck(s.ctx))
	rig.OrPanic(s.js.Publish(s.ctx, "orders.packed", nil))
}

func (s sample) kv() {
	kv := rig.OrPanic(s.js.KeyValue(s.ctx, "sessions"))
	watch := rig.OrPanic(kv.Watch(s.ctx, "alice.>", jetstream.UpdatesOnly()))
	rig.OrPanic(kv.PutString(s.ctx, "alice.theme", "dark"))
	<-watch.Updates()
	rig.OrPanic(kv.Get(s.ctx, "alice.theme"))
	rig.OrPanic(0, kv.Delete(s.ctx, "alice.cart"))
	rig.OrPanic(0, watch.Stop())
}

func (s sample) object() {
	store := rig.OrPanic(s.js.ObjectStore(s.ctx, "files"))
	rig.OrPanic(store.PutBytes(s.ctx, "report.pdf", make([]byte, 300_000)))
	rig.OrPanic(store.GetBytes(s.ctx, "report.pdf"))
	rig.OrPanic(0, store.Delete(s.ctx, "report.pdf"))
}

func (s sample) micro() {
	answered := make(chan error)
	rig.OrPanic(micro.AddService(s.Conn, micro.Config{Name: "stock", Version: "1.0.0", Endpoint: &micro.EndpointConfig{
		Subject: "stock.count", Handler: micro.HandlerFunc(func(r micro.Request) { answered <- r.Respond([]byte("7")) })}}))
	s.ready()
	rig.OrPanic(0, <-answered)
}

func (s sample) ordered() {
	c := rig.OrPanic(s.js.OrderedConsumer(s.ctx, "ORDERS", jetstream.OrderedConsumerConfig{FilterSubjects: []string{"orders.created"}}))
	rig.OrPanic(c.Next())
	rig.OrPanic(c.Next())
}

func (s sample) request() {
	sub := rig.OrPanic(s.QueueSubscribeSync("stock.*", "counters"))
	s.ready()
	m := rig.OrPanic(sub.NextMsgWithContext(s.ctx))
	rig.OrPanic(0, m.Respond(rig.OrPanic(s.RequestWithContext(s.ctx, "prices.get", nil)).Data))
}

func (s sample) mix() {
	rig.OrPanic(s.SubscribeSync("config.>"))
	old := rig.OrPanic(natstest.LegacyJetStream(s.Conn))
	sub := rig.OrPanic(old.PullSubscribe("orders.created", "mixer"))
	rig.OrPanic(0, rig.OrPanic(sub.Fetch(1))[0].AckSync())
	rig.OrPanic(0, sub.Unsubscribe())
	rig.OrPanic(rig.OrPanic(s.js.KeyValue(s.ctx, "sessions")).PutString(s.ctx, fmt.Sprint("job.", os.Getpid()), "done"))
	rig.OrPanic(0, old.PurgeStream("ORDERS"))
}
