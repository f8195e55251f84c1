package whocan_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// company is a server and its nsc store, with 12 users in three accounts. BILLING and SHOP each have a stream INVOICES.
type company struct {
	*natstest.Server
	billing *natstest.Account
	dir     string
	users   map[string]natstest.Creds // keyed by ACCOUNT/name
}

func may(publish ...string) jwt.Permissions {
	return jwt.Permissions{Pub: jwt.Permission{Allow: publish}, Sub: jwt.Permission{Allow: []string{"own.>"}}}
}

func newCompany(t *testing.T) *company {
	c := &company{dir: t.TempDir(), users: map[string]natstest.Creds{}}
	c.Server = natstest.Start(t, func(o *server.Options) { o.JetStream, o.StoreDir = true, t.TempDir() })
	streams := func(a *jwt.AccountClaims) {
		a.Limits.JetStreamLimits = jwt.JetStreamLimits{MemoryStorage: -1, DiskStorage: -1, Streams: -1, Consumer: -1}
	}
	signer, scope := audittest.NewKey(t, nkeys.CreateAccount), jwt.NewUserScope()
	scope.Key, scope.Template.Permissions = audittest.PublicKey(t, signer), may("$JS.API.DIRECT.GET.INVOICES.invoice.{{name()}}")
	c.billing = c.NewAccount(t, "BILLING", streams, func(a *jwt.AccountClaims) {
		a.SigningKeys.AddScopedSigner(scope)
		a.Exports.Add(&jwt.Export{Subject: "$JS.API.STREAM.MSG.GET.*", Type: jwt.Service})
	})
	shop := c.NewAccount(t, "SHOP", streams)
	partner := c.NewAccount(t, "PARTNER", func(a *jwt.AccountClaims) {
		a.Limits.JetStreamLimits = jwt.JetStreamLimits{}
		a.Imports.Add(&jwt.Import{Account: c.billing.PublicKey(), Subject: "$JS.API.STREAM.MSG.GET.*",
			LocalSubject: "get.$1", Type: jwt.Service})
	})
	c.addUsers(t, shop, partner, signer)
	c.fill(t, c.billing)
	c.fill(t, shop)
	c.WriteNscStore(t, c.dir)
	return c
}

func (c *company) addUsers(t *testing.T, shop, partner *natstest.Account, signer nkeys.KeyPair) {
	add := func(a *natstest.Account, name string, p jwt.Permissions, edit ...func(*jwt.UserClaims)) {
		creds := a.User(t, p, append(edit, func(u *jwt.UserClaims) { u.Name = name })...)
		c.users[a.Claims.Name+"/"+name] = creds
		audittest.WriteFile(t, filepath.Join(c.dir, "stores", "test", "accounts", a.Claims.Name, "users", name+".jwt"), []byte(creds.JWT))
	}
	in := func(d time.Duration) func(*jwt.UserClaims) {
		return func(u *jwt.UserClaims) { u.Expires = time.Now().Add(d).Unix() }
	}
	add(c.billing, "admin", jwt.Permissions{})
	add(c.billing, "worker", may("$JS.API.CONSUMER.MSG.NEXT.INVOICES.work", "ledger.entries.>", "mail.send"), in(100*time.Hour))
	add(c.billing, "dashboard", may("$JS.API.CONSUMER.CREATE.INVOICES.>", "$JS.API.DIRECT.GET.KV_rates.>"), in(1000*time.Hour))
	add(c.billing, "writer", may("invoice.>", "$JS.API.STREAM.INFO.INVOICES"))
	add(c.billing, "denied", may("$JS.API.STREAM.MSG.GET.*"), audittest.PubDeny("$JS.API.STREAM.MSG.GET.INVOICES"))
	add(c.billing, "expired", may("$JS.API.>"), in(-time.Hour))
	add(c.billing, "revoked", may("$JS.API.>"), in(time.Hour), func(u *jwt.UserClaims) {
		c.UpdateAccount(t, c.billing, func(a *jwt.AccountClaims) { a.RevokeAt(u.Subject, time.Now().Add(time.Minute)) })
	})
	add(&natstest.Account{Key: signer, Claims: c.billing.Claims}, "alice", jwt.Permissions{}, func(u *jwt.UserClaims) {
		u.IssuerAccount, u.UserPermissionLimits = c.billing.PublicKey(), jwt.UserPermissionLimits{}
	})
	add(shop, "admin", jwt.Permissions{})
	add(shop, "web", may("orders.create", "$JS.API.DIRECT.GET.ORDERS"))
	add(partner, "auditor", may("get.INVOICES"))
	add(partner, "guest", may("get.ORDERS", "$JS.API.>"))
}

// fill creates the stream and a consumer. Each message contains the account's name.
func (c *company) fill(t *testing.T, a *natstest.Account) {
	js := must.Get(natstest.LegacyJetStream(c.Connect(t, c.users[a.Claims.Name+"/admin"])))
	must.Get(js.AddStream(&nats.StreamConfig{Name: "INVOICES", Subjects: []string{"invoice.>"},
		AllowDirect: true, Storage: nats.MemoryStorage}))
	must.Get(js.AddConsumer("INVOICES", &nats.ConsumerConfig{Durable: "work", AckPolicy: nats.AckExplicitPolicy}))
	for range c.users {
		must.Get(js.Publish("invoice.alice", []byte(a.Claims.Name)))
	}
}

// obtains tries each way of reading, and reports whether any returned a message of BILLING.
func (c *company) obtains(t *testing.T, user string) bool {
	refused := make(chan error, 16)
	nc, err := natstest.Dial(c.URL(), c.users[user].Option(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { refused <- err }))
	if err != nil {
		return false
	}
	defer nc.Close()
	for i, request := range [][2]string{
		{"$JS.API.STREAM.MSG.GET.INVOICES", `{"seq":1}`}, {"get.INVOICES", `{"seq":1}`}, {"$JS.API.DIRECT.GET.INVOICES", `{"seq":1}`},
		{"$JS.API.DIRECT.GET.INVOICES.invoice.alice", ""}, {"$JS.API.CONSUMER.MSG.NEXT.INVOICES.work", "1"},
		{"$JS.API.CONSUMER.CREATE.INVOICES.c", `{"stream_name":"INVOICES","config":{"name":"c","deliver_subject":"INBOX"}}`},
	} {
		inbox, got := fmt.Sprint("own.", user, i), make(chan *nats.Msg, 64)
		must.Get(nc.ChanSubscribe(inbox, got))
		audittest.Must(t, nc.PublishRequest(request[0], inbox, []byte(strings.Replace(request[1], "INBOX", inbox, 1))))
		if text := await(got, refused); text == "BILLING" || strings.Contains(text, "QklMTElORw==") {
			return true
		}
	}
	return false
}

// await returns the first answer that is not the confirmation of a new consumer.
func await(got chan *nats.Msg, refused chan error) string {
	for {
		select {
		case m := <-got:
			if !strings.Contains(string(m.Data), "deliver_subject") {
				return string(m.Data)
			}
		case <-refused:
			return ""
		case <-time.After(time.Second): // an account without JetStream leaves some requests unanswered
			return ""
		}
	}
}

func (c *company) open() *input.Input {
	return must.Get(input.Open(audit.Config{Now: time.Now()}, filepath.Join(c.dir, "stores")))
}

func ask(s *input.Input, account string) *whocan.Holders {
	q := must.Get(whocan.Parse("read", "INVOICES"))
	q.Account = account
	return must.Get(whocan.Can(s, q))
}

// names leaves out those who can only overhear the others, since all users here have one inbox.
func names(list []*whocan.Grantee) (out []string) {
	for _, h := range list {
		if h.Ways[0].Kind == "shared inbox" {
			continue
		}
		out = append(out, h.Account+"/"+h.User)
	}
	return slices.Sorted(slices.Values(out))
}

func same[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestReadersAreThoseOfTheServer(t *testing.T) {
	c := newCompany(t)
	var live []string
	for user := range c.users {
		if c.obtains(t, user) {
			live = append(live, user)
		}
	}
	slices.Sort(live)
	same(t, "on the server", []string{"BILLING/admin", "BILLING/alice", "BILLING/dashboard", "BILLING/worker", "PARTNER/auditor"}, live)
	s := c.open()
	a := ask(s, "BILLING")
	same(t, "holders", live, names(a.Holders))
	same(t, "refused", []string{"BILLING/expired", "BILLING/revoked"}, names(a.Refused))
	same(t, "in any account", append(live, "SHOP/admin"), names(ask(s, "").Holders))
}

func TestSecondJWTsAndLoginHours(t *testing.T) {
	c := newCompany(t)
	for _, name := range []string{"writer", "worker"} {
		wider := c.billing.Rewrite(t, c.users["BILLING/"+name], func(nats map[string]any) { delete(nats, "pub") })
		audittest.WriteFile(t, filepath.Join(c.dir, "stores", name+".jwt"), []byte(wider.JWT))
	}
	// A user outside its login hours keeps its access.
	at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format(time.TimeOnly) }
	night := c.billing.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) {
		u.Name, u.Locale, u.Times = "night", "UTC", []jwt.TimeRange{{Start: at(time.Hour), End: at(2 * time.Hour)}}
	})
	audittest.WriteFile(t, filepath.Join(c.dir, "stores", "night.jwt"), []byte(night.JWT))
	a := ask(c.open(), "BILLING")
	same(t, "holders", []string{"BILLING/admin", "BILLING/alice", "BILLING/dashboard", "BILLING/night", "BILLING/worker", "BILLING/writer",
		"PARTNER/auditor"}, names(a.Holders))
	same(t, "notes", 2, strings.Count(strings.Join(a.Notes, ""), "has different JWTs"))
}

func TestUsers(t *testing.T) {
	c := newCompany(t)
	report := must.Get(audit.Paths(audit.Config{Now: time.Now()}, []string{filepath.Join(c.dir, "stores")}))
	list := whocan.List(c.open(), report.Findings)
	listed := func() (out []string) {
		for _, r := range list.Users {
			out = append(out, r.User)
		}
		return out
	}
	same(t, "riskiest", []string{"admin", "admin"}, listed()[:2])
	same(t, "last", []string{"expired", "revoked"}, listed()[10:])
	for _, width := range []int{80, 120} {
		var text strings.Builder
		list.Write(textfmt.Screen{Writer: &text, Width: width})
		for line := range strings.SplitSeq(text.String(), "\n") {
			if textfmt.Columns(line) > width {
				t.Errorf("wider than %d columns: %s", width, line)
			}
		}
	}
	list.Expiring(14 * 24 * time.Hour)
	same(t, "expiring", []string{"expired", "worker"}, listed())
}
