package diff

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// gainRule is a way in which a removal or narrowing lets somebody do more. Such an edit counts as a gain only if it has a witness that a
// rule explains.
type gainRule struct {
	name     string
	explains func(revision, ability) bool
	example  design // apart from the profile web
	toggle   clause // the edit removes this, or adds it if it is a deny
	works    func(t *testing.T, web, admin *nats.Conn) bool
}

var (
	ordersStream  = clause{op: "stream", store: "ORDERS"}
	ordersSubject = clause{op: "subject", store: "ORDERS", subject: "orders.>"}
	webSubscribes = clause{op: "subscribe", who: "web", subject: "api.>"}
)

var gainRules = []gainRule{
	{
		name: "a user without an allow list may do everything, or gets the defaults",
		explains: func(r revision, a ability) bool {
			ops := "publish request serve read consume durable kv"
			if a.verb == "subscribes" || a.verb == "joins any group" {
				ops = "subscribe queue request serve read consume durable kv"
			}
			return !r.after.policy && len(r.before.of(a.who).all(ops)) > 0 && len(r.after.of(a.who).all(ops)) == 0
		},
		toggle: clause{op: "publish", who: "web", subject: "api.>"},
		works:  publishesElsewhere,
	},
	{
		name: "a user's first deny replaces the default permissions",
		explains: func(r revision, a ability) bool {
			return len(r.before.all("default")) > 0 && len(r.before.of(a.who).clauses) == 1 && len(r.after.of(a.who).all("deny")) > 0
		},
		example: design{false, []clause{{op: "default", subject: "api.>"}}},
		toggle:  clause{op: "deny", who: "web", subject: "api.eu.>"},
		works:   publishesElsewhere,
	},
	{
		name: "a queue line keeps a plain line out of other groups",
		explains: func(r revision, a ability) bool {
			who, _, _ := strings.Cut(a.who, ".")
			return a.verb == "joins any group" && !slices.Equal(r.before.of(who).all("queue"), r.after.of(who).all("queue"))
		},
		example: design{true, []clause{webSubscribes}},
		toggle:  clause{op: "queue", who: "web", subject: "api.>"},
		works: func(t *testing.T, web, _ *nats.Conn) bool {
			natstest.Must(web.QueueSubscribeSync("api.eu.new", "others"))(t)
			return accepted(t, web)
		},
	},
	{
		name: "a stream without subjects and sources captures its name",
		explains: func(r revision, a ability) bool {
			return r.after.streams[a.subject] != nil && a.store != "" && len(r.after.of(a.subject).all("subject source")) == 0
		},
		example: design{false, []clause{ordersStream}},
		toggle:  ordersSubject,
		works: func(_ *testing.T, web, _ *nats.Conn) bool {
			_, err := web.Request("ORDERS", nil, natstest.Patience)
			return err == nil
		},
	},
	{
		name: "the users of a profile without a parameter share an inbox",
		explains: func(r revision, a ability) bool {
			return strings.HasPrefix(a.subject, "_INBOX_web.") && r.before.hasParameter("web") && !r.after.hasParameter("web")
		},
		example: design{true, []clause{webSubscribes}},
		toggle:  clause{op: "publish", who: "web", subject: "orders.{user}.>"},
		works: func(t *testing.T, web, _ *nats.Conn) bool {
			natstest.Must(web.SubscribeSync("_INBOX_web.carol.1"))(t)
			return accepted(t, web)
		},
	},
	{
		name: "a bucket without a writer of only some keys allows rollups",
		explains: func(r revision, a ability) bool {
			return a.verb == "rolls up" && !r.before.streams[a.store].AllowRollup
		},
		example: design{true, []clause{{op: "bucket", store: "sessions"}, {op: "kv", who: "web", store: "sessions", text: "write"}}},
		toggle:  clause{op: "kv", who: "web", store: "sessions", subject: "eu.>", text: "write"},
		works: func(t *testing.T, web, _ *nats.Conn) bool {
			rollup := &nats.Msg{Subject: "$KV.sessions.a", Header: nats.Header{"Nats-Rollup": {"all"}}}
			reply := natstest.Must(web.RequestMsg(rollup, natstest.Patience))(t)
			return !strings.Contains(string(reply.Data), "error")
		},
	},
	{
		name: "a reader with a filter pulls from a wider consumer that is left over",
		explains: func(r revision, a ability) bool {
			return a.verb == "reads" && slices.ContainsFunc(r.leftOver(), func(c clause) bool {
				return c.store == a.store && matchesAny(a.subject, c.filters()...)
			})
		},
		example: design{true, []clause{ordersStream, ordersSubject, {op: "read", who: "web", store: "ORDERS", subject: "orders.eu.>"},
			{op: "consume", who: "worker", store: "ORDERS"}}},
		toggle: clause{op: "profile", who: "worker"},
		works: func(t *testing.T, web, admin *nats.Conn) bool {
			call(t, admin, "$JS.API.CONSUMER.CREATE.ORDERS.worker", objectOf("stream_name: ORDERS, config: {durable_name: worker, ack_policy: explicit}"))
			call(t, admin, "orders.us.new", nil)
			inbox := natstest.Must(web.SubscribeSync(web.NewInbox()))(t)
			natstest.OK(t, web.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.ORDERS.worker", inbox.Subject, nil))
			return accepted(t, web) && natstest.Must(inbox.NextMsg(natstest.Patience))(t).Subject == "orders.us.new"
		},
	},
}

// accepted reports whether the server has refused nothing so far.
func accepted(t *testing.T, nc *nats.Conn) bool {
	natstest.OK(t, nc.FlushTimeout(natstest.Patience))
	return nc.LastError() == nil
}

func publishesElsewhere(t *testing.T, web, _ *nats.Conn) bool {
	natstest.OK(t, web.Publish("elsewhere", nil))
	return accepted(t, web)
}

func call(t *testing.T, nc *nats.Conn, subject string, body any) {
	reply := natstest.Must(nc.Request(subject, []byte(jsonOf(body)), natstest.Patience))(t)
	if strings.Contains(string(reply.Data), `"error"`) {
		t.Fatalf("%s: %s", subject, reply.Data)
	}
}

// confirm runs a rule's example on real servers.
func (rule gainRule) confirm(t *testing.T) {
	whole := rule.example.plus(clause{op: "profile", who: "web"}).plus(rule.toggle)
	r := revision{deploy(t, whole), deploy(t, whole.minus(rule.toggle))}
	if rule.toggle.is("deny") {
		r = revision{r.after, r.before}
	}
	if !slices.ContainsFunc(r.witnesses(), func(a ability) bool { return rule.explains(r, a) }) {
		t.Error("the rule does not explain its example")
	}
	verdict := r.verdict()
	before := rule.worksOn(t, r.before)
	after := rule.worksOn(t, r.after)
	if before || !after || verdict != "gain" {
		t.Errorf("works before: %t, after: %t, verdict: %s; want false, true, gain", before, after, verdict)
	}
}

func (rule gainRule) worksOn(t *testing.T, d *deployment) bool {
	o := d.options
	o.Host = "127.0.0.1"
	o.Port = -1
	o.JetStream = true
	o.StoreDir = t.TempDir()
	web := o.Users[slices.IndexFunc(o.Users, func(u *server.User) bool { return u.Username == "web" })]
	o.Users = append(o.Users, &server.User{Username: "admin", Password: "secret", Account: web.Account, Permissions: &server.Permissions{}})
	s := natstest.Run(t, o)
	login := func(name string) *nats.Conn {
		quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		nc := natstest.Must(natstest.Dial(s.URL(), nats.UserInfo(name, "secret"), nats.CustomInboxPrefix("_INBOX_"+name), quiet))(t)
		t.Cleanup(nc.Close)
		return nc
	}
	admin := login("admin")
	for name, config := range d.streams {
		call(t, admin, "$JS.API.STREAM.CREATE."+name, config)
	}
	return rule.works(t, login("web"), admin)
}
