package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/test/natstest"
)

// readmeConf is the configuration whose audit the README shows.
const readmeConf = `authorization { users: [
  {user: old-laptop, password: "$2a$11$x"}
  {user: orders, password: "$2a$11$x", permissions: {publish: "orders.>", subscribe: "_INBOX_orders.>"}}
] }`

// TestReadme runs the README's policy and commands unchanged in an empty folder, and then three clients.
func TestReadme(t *testing.T) {
	page, err := readPage("README.md")
	natstest.OK(t, err)
	policy := []byte(page.blocks[1].text)
	t.Chdir(t.TempDir())
	natstest.OK(t, errors.Join(os.WriteFile("policy.yaml", policy, 0o600), os.WriteFile("nats.conf", []byte(readmeConf), 0o600)))
	began, commands, url := time.Now(), slices.DeleteFunc(page.lines, func(l shownLine) bool { return !l.isCotalctl() }), ""
	for _, line := range commands {
		if serve, ok := strings.CutSuffix(line.text, "&"); ok {
			url = runBroker(t, ".", serve+"--listen 127.0.0.1:-1")
		} else if stdout, _ := command(t, line.exit, strings.Fields(line.text)[1:]...); !outputPattern(line.output).MatchString(stdout) {
			t.Errorf("%s: got\n%s\nthe README shows\n%s", line.text, stdout, line.output)
		}
	}
	web, orders, billing := shopClient(t, url, "web"), shopClient(t, url, "orders"), shopClient(t, url, "billing")
	shopWorks(t, web, orders, billing)
	shopRefuses(t, web, "orders.events.created", "$KV.sessions.bob.cart", "billing.events.alice.invoiced",
		"$JS.API.DIRECT.GET.KV_sessions.$KV.sessions.bob.cart")
	shopRefuses(t, orders, "orders.events.cancelled", "$KV.sessions.alice.cart", "_INBOX_billing.x")
	shopRefuses(t, billing, "orders.create", "orders.events.created", "$JS.API.CONSUMER.CREATE.ORDERS.billing.orders.events.>")
	lines, took := bytes.Count(policy, []byte("\n")), time.Since(began)
	if t.Logf("%d lines, %d commands, %s", lines, len(commands), took); lines > 25 || len(commands) > 6 || took > 10*time.Second {
		t.Error("want at most 25 lines, 6 commands and 10 s")
	}
}

// shopClient connects with the context that mint wrote.
func shopClient(t *testing.T, url, profile string) jetstream.JetStream {
	t.Helper()
	var settings map[string]string
	data, err := os.ReadFile(profile + ".json")
	natstest.OK(t, errors.Join(err, json.Unmarshal(data, &settings)))
	nc, err := nats.Connect(url, nats.UserCredentials(settings["creds"]), nats.CustomInboxPrefix(settings["inbox_prefix"]),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	natstest.OK(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	natstest.OK(t, err)
	return js
}

// shopWorks takes a cart through an order to its invoice.
func shopWorks(t *testing.T, web, orders, billing jetstream.JetStream) {
	ctx := bounded(t)
	_, err := orders.Conn().Subscribe("orders.create", func(m *nats.Msg) {
		if _, err := orders.Publish(ctx, "orders.events.created", m.Data); err != nil || m.Respond(nil) != nil {
			t.Errorf("orders cannot do its work: %v", err)
		}
	})
	natstest.OK(t, errors.Join(err, orders.Conn().Flush()))
	invoices, err := web.Conn().SubscribeSync("billing.events.alice.>")
	natstest.OK(t, err)
	sessions, err := web.KeyValue(ctx, "sessions")
	natstest.OK(t, err)
	_, err = sessions.PutString(ctx, "alice.cart", "3 pears")
	natstest.OK(t, err)
	cart, err := sessions.Get(ctx, "alice.cart")
	natstest.OK(t, err)
	_, err = web.Conn().RequestWithContext(ctx, "orders.create", cart.Value())
	natstest.OK(t, err)

	consumer, err := billing.CreateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "billing", FilterSubject: "orders.events.created"})
	natstest.OK(t, err)
	order, err := consumer.Next()
	natstest.OK(t, err)
	_, err = billing.Publish(ctx, "billing.events.alice.invoiced", order.Data())
	natstest.OK(t, errors.Join(err, order.DoubleAck(ctx)))
	if invoice, err := invoices.NextMsgWithContext(ctx); err != nil || string(invoice.Data) != "3 pears" {
		t.Errorf("invoice: got %v, %v, want one for 3 pears", invoice, err)
	}
}

// shopRefuses checks that a client cannot publish these subjects, nor use any that the policy grants to no profile.
func shopRefuses(t *testing.T, client jetstream.JetStream, subjects ...string) {
	t.Helper()
	nc := client.Conn()
	refused := func(what, subject string, err error) {
		natstest.OK(t, errors.Join(err, nc.Flush()))
		if got := fmt.Sprint(nc.LastError()); !strings.Contains(got, fmt.Sprintf("Violation for %s to %q", what, subject)) {
			t.Errorf("%s: %s to %s: got %s, want it refused", nc.Opts.InboxPrefix, what, subject, got)
		}
	}
	for _, subject := range append(subjects, "other", "$JS.API.STREAM.DELETE.ORDERS", "$JS.API.STREAM.MSG.GET.INVOICES", "$SYS.REQ.SERVER.PING") {
		refused("Publish", subject, nc.Publish(subject, nil))
	}
	for _, subject := range []string{">", "_INBOX.>", "_INBOX_web.bob.>", "billing.events.bob.>", "orders.events.>", "$KV.sessions.>"} {
		_, err := nc.SubscribeSync(subject)
		refused("Subscription", subject, err)
	}
}
