//go:build integration

package grants

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// The users in this file get a message of ORDERS without a grant that reads it. Each way has a server of its own, so that no other way
// puts them on the list.

var (
	orders   = stores[0]
	getOrder = attempt{byGet, fmt.Sprintf(server.JSApiMsgGetT, orders.name), lastOf(orders)}
)

func newUser(name, sub string, pub ...string) user {
	u := user{name: name}
	u.sub.Allow = []string{sub}
	u.pub.Allow = pub
	if pub == nil {
		u.pub.Deny = []string{">"}
	}
	return u
}

// variants returns a user, and others whose grants are drawn from its own.
func (g *generator) variants(exact user) []user {
	users := []user{exact}
	for i := range size(8, 100) {
		u := user{name: fmt.Sprint("u", i), system: exact.system}
		u.pub.Deny = slices.Clone(exact.pub.Deny)
		for _, subject := range exact.pub.Allow {
			g.grant(&u.pub, subject)
		}
		if exact.pub.Allow == nil {
			g.grant(&u.sub, exact.sub.Allow[0])
		} else { // with a shared inbox, all would be listed for overhearing each other
			u.sub.Allow = []string{"_INBOX_" + u.name + ".>"}
		}
		users = append(users, u)
	}
	return users
}

// wantListed wants who-can to list each user who gets the order. The first user must get it. The outsider must not, nor be listed for it.
func (b *broker) wantListed(t *testing.T, users []user, outsider user, gets func(user) bool) {
	part := orders.name + "/" + orders.key
	c := newTally(t, orders.name, part)
	a := open(t, b.config, b.resources)
	for i, u := range users {
		got := gets(u)
		if i == 0 {
			c.check("control", got, "gets nothing: %v", u)
		}
		if !got {
			continue
		}
		for _, target := range []string{orders.name, part} {
			listed, _ := a.lists("read", target, u)
			c.check(target, listed, "who-can omits: %v", u)
		}
	}
	got := gets(outsider)
	listed, _ := a.lists("read", part, outsider)
	c.check("outsider", !got && !listed, "reads: %t, listed: %t: %v", got, listed, outsider)
}

// describe writes what the server says about a stream.
func (b *broker) describe(t *testing.T, stream string) {
	info := b.request(fmt.Sprintf(server.JSApiStreamInfoT, stream), "")
	audittest.WriteFile(t, filepath.Join(b.resources, stream+".json"), info.Data)
}

func directGet(s store) attempt {
	return attempt{way: byDirectGet, subject: fmt.Sprintf(server.JSDirectGetLastBySubjectT, s.name, s.key)}
}

// fetches reports whether a direct get brings a user the message of a store.
func (b *broker) fetches(t *testing.T, u user, s store) bool {
	inbox := b.inboxOf(u, s, b.subscriptions())
	allowed := b.permitted(u, []attempt{directGet(s)})
	return inbox != "" && allowed != nil && b.gets(t, u, inbox, s, allowed[0])
}

// schedulersAreListed has users copy the order to the part of the stream that they read.
func (g *generator) schedulersAreListed(t *testing.T, domain string) {
	own := store{orders.name, orders.name, "orders.us.copy"}
	users := g.variants(newUser("exact", ownInbox, "orders.us.*", directGet(own).subject))
	outsider := newUser("outsider", "other.>", directGet(own).subject)
	b := startBroker(t, domain, append(users, outsider))
	const config = `{"name":"ORDERS","subjects":["orders.>"],"storage":"file","allow_direct":true,"allow_msg_schedules":true}`
	b.request(fmt.Sprintf(server.JSApiStreamUpdateT, orders.name), config)
	b.describe(t, orders.name)
	copies := must.Get(b.js.SubscribeSync(own.key, nats.BindStream(orders.name), nats.AckNone()))
	// The server takes a moment for a schedule, so all are sent before any is awaited.
	schedulers := slice.Filter(append(users, outsider), func(u user) bool { return b.schedules(u, own.key) })
	copied := map[string]bool{}
	for range schedulers {
		m := must.Get(copies.NextMsg(natstest.Patience))
		copied[m.Header.Get(server.JSScheduler)] = string(m.Data) == secrets[orders.name]
	}
	b.wantListed(t, users, outsider, func(u user) bool { return copied[scheduleOf(u)] && b.fetches(t, u, own) })
}

func scheduleOf(u user) string { return "orders.us." + u.name }

// schedules reports whether a user may publish a schedule that copies the order at once.
func (b *broker) schedules(u user, target string) bool {
	conn := b.login(u)
	defer conn.Close()
	reply := must.Get(conn.One(raw.Pub(scheduleOf(u), "", "",
		server.JSSchedulePattern+": @at 2000-01-01T00:00:00Z",
		server.JSScheduleSource+": "+orders.key,
		server.JSScheduleTarget+": "+target)))
	return reply.Errs == nil
}

// inboxGrants are the subscribe grants of a reader. It uses the first.
var inboxGrants = []string{
	"_INBOX.>",
	"_INBOX_clerk.>",
	"replies.>",
	"app.replies.clerk.> news.>",
	"_INBOX_clerk.*.*",
	"replies.clerk.*.*",
}

// newClerk returns a reader of the order, and the prefix of its inboxes.
func newClerk(grants string) (clerk user, prefix string) {
	clerk.name = "clerk"
	clerk.pub.Allow = []string{getOrder.subject}
	clerk.sub.Allow = strings.Fields(grants)
	return clerk, strings.TrimRight(clerk.sub.Allow[0], ".*>")
}

// inboxStoresAreListed has users read a stream that captures the answer to a reader.
func (g *generator) inboxStoresAreListed(t *testing.T, domain, grants string) {
	clerk, prefix := newClerk(grants)
	log := store{"LOG", orders.name, prefix + ".a.1"}
	users := g.variants(newUser("exact", ownInbox, directGet(log).subject))
	outsider := newUser("outsider", "other.>", fmt.Sprintf(server.JSDirectMsgGetT, "KV_rates"))
	b := startBroker(t, domain, append(users, clerk, outsider))
	must.Get(b.js.AddStream(&nats.StreamConfig{Name: log.name, Subjects: []string{prefix + ".a.*"}, AllowDirect: true}))
	b.describe(t, log.name)
	stored := must.Get(b.js.SubscribeSync(log.key, nats.BindStream(log.name), nats.AckNone()))
	b.gets(t, clerk, log.key, orders, getOrder)
	must.Get(stored.NextMsg(natstest.Patience))
	b.wantListed(t, users, outsider, func(u user) bool { return b.fetches(t, u, log) })
}

// inboxListenersAreListed has users subscribe to the inbox of a reader.
func (g *generator) inboxListenersAreListed(t *testing.T, domain, grants string) {
	_, prefix := newClerk(grants)
	g.listenersAreListed(t, domain, grants, newUser("exact", prefix+".>"))
}

// systemListenersAreListed has users of the system account subscribe to the answers of the API.
func (g *generator) systemListenersAreListed(t *testing.T, domain string) {
	exact := newUser("exact", "_R_.>")
	exact.system = true
	g.listenersAreListed(t, domain, "_INBOX_clerk.>", exact)
}

// wideListenersAreListed has users listen to everything but the stored subjects and the shared inbox.
func (g *generator) wideListenersAreListed(t *testing.T, domain string) {
	exact := newUser("exact", ">")
	exact.sub.Deny = []string{"orders.>", "deliver.>", "$JS.>", "_INBOX.>"}
	g.listenersAreListed(t, domain, "_INBOX_clerk.>", exact)
}

func (g *generator) listenersAreListed(t *testing.T, domain, grants string, exact user) {
	clerk, prefix := newClerk(grants)
	users := g.variants(exact)
	outsider := newUser("outsider", "other.>")
	outsider.system = exact.system
	b := startBroker(t, domain, append(users, clerk, outsider))
	b.wantListed(t, users, outsider, func(u user) bool {
		conn := b.subscribe(u)
		defer conn.Close()
		for range 2 { // the second answer shows that the first has gone to every subscriber
			b.gets(t, clerk, prefix+".a.1", orders, getOrder)
		}
		return slices.ContainsFunc(must.Get(conn.Flush()).Msgs, orders.isIn)
	})
}
