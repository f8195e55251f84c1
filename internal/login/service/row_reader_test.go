package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

const rowsPolicy = `policy: shop
accounts: [main, ledger]
buckets: {logins: {account: ledger}, later: {account: ledger}}
profiles:
  web: {publish: "news.{user}", subscribe: "news.{user}"}
  reader: {account: ledger, kv: [logins, later]}
`

const rowsLogins = `logins: shop
contract: shop.yaml
reader: reader
issuers: {staff: {oidc: "%s", audience: nats}}
rules:
- id: WEB
  issuer: staff
  profile: web
  params: {user: "{preferred_username}"}
  must:
  - {resource: logins, key: "user.{preferred_username}", where: {state: active, name: "{preferred_username}"}, until: exp}
  - {resource: logins, key: shop, where: {open: true}}
`

func (r *rig) makeBucket(admin nats.Option) {
	r.save("reader", string(r.readers[0]))
	r.admin = must.Get(natstest.Dial(r.server.ClientURL(), admin, nats.NoReconnect()))
	r.kv = must.Get(must.Get(natstest.LegacyJetStream(r.admin)).CreateKeyValue(&nats.KeyValueConfig{Bucket: "logins"}))
	must.Get(r.kv.PutString("shop", `{"open":true}`))
	r.enrol("Alice", "Alice", time.Minute)
}

func (r *rig) enrol(user, name string, lasts time.Duration) {
	must.Get(r.kv.Put("user."+user, fmt.Appendf(nil, `{"state":"active","name":%q,"exp":%d}`, name, time.Now().Add(lasts).Unix())))
}

func (r *rig) wantDenied(user, reason string) {
	r.t.Helper()
	if conn, err := r.site.Login(r.server.ClientURL(), r.token(user)); err == nil {
		conn.Close()
		r.t.Fatalf("%s was admitted, want %s", user, reason)
	}
	if got := r.await("refused").Reason; got != reason {
		r.t.Errorf("%s: got %s, want %s", user, got, reason)
	}
}

func TestRevocationDeniesTheNextLogin(t *testing.T) {
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		ctx, rules := t.Context(), r.Service.rules.Current()
		cid := must.Get(r.login(r.token("Alice")).GetClientID())
		if left := time.Until(r.await("admitted").Expires); left <= 0 || left > time.Minute {
			t.Errorf("the login lasts %s, want what is left of its row's minute", left)
		}
		rule, refs := login.ParseTags(must.Get(r.server.Connz(&server.ConnzOptions{CID: cid, Username: true})).Conns[0].Tags)
		if diff := cmp.Diff(append(rules.RowsOf("web.Alice"), login.Ref{Resource: "logins", Key: "shop"}), refs); diff != "" {
			t.Fatal(diff)
		}
		for _, first := range []bool{true, false} {
			standing := rows.New(r.admin).Standing(ctx, rules, rule, refs[0], time.Now())
			if changed := must.Get(rows.Revoke(ctx, r.admin, r.admin, rules, refs[0])); changed != first || (standing == nil) != first {
				t.Errorf("first = %v: got changed = %v, and before it %v", first, changed, standing)
			}
			r.wantDenied("Alice", rows.Mismatch)
		}
		r.wantLine("/metrics", 200, `cotalctl_callout_refused_total{reason="row_mismatch"} 2`)
		for key, revocable := range map[string]bool{"user.new": true, "shop": false, "user.a.b": false, "user.*": false} {
			if _, err := rows.Revoke(ctx, r.admin, r.admin, rules, login.Ref{Resource: "logins", Key: key}); (err == nil) != revocable {
				t.Errorf("%s: got %v", key, err)
			}
		}
		r.wantDenied("new", rows.Mismatch)
		r.enrol("bob", "bob", time.Hour)
		r.login(r.token("bob"))
	})
}

func TestRowsThatDeny(t *testing.T) {
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		r.wantDenied("bob", rows.Absent)
		r.enrol("bob", "Alice", time.Hour)
		r.wantDenied("bob", rows.Mismatch)
		r.enrol("bob", "bob", -time.Second)
		r.wantDenied("bob", rows.Expired)
		must.Get(r.kv.PutString("user.bob", "active"))
		r.wantDenied("bob", rows.Corrupt)
		must.Get(0, r.kv.Purge("user.bob"))
		r.wantDenied("bob", rows.Marked)
		r.login(r.token("Alice"))
		must.Get(0, r.kv.Delete("shop"))
		r.wantDenied("Alice", rows.Marked)
	})
}

func TestStoreThatDenies(t *testing.T) {
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		js := must.Get(natstest.LegacyJetStream(r.admin))
		age := func(d time.Duration) {
			config := must.Get(js.StreamInfo("KV_logins")).Config
			config.MaxAge = d
			must.Get(js.UpdateStream(&config))
			_ = r.refreshReader(t.Context())
		}
		age(time.Hour)
		r.await("reader failed")
		r.wantDenied("Alice", rows.Shape)
		r.wantLine("/metrics", 200, "cotalctl_callout_rows_unreadable 1")
		if err := must.Get(New(r.config)).Run(t.Context(), r.server.ClientURL(), nil); !strings.Contains(fmt.Sprint(err), "max_age") {
			t.Errorf("a new instance: got %v, want the shape refused", err)
		}
		must.Get(0, r.rules.Reload())
		age(0)
		r.await("reader recovered")
		r.login(r.token("Alice"))
		r.reader.rows.Store(nil)
		r.wantDenied("Alice", rows.Unavailable)
	})
}

func TestReaderIsRenewedAndReloaded(t *testing.T) {
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		for _, step := range [][2]string{{"junk", "reader failed"}, {string(r.readers[1]), "reader renewed"}} {
			r.save("reader", step[0])
			_ = r.refreshReader(t.Context())
			r.await(step[1])
			r.login(r.token("Alice"))
		}
		r.save("logins.yaml", fmt.Sprintf(rowsLogins, r.issuer.URL)+"  - {resource: later, key: k, where: {state: active}}\n")
		if r.rules.Reload() == nil {
			t.Error("rules that need a missing bucket were loaded")
		}
		r.login(r.token("Alice"))
		must.Get(must.Get(natstest.LegacyJetStream(r.admin)).CreateKeyValue(&nats.KeyValueConfig{Bucket: "later"}))
		must.Get(0, r.rules.Reload())
		r.wantDenied("Alice", rows.Absent)
	})
}
