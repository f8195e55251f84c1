//go:build bench && unix

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/matrix"
)

// calloutPolicy has the profile web of examples/shop.yaml.
const calloutPolicy = `policy: shop
accounts: [main, ledger]
buckets: {sessions: {ttl: 24h}, logins: {account: ledger}}
profiles:
  reader: {account: ledger, kv: logins}
  orders: {serve: orders.create, publish: billing.events.*.invoiced}
  web:
    request: orders.create
    kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}
    subscribe: billing.events.{user}.>
`

const calloutLogins = `logins: %s
issuers:
  staff: {oidc: %q, audience: nats}
rules:
- id: USER
  issuer: staff
  when: {realm_access.roles: {has: customer}}
  profile: %s
  params: %s
`

// calloutMust adds the required rows to the rule in calloutLogins.
const calloutMust = `  must:
  - {resource: %s, key: "login.{preferred_username}", where: {state: active, holder: "{preferred_username}"}, until: exp}
  - {resource: %s, key: "person.{preferred_username}", where: {state: active, holder: "{preferred_username}"}}
reader: %s
`

// clientID is what every client sends as the id of its inbox.
const clientID = "Zq7Lw2Xk9Rt4Vb6Nm1Pc8Hd3"

// loginCase is a profile that users log in to.
type loginCase struct {
	contract       *contract.Contract
	space, profile string
	params         map[string]any
	rows           []any // the resources of the two required rows, and the profile that reads them
	revoked        int
}

func loginCases() (webCase, agentCase loginCase) {
	const user = "{preferred_username}"
	shop, params := must.Get(matrix.ParsePolicy("shop.yaml", []byte(calloutPolicy))), agentParams(map[string]any{"actor": user})
	delete(params, compile.SpaceParam)
	return loginCase{shop, "shop", "web", map[string]any{"user": user}, []any{"logins", "logins", "reader"}, 0},
		loginCase{measured(), "main", "agent", params, []any{"auth", "records", "auth-reader"}, 0}
}

func BenchmarkLogins(b *testing.B) {
	web, agent := loginCases()
	for _, c := range []loginCase{web, agent} {
		for _, kind := range []string{"plain", "rows"} {
			for _, clients := range []int{1, 16} {
				b.Run(fmt.Sprintf("%s/%s/%d", c.profile, kind, clients), func(b *testing.B) {
					r := newLoginRig(b, c, kind == "rows")
					timing.Turns(b, 15, timing.Ways{"constant": r.loggingIn(r.constant, clients), "service": r.loggingIn(r.real, clients)})
				})
			}
		}
	}
}

// BenchmarkLoginsBesideRevocations compares two services, one of which refuses many names and identities.
func BenchmarkLoginsBesideRevocations(b *testing.B) {
	web, _ := loginCases()
	few := newLoginRig(b, web, false)
	web.revoked = timing.Size(10_000, 10)
	many := newLoginRig(b, web, false)
	timing.Turns(b, 15, timing.Ways{"none": few.loggingIn(few.real, 16), "many": many.loggingIn(many.real, 16)})
}

// BenchmarkLongLoginHeap samples the heap while one instance answers, and checks what its drain leaves.
func BenchmarkLongLoginHeap(b *testing.B) {
	web, _ := loginCases()
	r := newLoginRig(b, web, false)
	for b.Loop() {
		before, running := settledGoroutines(), natstest.Must(callout.Start(r.conn, r.real))(b)
		heap := make([]float64, timing.Size(100, 2))
		for i := range heap {
			r.job(timing.Size(1000, 20), 16).run()
			heap[i] = timing.HeapMiB()
		}
		natstest.OK(b, running.Drain())
		goroutines, subscriptions := max(settledGoroutines()-before, 0), r.conn.NumSubscriptions()
		if goroutines+subscriptions > 0 {
			b.Fatalf("after the drain, got %d goroutines and %d subscriptions, want none", goroutines, subscriptions)
		}
		timing.Figures{"first-MiB": slices.Max(heap[:len(heap)/2]), "second-MiB": slices.Max(heap[len(heap)/2:])}.Report(b)
	}
}

// settledGoroutines returns the number of goroutines once it has stopped changing.
func settledGoroutines() int {
	for {
		n := runtime.NumGoroutine()
		time.Sleep(200 * time.Millisecond)
		if runtime.NumGoroutine() == n {
			return n
		}
	}
}

// loginRig is a server in operator mode on which one handler at a time answers.
type loginRig struct {
	*calloutserver.Setup
	url            string
	conn           *nats.Conn // the callout's connection
	issuer         *local.Issuer
	constant, real callout.Config
	users          int                  // users created so far
	buckets        []jetstream.KeyValue // one bucket per required row
}

func newLoginRig(b *testing.B, c loginCase, withRows bool) *loginRig {
	r := &loginRig{issuer: must.Get(local.Start())}
	b.Cleanup(func() { r.issuer.Close() })
	text := fmt.Appendf(nil, calloutLogins, c.contract.Name, r.issuer.URL, c.profile, must.Get(json.Marshal(c.params)))
	if withRows {
		text = fmt.Appendf(text, calloutMust, c.rows...)
	}
	if id := login.InboxParam(c.contract.Profiles[c.profile]); id != nil {
		text = fmt.Appendf(text, "connection: {%s: \"{connect.user}\"}\n", id.Name)
	}
	text = append(text, "revoked:\n"...)
	for i := range c.revoked {
		text = fmt.Appendf(text, "- web.gone%d\n- web.gone%[1]d issuer=staff subject=id_2dgone%[1]d\n", i)
	}
	rules := must.Get(loader.Parse("logins.yaml", text, loader.Options{Loaded: c.contract, Space: c.space}))
	r.Setup = calloutserver.New(true, rules.Space, rules.Topology.Name, rules.List[0].Account)
	var readers [2][]byte
	var admin nats.Option
	if withRows {
		readers, admin = r.AddRows(rules, b.TempDir())
	}
	server := must.Get(r.Start())
	b.Cleanup(server.Shutdown)
	connect := func(options ...nats.Option) *nats.Conn {
		nc := must.Get(natstest.Dial(server.ClientURL(), options...))
		b.Cleanup(nc.Close)
		return nc
	}
	product := must.Get(service.New(service.Config{Keys: r.Keys, Load: func() (*login.Rules, error) { return rules, nil },
		Log: slog.New(slog.NewJSONHandler(io.Discard, nil))}))
	r.url, r.conn, r.real, r.constant = server.ClientURL(), connect(r.Keys.Login()), product.Callout(), product.Callout()
	b.Cleanup(func() { product.Drain() })
	r.constant.Observe, r.constant.Handler = nil, constantHandler(r.Keys, rules)
	if withRows {
		js := must.Get(natstest.JetStream(connect(admin)))
		for _, m := range rules.List[0].Must {
			r.buckets = append(r.buckets, must.Get(js.CreateKeyValue(b.Context(), jetstream.KeyValueConfig{Bucket: m.Bucket})))
		}
		must.OK(product.ReadWith(b.Context(), connect(must.Get(rows.ParseCredential(rules, readers[0], time.Now())).Options...)))
	}
	return r
}

// constantHandler signs one user's set for every client and does not read the token.
func constantHandler(keys *calloutkeys.Keys, rules *login.Rules) callout.Handler {
	claims := map[string]any{"preferred_username": "user000000", "realm_access": map[string]any{"roles": []any{"customer"}}}
	grant := must.Get(rules.Decide(&identity.Identity{Issuer: "staff", Claims: claims},
		login.Connection{User: clientID, UserKey: compile.PlaceholderKey}, time.Now()))
	key := keys.Accounts[grant.Account]
	signer := must.Get(mint.NewIssuer([]byte(key.Seed), key.Account))
	return func(_ context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
		return callout.Grant{JWT: must.Get(signer.Mint(grant.Request(request.UserNkey, time.Now()))).JWT}, nil
	}
}

// loggingIn is a benchmark of a batch of logins. With rows the clients run in a child, so that the CPU time leaves them out.
func (r *loginRig) loggingIn(handler callout.Config, clients int) func(*testing.B) {
	return func(b *testing.B) {
		running := natstest.Must(callout.Start(r.conn, handler))(b)
		for b.Loop() {
			var got timing.Figures
			job := r.job(timing.Size(64+16*clients, clients), clients)
			before := cpuSeconds()
			if r.buckets == nil {
				got = job.run()
			} else {
				got = inChild(b, "logins", job)
			}
			got["cpu-ms"] = 1000 * (cpuSeconds() - before) / float64(len(job.Tokens))
			got.Report(b)
		}
		natstest.OK(b, running.Drain())
	}
}

// job has tokens for n new users, so that no cache helps.
func (r *loginRig) job(n, clients int) loginJob {
	job := loginJob{URL: r.url, Sentinel: r.SentinelFile, Clients: clients}
	for range n {
		r.users++
		user := fmt.Sprintf("user%06d", r.users)
		for i, kv := range r.buckets {
			must.Get(kv.Put(context.Background(), []string{"login.", "person."}[i]+user, fmt.Appendf(nil,
				`{"state":"active","holder":%q,"id":%q,"source":["root"],"exp":%d}`, user, clientID, time.Now().Add(time.Hour).UnixMilli())))
		}
		job.Tokens = append(job.Tokens, must.Get(r.issuer.Sign(r.issuer.Keycloak(user, []string{"customer"}, time.Now(), time.Hour))))
	}
	return job
}

// loginJob connects once with each token.
type loginJob struct {
	URL      string
	Sentinel []byte
	Tokens   []string
	Clients  int
}

func (j loginJob) run() timing.Figures {
	var clients errgroup.Group
	clients.SetLimit(j.Clients)
	site, took, began := calloutserver.Setup{Sentinel: nats.UserCredentialBytes(j.Sentinel)}, make([]float64, len(j.Tokens)), time.Now()
	for i, token := range j.Tokens {
		clients.Go(func() error {
			began := time.Now()
			conn, err := site.Login(j.URL, token, nats.UserInfo(clientID, ""))
			took[i] = time.Since(began).Seconds()
			conn.Close()
			return err
		})
	}
	must.OK(clients.Wait())
	return timing.Figures{"p50-ms": 1000 * timing.Median(took), "logins/s": float64(len(took)) / time.Since(began).Seconds()}
}
