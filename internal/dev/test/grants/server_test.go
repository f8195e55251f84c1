//go:build integration

package grants

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	password = "password"
	hub      = "hub"   // the domain of a server that has one
	spare    = "SPARE" // a stream that does not exist yet
)

// store is a stream. All its messages have one subject, and were first stored in origin.
type store struct{ name, origin, key string }

var stores = []store{
	{"ORDERS", "ORDERS", "orders.eu.new"},
	{"MIRROR", "ORDERS", "orders.eu.new"},
	{"SOURCED", "ORDERS", "orders.eu.new"},
	{"KV_rates", "KV_rates", "$KV.rates.eur"},
}

// secrets has the body of the messages of each origin. Nothing in them repeats, so they stay legible in a compressed snapshot.
var secrets = map[string]string{"ORDERS": "zqxjkvbw", "KV_rates": "wyfgpmuh"}

// Each store has the first two consumers.
var consumers = []string{"pull", "push", "fresh"}

type user struct {
	name     string
	system   bool // it is in the system account
	pub, sub server.SubjectPermission
}

func (u user) String() string {
	text := fmt.Sprintf("publish %v deny %v, subscribe %v deny %v", u.pub.Allow, u.pub.Deny, u.sub.Allow, u.sub.Deny)
	return strings.ReplaceAll(text, " deny []", "")
}

func inEachDomain(t *testing.T, test func(t *testing.T, domain string)) {
	t.Run("no domain", func(t *testing.T) { test(t, "") })
	t.Run("domain", func(t *testing.T) { test(t, hub) })
}

func permission(p server.SubjectPermission) string {
	return strings.ReplaceAll(string(must.Get(json.Marshal(p))), `\u003e`, ">")
}

// writeConfig returns the path of a configuration with the users and an administrator.
func writeConfig(t *testing.T, domain string, users []user) string {
	var text strings.Builder
	fmt.Fprintf(&text, "listen: \"127.0.0.1:-1\"\njetstream: {\nstore_dir: %q\n", t.TempDir())
	if domain != "" {
		fmt.Fprintf(&text, "domain: %s\n", domain)
	}
	fmt.Fprintf(&text, "}\naccounts: {APP: {jetstream: enabled, users: [\n{user: admin, password: %s}\n", password)
	var system strings.Builder
	for _, u := range users {
		account := &text
		if u.system {
			account = &system
		}
		fmt.Fprintf(account, "{user: %s, password: %s, permissions: {publish: %s, subscribe: %s}}\n",
			u.name, password, permission(u.pub), permission(u.sub))
	}
	fmt.Fprintf(&text, "]}, SYS: {users: [\n%s]}}\nsystem_account: SYS\n", &system)
	path := filepath.Join(t.TempDir(), "server.conf")
	audittest.WriteFile(t, path, []byte(text.String()))
	return path
}

// broker is a server with the stores and their consumers.
type broker struct {
	*server.Server
	config    string // a path
	resources string // the folder that describes the stores and consumers
	admin     *nats.Conn
	js        nats.JetStreamContext
	pushed    []*nats.Subscription
}

func startBroker(t *testing.T, domain string, users []user) *broker {
	b := &broker{config: writeConfig(t, domain, users), resources: t.TempDir()}
	b.Server = natstest.StartConfigured(t, b.config)
	b.admin = must.Get(natstest.Dial(b.ClientURL(), nats.UserInfo("admin", password)))
	t.Cleanup(b.admin.Close)
	b.js = must.Get(natstest.LegacyJetStream(b.admin))
	origin := &nats.StreamSource{Name: "ORDERS"}
	must.Get(b.js.AddStream(&nats.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}, AllowDirect: true}))
	must.Get(b.js.AddStream(&nats.StreamConfig{Name: "MIRROR", Mirror: origin, AllowDirect: true}))
	must.Get(b.js.AddStream(&nats.StreamConfig{Name: "SOURCED", Sources: []*nats.StreamSource{origin}, AllowDirect: true}))
	must.Get(b.js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "rates", History: 8}))
	for _, s := range stores {
		b.describe(t, s.name)
		b.pushed = append(b.pushed, must.Get(b.admin.SubscribeSync("deliver."+s.name)))
		b.addConsumer(t, s, nats.ConsumerConfig{Durable: "pull"})
		b.addConsumer(t, s, nats.ConsumerConfig{Durable: "push", DeliverSubject: "deliver." + s.name, FlowControl: true, Heartbeat: never})
	}
	b.publish()
	return b
}

const never = 60 * natstest.Patience

const consumerResource = `apiVersion: jetstream.nats.io/v1beta2
kind: Consumer
metadata: {name: consumer}
spec: {streamName: %q, durableName: %q, deliverSubject: %q}
`

func (b *broker) addConsumer(t *testing.T, s store, c nats.ConsumerConfig) {
	c.AckPolicy = nats.AckExplicitPolicy
	c.AckWait = never
	c.MaxAckPending = -1
	must.Get(b.js.AddConsumer(s.name, &c))
	text := fmt.Appendf(nil, consumerResource, s.name, c.Durable, c.DeliverSubject)
	audittest.WriteFile(t, filepath.Join(b.resources, s.name+"-"+c.Durable+".yaml"), text)
}

func (b *broker) request(subject, body string) *nats.Msg {
	return must.Get(b.admin.Request(subject, []byte(body), natstest.Patience))
}

// publish adds a message to every store, and returns when each push consumer has delivered it.
func (b *broker) publish() {
	id := nats.NewInbox()
	for _, s := range stores {
		if s.name == s.origin {
			must.Get(b.js.PublishMsg(&nats.Msg{Subject: s.key, Header: nats.Header{"Id": {id}}, Data: []byte(secrets[s.name])}))
		}
	}
	for _, sub := range b.pushed {
		for got := ""; got != id; {
			m := must.Get(sub.NextMsg(natstest.Patience))
			got = m.Header.Get("Id")
			if m.Reply != "" {
				must.OK(m.Respond(nil))
			}
		}
	}
}

// subscriptions returns the subjects that have a listener in the users' account.
func (b *broker) subscriptions() (subjects []string) {
	for _, sub := range must.Get(b.Subsz(&server.SubszOptions{Subscriptions: true, Account: "APP"})).Subs {
		subjects = append(subjects, sub.Subject)
	}
	return subjects
}
