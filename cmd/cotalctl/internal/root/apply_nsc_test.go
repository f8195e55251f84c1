//go:build integration

package root

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const nscWeb = "profiles: {web: {publish: \"a.{user}\"}}\nusers: {web: [alice, bob, carol]}"

func TestNscKeepsTheRest(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	body := func(token string) (doc keydir.Document, inner map[string]any) {
		s.check(keydir.Payload(token, &doc))
		return doc, doc["nats"].(map[string]any)
	}
	doc, before := body(s.edited(func(c *jwt.AccountClaims) {
		c.Limits.Data = 1<<62 + 1
		c.SigningKeys.AddScopedSigner(&jwt.UserScope{Kind: jwt.UserScopeType, Key: s.System.PublicKey(), Role: "shopping/web"})
		c.Mappings = jwt.Mapping{"from": {{Subject: "to"}}}
		c.Exports.Add(&jwt.Export{Subject: "theirs", Type: jwt.Stream})
		c.RevokeAt(jwt.All, time.Unix(1, 0))
	}))
	doc["future"], before["future"], before["signing_keys"].([]any)[0].(map[string]any)["future"] = "x", []any{"y"}, "z"
	token, err := accounts.Sign(doc, s.key(s.operatorSeed), time.Now(), 0)
	s.check(err)
	s.store(token)
	s.push(token)
	s.apply(0, nscWeb, "--yes")
	doc, after := body(s.read(s.file("APP.jwt")))
	after["signing_keys"] = after["signing_keys"].([]any)[:1]
	if diff := cmp.Diff(before, after); diff != "" || doc["future"] != "x" {
		t.Errorf("future is %v; %s", doc["future"], diff)
	}
}

func TestNscDrift(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(0, nscWeb, "--yes")
	key := s.user("web.alice").Issuer
	for _, put := range []func(string){s.store, s.push} {
		for want, edit := range map[string]func(*jwt.AccountClaims){
			below("~ profile web", `! another program added publish chat, which is undone`): func(c *jwt.AccountClaims) { jwtplan.ScopeIn(c, key).Template.Pub.Allow.Add("chat") },
			below("~ profile web", `! another program removed .* scope`):                    func(c *jwt.AccountClaims) { c.SigningKeys.Add(key) },
			below("~ account APP", `! `):                                                    func(c *jwt.AccountClaims) { jwtplan.ScopeIn(c, key).Role = "mine" },
			`role shop/x does not belong to the policy`: func(c *jwt.AccountClaims) {
				c.SigningKeys.AddScopedSigner(&jwt.UserScope{Kind: jwt.UserScopeType, Key: s.System.PublicKey(), Role: "shop/x"})
			},
		} {
			put(s.edited(edit))
			s.apply(3, nscWeb, "--plan", want)
			s.apply(0, nscWeb, "--yes")
			s.publishes(s.login("web.alice"), "a.alice", "chat")
		}
	}
	theirs := s.edited(func(c *jwt.AccountClaims) { c.Limits.Conn = 50 })
	s.push(theirs)
	s.apply(3, nscWeb, "--yes", `outside of the policy .*limits.conn: -1 → 50`, `nsc push -a APP.*nsc pull`)
	s.store(theirs)
	s.apply(0, nscWeb, "--plan", "nothing to do")

	old := s.handedOut("web.alice")
	s.store(s.edited(func(c *jwt.AccountClaims) { c.SigningKeys.Remove(key) }))
	s.apply(0, nscWeb, "--yes", "gets a new signing key")
	wantRefused(t, s.URL(), old)
	s.publishes(s.login("web.alice"), "a.alice", "chat")
}

// A push from an older store has also changed a claim that stops apply.
func TestNscKeepsARevocationThatWasPushedAway(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(0, nscWeb, "--yes")
	bob := s.handedOut("web.bob")
	s.store(s.edited(func(c *jwt.AccountClaims) { c.Revoke(s.user("web.bob").Subject) }))
	s.apply(0, nscWeb, "--yes")
	s.push(s.edited(func(c *jwt.AccountClaims) { c.Revocations, c.Description = nil, "shop" }))
	s.apply(3, nscWeb, "--plan", "have lost the revocations of web.bob")
	connectWith(t, s.URL(), bob)
	s.apply(3, nscWeb, "--yes", "revocations of web.bob, and only those were pushed again")
	wantRefused(t, s.URL(), bob)
}

func TestNscUsersTakenOutByHand(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.apply(0, nscWeb, "--yes")
	revoked := func() string { return s.edited(func(c *jwt.AccountClaims) { c.Revoke(s.user("web.bob").Subject) }) }
	for _, takeOut := range []func(){
		func() { s.store(revoked()) },
		func() { s.push(revoked()) },
		func() { token := revoked(); s.store(token); s.push(token) },
		func() { s.check(os.Remove(s.file("users/web.bob.jwt"))) },
	} {
		bob := s.handedOut("web.bob")
		takeOut()
		s.apply(0, nscWeb, "--yes", `^ *! user web.bob: revoked by hand; no credential is issued`)
		wantRefused(t, s.URL(), bob)
		dropped := s.edited(func(c *jwt.AccountClaims) { c.Revocations = nil })
		s.store(dropped)
		s.push(dropped)
		s.apply(0, nscWeb, "--yes", `no credential is issued until`)
		wantRefused(t, s.URL(), bob)
		s.apply(0, nscWeb, "--yes --renew web.bob")
		s.publishes(s.login("web.bob"), "a.bob", "a.alice")
	}
	s.check(os.RemoveAll(s.file("users")))
	s.apply(3, nscWeb, "--yes", "more than half")
}

func TestNscEditedUser(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	s.applyAt(-time.Hour, nscWeb)
	c := s.user("web.bob")
	c.Tags = s.user("web.alice").Tags
	token, err := c.Encode(s.key(s.seedFile(c.Issuer)))
	s.check(errors.Join(err, os.WriteFile(s.file("users/web.bob.jwt"), []byte(token), 0o600)))
	edited := natstest.Creds{JWT: token, Seed: s.read(s.seedFile(c.Subject))}.File(t)
	s.publishes(connectWith(t, s.URL(), edited), "a.alice", "a.bob")
	s.apply(3, nscWeb, "--plan", "another program changed its JWT")
	s.apply(0, nscWeb, "--yes")
	wantRefused(t, s.URL(), edited)
	s.publishes(s.login("web.bob"), "a.bob", "a.alice")
}

// applyAt applies a policy offline with a shifted clock. For a shift into the past it also pushes the account.
func (s nscSite) applyAt(shift time.Duration, policy string) {
	req := s.request(policy)
	req.Offline, req.Now = true, func() time.Time { return time.Now().Add(shift) }
	s.stopIn(s.target(), req, 1000)
	if shift < 0 {
		s.push(s.read(s.file("APP.jwt")))
	}
}

func TestNscRenewsAndPrunes(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	policy := func(users string) string {
		return `profiles: {web: {publish: "a.{user}", expires: 3h}}` + "\nusers: {web: [" + users + "]}"
	}
	s.applyAt(-150*time.Minute, policy("a, b, c"))
	first := s.user("web.a")
	s.apply(0, policy("a, b"), "--yes", "renewed: less than a third")
	if next := s.user("web.a"); next.Subject != first.Subject || next.Expires <= first.Expires {
		t.Errorf("got %v after %v, want the same key for longer", next, first)
	}
	s.publishes(s.login("web.a"), "a.a", "a.b")
	s.applyAt(100*time.Hour, policy("a, b, d, e"))
	s.applyAt(100*time.Hour, policy("a, b, d"))
	s.applyAt(100*time.Hour, policy("a, b"))
	if got := s.claims().Revocations; len(got) != 2 {
		t.Errorf("got the revocations %v, want those of d and e", got)
	}
}

func TestNscOwnKey(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	own := s.User(t, jwt.Permissions{})
	claims, err := jwt.DecodeUserClaims(own.JWT)
	s.check(err)
	policy := "profiles: {web: {publish: a}}\nusers: {web: {ann: {key: " + claims.Subject + "}}}"
	s.apply(0, policy, "--yes")
	s.apply(0, policy, "--plan", "nothing to do")
	own.JWT = s.read(filepath.Join(s.out(), "web.ann.jwt"))
	s.publishes(s.Connect(t, own), "a", "b")
	s.apply(0, "profiles: {web: {publish: a}}\nusers: {}", "--yes --force")
	wantRefused(t, s.URL(), own.File(t))
}

func TestNscReadsAgainBeforeWriting(t *testing.T) {
	t.Parallel()
	for _, put := range []func(nscSite, string){nscSite.store, nscSite.push} {
		s := newNscSite(t)
		r, err := s.target().Plan(s.request(nscWeb))
		s.check(err)
		put(s, s.edited(func(c *jwt.AccountClaims) { c.Limits.Conn += 10 }))
		if err := r.Apply(); err == nil || !strings.Contains(err.Error(), "during this run") {
			t.Errorf("got %v, want a refusal", err)
		}
		r.Close()
		if _, err := os.Stat(s.target().Home()); err == nil || len(s.claims().SigningKeys) > 0 {
			t.Error("the refused run wrote to the store")
		}
	}
}

// wantCounts checks the numbers of signing keys, users, credential files and seeds.
func (s nscSite) wantCounts(keys, users int) {
	s.Helper()
	count := func(pattern string) int {
		found, err := filepath.Glob(pattern)
		s.check(err)
		return len(found)
	}
	got := []int{len(s.claims().SigningKeys), count(s.file("users/*")), count(s.credsOf("*")), count(s.target().Keys + "/keys/*/*/*")}
	if diff := cmp.Diff([]int{keys, users, users, 3 + keys + users}, got); diff != "" {
		s.T.Errorf("signing keys, users, credentials, seeds: %s", diff)
	}
}

func TestNscFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	first := "profiles: {web: {publish: a}, gone: {publish: g}, " + fullProfile("a") + "}\nusers: {web: [stays, leaves], gone: g, full: bob}"
	next := "buckets: {b: {}}\nprofiles: {web: {publish: b}, added: {publish: c}, " + fullProfile("b") +
		"}\nusers: {web: stays, added: x, full: bob}"
	for steps, stopped := 1, true; stopped; steps++ {
		s := newNscSite(t)
		s.stopIn(s.target(), s.request(first), steps)
		s.apply(0, first, "--yes")
		s.wantCounts(2, 4)
		stays, ended := s.handedOut("web.stays"), []string{s.handedOut("web.leaves"), s.handedOut("gone.g"), s.handedOut("full.bob")}
		stopped = s.stopIn(s.target(), s.request(next), steps)
		wantServed(t, connectWith(t, s.URL(), stays))
		s.apply(0, next, "--yes")
		s.apply(0, next, "--plan", "^shop: nothing to do")
		s.wantCounts(2, 3)
		s.publishes(connectWith(t, s.URL(), stays), "b", "a")
		s.publishes(s.login("full.bob"), "b", "a")
		s.publishes(s.login("added.x"), "c", "a")
		for _, file := range ended {
			wantRefused(t, s.URL(), file)
		}
		s.Shutdown()
	}
}

func TestNscTwoAtOnce(t *testing.T) {
	t.Parallel()
	s := newNscSite(t)
	args, codes := s.args(nscWeb, "--yes"), make(chan int)
	for range 2 {
		go func() { codes <- Run(args, strings.NewReader(""), io.Discard, io.Discard) }()
	}
	if a, b := <-codes, <-codes; a != 0 || b != 0 {
		t.Errorf("exit codes %d and %d, want 0", a, b)
	}
	s.wantCounts(1, 3)
	s.publishes(s.login("web.bob"), "a.bob", "a.alice")
}

func TestNscNamesTheServerThatLacksIt(t *testing.T) {
	t.Parallel()
	started := 0
	servers := natstest.StartCluster(t, 3, func(o *server.Options) {
		if started++; started < 3 {
			natstest.FullResolver(t)(o)
		}
	})
	s, last := nscSiteOf(t, servers[0]), servers[2]
	s.apply(3, nscWeb, "--yes --timeout 2s", "not applied on "+last.Name()+":", "resolver: MEMORY")
	s.publishes(s.login("web.bob"), "a.bob", "a.alice")
	bob := natstest.Creds{JWT: s.read(s.file("users/web.bob.jwt")), Seed: s.read(s.seedFile(s.user("web.bob").Subject))}
	refusal := func() string { return strings.Join(last.Login(t, bob), "") } // a raw login: a client library would fail over to another server
	if got := refusal(); !strings.Contains(got, "Authorization Violation") {
		t.Errorf("login at %s: got %q, want a refusal", last.Name(), got)
	}
	s.apply(3, nscWeb, "--plan", "differs from the store on "+last.Name()+",")
	_, err := s.Connect(t, s.System.User(t, jwt.Permissions{})).Request("$SYS.REQ.ACCOUNT."+s.claims().Subject+".CLAIMS.UPDATE",
		[]byte(s.read(s.file("APP.jwt"))), patience)
	s.check(err)
	natstest.Await(t, refusal)
	s.apply(0, nscWeb, "--yes", "applied on 3 of 3 servers")
	s.apply(3, nscWeb, "--plan --servers 4", "only 3 of 4 servers answered")
	last.Shutdown()
	s.apply(3, nscWeb, "--plan", "missing: "+last.Name(), "state how many there are now with --servers N")
	s.apply(0, nscWeb, "--yes --servers 2", "applied on 2 of 2 servers")
	s.publishes(s.login("web.bob"), "a.bob", "a.alice")
}

func TestNscExports(t *testing.T) {
	t.Parallel()
	server := natstest.Start(t, natstest.FullResolver(t))
	center := server.NewAccount(t, "CENTER")
	s := nscSiteOf(t, server)
	s.push(center.JWT(t))
	const policy = "accounts: [app, center]\nexports: [{stream: news, from: center, to: [app]}]\n" +
		"profiles: {web: {subscribe: news}, desk: {account: center, publish: news}}\nusers: {web: a, desk: b}"
	s.apply(0, policy, "--yes")
	s.store(s.edited(func(c *jwt.AccountClaims) { c.Imports = nil }))
	s.apply(3, policy, "--plan --offline --renew web.a", below("~ account APP", `! is reset to the policy: \+ import`))
	s.apply(0, policy, "--yes")
	sub, desk := subscribe(t, s.login("web.a"), "news"), s.handedOut("desk.b")
	s.check(s.login("desk.b").Publish("news", nil))
	_, err := sub.NextMsg(patience)
	s.check(err)
	s.apply(0, "profiles: {web: {subscribe: news}}\nusers: {web: a}", "--yes")
	wantRefused(t, s.URL(), desk)
	if imports := s.claims().Imports; len(imports) > 0 {
		t.Errorf("got the imports %v, want none", imports)
	}
}
