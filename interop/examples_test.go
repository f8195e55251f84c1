package interop

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"
)

func testShop(t *testing.T, e *example) {
	ctx := t.Context()
	orders, billing, alice := e.connect(t, "orders"), e.connect(t, "billing"), e.connect(t, "web", "user=alice")
	orders.serve(t, "orders.create", func(m *nats.Msg) error {
		_, err := orders.js.Publish(ctx, "orders.events.created", m.Data)
		return err
	})
	invoices, sessions := alice.listen(t, "billing.events.alice.>"), must(alice.js.KeyValue(ctx, "sessions"))(t)
	must(sessions.PutString(ctx, "alice.cart", "teapot"))(t)
	equal(t, "answer", alice.ask(t, "orders.create", "teapot"), "ok")
	config := jetstream.ConsumerConfig{Durable: "billing", FilterSubject: "orders.events.created"}
	order := must(must(billing.js.CreateOrUpdateConsumer(ctx, "ORDERS", config))(t).Next())(t)
	must(billing.js.Publish(ctx, "billing.events.alice.invoiced", order.Data()))(t)
	check(t, order.DoubleAck(ctx))
	equal(t, "invoice", receive(t, invoices), "billing.events.alice.invoiced teapot")

	e.nats(t, "./web.json", "request orders.create cup --raw", 0, "ok")
	e.nats(t, "./web.json", "kv get sessions alice.cart --raw", 0, "teapot")
	e.nats(t, "./web.json", "pub orders.events.created cup", 1, "Permissions Violation")

	bob := e.connect(t, "web", "user=bob")
	bobs := must(bob.js.KeyValue(ctx, "sessions"))(t)
	bob.refused(t, "alice.cart", func(ctx context.Context) { _, _ = bobs.Get(ctx, "alice.cart") })
	bob.cannotSubscribe(t, "billing.events.alice.>", alice.Opts.InboxPrefix+".>", "orders.create")
	orders.cannotPublish(t, "billing.events.alice.invoiced")
	billing.cannotPublish(t, "orders.events.created", "orders.create")
	config.FilterSubject = "orders.events.>"
	billing.refused(t, "CONSUMER.CREATE", func(ctx context.Context) { _, _ = billing.js.UpdateConsumer(ctx, "ORDERS", config) })
}

func testTenants(t *testing.T, e *example) {
	catalog, acme, globex := e.connect(t, "catalog"), e.connect(t, "acme-app"), e.connect(t, "globex-app")
	catalog.serve(t, "catalog.lookup", func(*nats.Msg) error { return nil })
	atAcme, atGlobex := acme.listen(t, "app.>"), globex.listen(t, "app.>")
	check(t, acme.Publish("app.news", []byte("acme")))
	equal(t, "first message at acme", receive(t, atAcme), "app.news acme")
	check(t, acme.Flush())
	check(t, globex.Publish("app.news", []byte("globex")))
	equal(t, "first message at globex", receive(t, atGlobex), "app.news globex")
	for _, tenant := range []*client{acme, globex} {
		equal(t, "answer", tenant.ask(t, "catalog.lookup", "teapot"), "ok")
		notices := tenant.listen(t, "notices.>")
		check(t, catalog.Publish("notices.prices", []byte("lower")))
		equal(t, "notice", receive(t, notices), "notices.prices lower")
		tenant.cannotPublish(t, "notices.prices")
		tenant.cannotSubscribe(t, "catalog.lookup")
	}
	catalog.cannotSubscribe(t, "app.>")
}

func testWorkQueue(t *testing.T, e *example) {
	ctx, producer, jobs := t.Context(), e.connect(t, "producer"), []string{"a.png", "b.png", "c.png"}
	for _, job := range jobs {
		must(producer.js.Publish(ctx, "jobs.resize", []byte(job)))(t)
	}
	var worker *client
	var taken []jetstream.Msg
	for range jobs { // each worker holds a job before any is acknowledged
		worker = e.connect(t, "worker")
		taken = append(taken, must(must(worker.js.Consumer(ctx, "JOBS", "workers"))(t).Next())(t))
	}
	for i, m := range taken {
		equal(t, "job", string(m.Data()), jobs[i])
		check(t, m.DoubleAck(ctx))
	}
	equal(t, "acknowledged jobs", must(worker.js.Consumer(ctx, "JOBS", "workers"))(t).CachedInfo().AckFloor.Stream, 3)

	worker.cannotPublish(t, "jobs.resize")
	worker.refused(t, "CONSUMER.DELETE", func(ctx context.Context) { _ = worker.js.DeleteConsumer(ctx, "JOBS", "workers") })
	worker.refused(t, "CONSUMER.CREATE", func(ctx context.Context) {
		_, _ = worker.js.UpdateConsumer(ctx, "JOBS", jetstream.ConsumerConfig{Durable: "workers", MaxDeliver: 1})
	})
	producer.cannotSubscribe(t, "jobs.>")
	producer.cannotPublish(t, "$JS.API.CONSUMER.MSG.NEXT.JOBS.workers")
}

func testMicroServices(t *testing.T, e *example) {
	prices, stock := e.connect(t, "prices"), e.connect(t, "stock")
	start := func(c *client, name, subject string, handle micro.HandlerFunc) {
		endpoint := &micro.EndpointConfig{Subject: subject, Handler: handle}
		must(micro.AddService(c.Conn, micro.Config{Name: name, Version: "1.0.0", Endpoint: endpoint}))(t)
		check(t, c.Flush())
	}
	start(prices, "prices", "prices.get", func(r micro.Request) { _ = r.Respond([]byte("12")) })
	start(stock, "stock", "stock.value", func(r micro.Request) {
		if price, err := stock.Request("prices.get", r.Data(), patience); err == nil {
			_ = r.Respond(append([]byte("3 x "), price.Data...))
		}
	})
	storefront, operator := e.connect(t, "storefront"), e.connect(t, "operator")
	equal(t, "answer", storefront.ask(t, "stock.value", "teapot"), "3 x 12")

	inbox := operator.NewInbox()
	found := operator.listen(t, inbox)
	check(t, operator.PublishRequest("$SRV.PING", inbox, nil))
	if first, second := receive(t, found), receive(t, found); first == second {
		t.Errorf("discovery: got %s twice, want two services", first)
	}
	e.nats(t, "./operator.json", "service info prices", 0, "prices.get")

	operator.cannotPublish(t, "prices.get")
	storefront.cannotPublish(t, "prices.get", "$SRV.PING")
	stock.cannotSubscribe(t, "prices.get", "$SRV.INFO.prices")
	prices.cannotPublish(t, "stock.value", storefront.NewInbox())
}

func testDeviceSettings(t *testing.T, e *example) {
	ctx, router := t.Context(), e.connect(t, "device", "device=router1")
	own, all := must(router.js.KeyValue(ctx, "settings"))(t), must(e.connect(t, "manager").js.KeyValue(ctx, "settings"))(t)
	watch := must(own.Watch(ctx, "router1.>", jetstream.UpdatesOnly()))(t)
	must(all.PutString(ctx, "router2.wifi", "off"))(t)
	must(all.PutString(ctx, "router1.wifi", "on"))(t)
	equal(t, "first update", receive(t, watch.Updates()).Key(), "router1.wifi")
	check(t, watch.Stop())
	equal(t, "own setting", string(must(own.Get(ctx, "router1.wifi"))(t).Value()), "on")
	must(own.PutString(ctx, "router1.channel", "6"))(t)
	equal(t, "what the manager reads", string(must(all.Get(ctx, "router1.channel"))(t).Value()), "6")
	check(t, own.Delete(ctx, "router1.channel"))

	router.refused(t, "router2.wifi", func(ctx context.Context) { _, _ = own.Get(ctx, "router2.wifi") })
	router.refused(t, "router2.wifi", func(ctx context.Context) { _, _ = own.PutString(ctx, "router2.wifi", "on") })
	router.refused(t, "DIRECT.GET", func(ctx context.Context) { _, _ = own.GetRevision(ctx, "router2.wifi", 1) })
	router.refused(t, "CONSUMER.CREATE", func(ctx context.Context) { _, _ = own.WatchAll(ctx) })
	if own.Purge(ctx, "router1.wifi") == nil {
		t.Error("purge succeeded, want rollups off: they would let one device empty the bucket")
	}
	equal(t, "the neighbour's setting", string(must(all.Get(ctx, "router2.wifi"))(t).Value()), "off")
}
