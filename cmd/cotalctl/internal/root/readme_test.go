package root_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// readmeURL is where the README's broker listens.
const readmeURL = "nats://127.0.0.1:4222"

// readme returns the README's policy, which is its first YAML block, and the cotalctl commands above and below that block.
func readme(t *testing.T) (policy []byte, above, below []shownLine) {
	page, err := readPage("README.md")
	natstest.OK(t, err)
	block := page.blocks[slices.IndexFunc(page.blocks, func(b fencedBlock) bool { return b.language == "yaml" })]
	commands := slices.DeleteFunc(page.lines, func(l shownLine) bool { return !l.isCotalctl() })
	split := slices.IndexFunc(commands, func(l shownLine) bool { return l.number > block.number })
	return []byte(block.text), commands[:split], commands[split:]
}

// runShown runs commands in the working directory, and compares their output with the page. It returns the URL of the broker that they
// start, which listens on a free port instead of the default one.
func runShown(t *testing.T, commands []shownLine) (url string) {
	for _, line := range commands {
		var stdout string
		if serve, ok := strings.CutSuffix(line.text, "&"); ok {
			url = rig.RunBroker(t, ".", serve+"--listen 127.0.0.1:-1")
			stdout = readmeURL
		} else {
			stdout, _ = rig.Command(t, line.exit, strings.Fields(strings.ReplaceAll(line.text, readmeURL, url))[1:]...)
		}
		if !outputPattern(line.output).MatchString(stdout) {
			t.Errorf("%s: got\n%s\nthe README shows\n%s", line.text, stdout, line.output)
		}
	}
	return url
}

// TestReadmeMainJob runs the README's commands above the policy in an empty folder, and connects with the credential that they mint.
func TestReadmeMainJob(t *testing.T) {
	_, commands, _ := readme(t)
	page, err := readPage("README.md")
	natstest.OK(t, err)
	t.Chdir(t.TempDir())
	lastAudit := len(commands) - 1
	url := runShown(t, commands[:lastAudit])
	rig.Command(t, 0, "audit", "--contract", "contract")
	makeTheMistake(t, page)
	runShown(t, commands[lastAudit:])
	if url == "" {
		t.Fatal("the README starts no broker")
	}
	nc, err := nats.Connect(url, nats.UserCredentials("observer.creds"))
	natstest.OK(t, err)
	nc.Close()
}

// makeTheMistake checks that the exported matrix has the README's row, and edits it as the README's diff does.
func makeTheMistake(t *testing.T, page *manualPage) {
	t.Helper()
	const file = "contract/rows-subjects-callers-agents.yaml"
	block := func(language string) string {
		return page.blocks[slices.IndexFunc(page.blocks, func(b fencedBlock) bool { return b.language == language })].text
	}
	rows := rig.ReadText(t, file)
	if !strings.Contains(rows, block("yml")) || !strings.Contains(page.prose, file) {
		t.Fatalf("the README does not name %s, or that file lacks its row", file)
	}
	removed, added, _ := strings.Cut(strings.TrimPrefix(block("diff"), "-"), "\n+")
	natstest.OK(t, os.WriteFile(file, []byte(strings.Replace(rows, removed+"\n", added, 1)), 0o600))
}

// TestReadme runs the README's policy and its commands unchanged in an empty folder, and then three clients.
func TestReadme(t *testing.T) {
	policy, _, commands := readme(t)
	t.Chdir(t.TempDir())
	natstest.OK(t, os.WriteFile("policy.yaml", policy, 0o600))
	url := runShown(t, commands)
	web, orders, billing := shopClient(t, url, "web"), shopClient(t, url, "orders"), shopClient(t, url, "billing")
	shopWorks(t, web, orders, billing)
	shopRefuses(t, web, "orders.events.created", "$KV.sessions.bob.cart", "billing.events.alice.invoiced",
		"$JS.API.DIRECT.GET.KV_sessions.$KV.sessions.bob.cart")
	shopRefuses(t, orders, "orders.events.cancelled", "$KV.sessions.alice.cart", "_INBOX_billing.x")
	shopRefuses(t, billing, "orders.create", "orders.events.created", "$JS.API.CONSUMER.CREATE.ORDERS.billing.orders.events.>")
	if lines := bytes.Count(policy, []byte("\n")); lines > 25 || len(commands) > 6 {
		t.Errorf("got %d lines and %d commands, want at most 25 and 6", lines, len(commands))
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
	ctx := rig.Bounded(t)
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
