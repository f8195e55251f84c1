//go:build integration

package changes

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

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const nscWeb = "profiles: {web: {publish: \"a.{user}\"}}\nusers: {web: [alice, bob, carol]}"

func TestNscKeepsTheRest(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	body := func(token string) (doc keydir.Document, inner map[string]any) {
		s.Check(keydir.Payload(token, &doc))
		return doc, doc["nats"].(map[string]any)
	}
	doc, before := body(s.Edited(func(c *jwt.AccountClaims) {
		c.Limits.Data = 1<<62 + 1
		c.SigningKeys.AddScopedSigner(&jwt.UserScope{Kind: jwt.UserScopeType, Key: s.System.PublicKey(), Role: "shopping/web"})
		c.Mappings = jwt.Mapping{"from": {{Subject: "to"}}}
		c.Exports.Add(&jwt.Export{Subject: "theirs", Type: jwt.Stream})
		c.RevokeAt(jwt.All, time.Unix(1, 0))
	}))
	doc["future"], before["future"], before["signing_keys"].([]any)[0].(map[string]any)["future"] = "x", []any{"y"}, "z"
	token, err := accounts.Sign(doc, s.Key(s.OperatorSeed), time.Now(), 0)
	s.Check(err)
	s.Store(token)
	s.Push(token)
	s.Apply(0, nscWeb, "--yes")
	doc, after := body(s.Read(s.File("APP.jwt")))
	after["signing_keys"] = after["signing_keys"].([]any)[:1]
	if diff := cmp.Diff(before, after); diff != "" || doc["future"] != "x" {
		t.Errorf("future is %v; %s", doc["future"], diff)
	}
}

func TestNscDrift(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb, "--yes")
	key := s.UserClaims("web.alice").Issuer
	for _, put := range []func(string){s.Store, s.Push} {
		for want, edit := range map[string]func(*jwt.AccountClaims){
			rig.Below("~ profile web", `! another program added publish chat, which is undone`): func(c *jwt.AccountClaims) { jwtplan.ScopeIn(c, key).Template.Pub.Allow.Add("chat") },
			rig.Below("~ profile web", `! another program removed .* scope`):                    func(c *jwt.AccountClaims) { c.SigningKeys.Add(key) },
			rig.Below("~ account APP", `! `):                                                    func(c *jwt.AccountClaims) { jwtplan.ScopeIn(c, key).Role = "mine" },
			`role shop/x does not belong to the policy`: func(c *jwt.AccountClaims) {
				c.SigningKeys.AddScopedSigner(&jwt.UserScope{Kind: jwt.UserScopeType, Key: s.System.PublicKey(), Role: "shop/x"})
			},
		} {
			put(s.Edited(edit))
			s.Apply(3, nscWeb, "--plan", want)
			s.Apply(0, nscWeb, "--yes")
			s.Publishes(s.Login("web.alice"), "a.alice", "chat")
		}
	}
	theirs := s.Edited(func(c *jwt.AccountClaims) { c.Limits.Conn = 50 })
	s.Push(theirs)
	s.Apply(3, nscWeb, "--yes", `outside of the policy .*limits.conn: -1 → 50`, `nsc push -a APP.*nsc pull`)
	s.Store(theirs)
	s.Apply(0, nscWeb, "--plan", "nothing to do")

	old := s.HandedOut("web.alice")
	s.Store(s.Edited(func(c *jwt.AccountClaims) { c.SigningKeys.Remove(key) }))
	s.Apply(0, nscWeb, "--yes", "gets a new signing key")
	rig.WantRefused(t, s.URL(), old)
	s.Publishes(s.Login("web.alice"), "a.alice", "chat")
}

// A push from an older store has also changed a claim that stops apply.
func TestNscKeepsARevocationThatWasPushedAway(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb, "--yes")
	bob := s.HandedOut("web.bob")
	s.Store(s.Edited(func(c *jwt.AccountClaims) { c.Revoke(s.UserClaims("web.bob").Subject) }))
	s.Apply(0, nscWeb, "--yes")
	s.Push(s.Edited(func(c *jwt.AccountClaims) { c.Revocations, c.Description = nil, "shop" }))
	s.Apply(3, nscWeb, "--plan", "have lost the revocations of web.bob")
	rig.ConnectWith(t, s.URL(), bob)
	s.Apply(3, nscWeb, "--yes", "revocations of web.bob, and only those were pushed again")
	rig.WantRefused(t, s.URL(), bob)
}

func TestNscUsersTakenOutByHand(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb, "--yes")
	revoked := func() string {
		return s.Edited(func(c *jwt.AccountClaims) { c.Revoke(s.UserClaims("web.bob").Subject) })
	}
	for _, takeOut := range []func(){
		func() { s.Store(revoked()) },
		func() { s.Push(revoked()) },
		func() { token := revoked(); s.Store(token); s.Push(token) },
		func() { s.Check(os.Remove(s.File("users/web.bob.jwt"))) },
	} {
		bob := s.HandedOut("web.bob")
		takeOut()
		s.Apply(0, nscWeb, "--yes", `^ *! user web.bob: revoked by hand; no credential is issued`)
		rig.WantRefused(t, s.URL(), bob)
		dropped := s.Edited(func(c *jwt.AccountClaims) { c.Revocations = nil })
		s.Store(dropped)
		s.Push(dropped)
		s.Apply(0, nscWeb, "--yes", `no credential is issued until`)
		rig.WantRefused(t, s.URL(), bob)
		s.Apply(0, nscWeb, "--yes --renew web.bob")
		s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")
	}
	s.Check(os.RemoveAll(s.File("users")))
	s.Apply(3, nscWeb, "--yes", "more than half")
}

func TestNscEditedUser(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	applyAt(s, -time.Hour, nscWeb)
	c := s.UserClaims("web.bob")
	c.Tags = s.UserClaims("web.alice").Tags
	token, err := c.Encode(s.Key(s.SeedFile(c.Issuer)))
	s.Check(errors.Join(err, os.WriteFile(s.File("users/web.bob.jwt"), []byte(token), 0o600)))
	edited := natstest.Creds{JWT: token, Seed: s.Read(s.SeedFile(c.Subject))}.File(t)
	s.Publishes(rig.ConnectWith(t, s.URL(), edited), "a.alice", "a.bob")
	s.Apply(3, nscWeb, "--plan", "another program changed its JWT")
	s.Apply(0, nscWeb, "--yes")
	rig.WantRefused(t, s.URL(), edited)
	s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")
}

// applyAt applies a policy offline with a shifted clock. For a shift into the past it also pushes the account.
func applyAt(s rig.NscSite, shift time.Duration, policy string) {
	req := s.Request(policy)
	req.Offline, req.Now = true, func() time.Time { return time.Now().Add(shift) }
	stopIn(s.PolicyDir, s.Target(), req, 1000)
	if shift < 0 {
		s.Push(s.Read(s.File("APP.jwt")))
	}
}

func TestNscRenewsAndPrunes(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	policy := func(users string) string {
		return `profiles: {web: {publish: "a.{user}", expires: 3h}}` + "\nusers: {web: [" + users + "]}"
	}
	applyAt(s, -150*time.Minute, policy("a, b, c"))
	first := s.UserClaims("web.a")
	s.Apply(0, policy("a, b"), "--yes", "renewed: less than a third")
	if next := s.UserClaims("web.a"); next.Subject != first.Subject || next.Expires <= first.Expires {
		t.Errorf("got %v after %v, want the same key for longer", next, first)
	}
	s.Publishes(s.Login("web.a"), "a.a", "a.b")
	applyAt(s, 100*time.Hour, policy("a, b, d, e"))
	applyAt(s, 100*time.Hour, policy("a, b, d"))
	applyAt(s, 100*time.Hour, policy("a, b"))
	if got := s.Claims().Revocations; len(got) != 2 {
		t.Errorf("got the revocations %v, want those of d and e", got)
	}
}

func TestNscOwnKey(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	own := s.User(t, jwt.Permissions{})
	claims, err := jwt.DecodeUserClaims(own.JWT)
	s.Check(err)
	policy := "profiles: {web: {publish: a}}\nusers: {web: {ann: {key: " + claims.Subject + "}}}"
	s.Apply(0, policy, "--yes")
	s.Apply(0, policy, "--plan", "nothing to do")
	own.JWT = s.Read(filepath.Join(s.Out(), "web.ann.jwt"))
	s.Publishes(s.Connect(t, own), "a", "b")
	s.Apply(0, "profiles: {web: {publish: a}}\nusers: {}", "--yes --force")
	rig.WantRefused(t, s.URL(), own.File(t))
}

func TestNscReadsAgainBeforeWriting(t *testing.T) {
	t.Parallel()
	for _, put := range []func(rig.NscSite, string){rig.NscSite.Store, rig.NscSite.Push} {
		s := rig.NewNscSite(t)
		r, err := s.Target().Plan(s.Request(nscWeb))
		s.Check(err)
		put(s, s.Edited(func(c *jwt.AccountClaims) { c.Limits.Conn += 10 }))
		if err := r.Apply(); err == nil || !strings.Contains(err.Error(), "during this run") {
			t.Errorf("got %v, want a refusal", err)
		}
		r.Close()
		if _, err := os.Stat(s.Target().Home()); err == nil || len(s.Claims().SigningKeys) > 0 {
			t.Error("the refused run wrote to the store")
		}
	}
}

// wantCounts checks the numbers of signing keys, users, credential files and seeds.
func wantCounts(s rig.NscSite, keys, users int) {
	s.Helper()
	count := func(pattern string) int {
		found, err := filepath.Glob(pattern)
		s.Check(err)
		return len(found)
	}
	got := []int{len(s.Claims().SigningKeys), count(s.File("users/*")), count(s.CredsOf("*")), count(s.Target().Keys + "/keys/*/*/*")}
	if diff := cmp.Diff([]int{keys, users, users, 3 + keys + users}, got); diff != "" {
		s.T.Errorf("signing keys, users, credentials, seeds: %s", diff)
	}
}

func TestNscFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	first := "profiles: {web: {publish: a}, gone: {publish: g}, " + rig.FullProfile("a") + "}\nusers: {web: [stays, leaves], gone: g, full: bob}"
	next := "buckets: {b: {}}\nprofiles: {web: {publish: b}, added: {publish: c}, " + rig.FullProfile("b") +
		"}\nusers: {web: stays, added: x, full: bob}"
	for steps, stopped := 1, true; stopped; steps++ {
		s := rig.NewNscSite(t)
		stopIn(s.PolicyDir, s.Target(), s.Request(first), steps)
		s.Apply(0, first, "--yes")
		wantCounts(s, 2, 4)
		stays := s.HandedOut("web.stays")
		ended := []string{s.HandedOut("web.leaves"), s.HandedOut("gone.g"), s.HandedOut("full.bob")}
		stopped = stopIn(s.PolicyDir, s.Target(), s.Request(next), steps)
		rig.WantServed(t, rig.ConnectWith(t, s.URL(), stays))
		s.Apply(0, next, "--yes")
		s.Apply(0, next, "--plan", "^shop: nothing to do")
		wantCounts(s, 2, 3)
		s.Publishes(rig.ConnectWith(t, s.URL(), stays), "b", "a")
		s.Publishes(s.Login("full.bob"), "b", "a")
		s.Publishes(s.Login("added.x"), "c", "a")
		for _, file := range ended {
			rig.WantRefused(t, s.URL(), file)
		}
		s.Shutdown()
	}
}

func TestNscTwoAtOnce(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	args := s.Args(nscWeb, "--yes")
	codes := make(chan int)
	for range 2 {
		go func() { codes <- root.Run(args, strings.NewReader(""), io.Discard, io.Discard) }()
	}
	if a, b := <-codes, <-codes; a != 0 || b != 0 {
		t.Errorf("exit codes %d and %d, want 0", a, b)
	}
	wantCounts(s, 1, 3)
	s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")
}

func TestNscNamesTheServerThatLacksIt(t *testing.T) {
	t.Parallel()
	started := 0
	servers := natstest.StartCluster(t, 3, func(o *server.Options) {
		if started++; started < 3 {
			natstest.FullResolver(t)(o)
		}
	})
	s, last := rig.NscSiteOf(t, servers[0]), servers[2]
	s.Apply(3, nscWeb, "--yes --timeout 2s", "not applied on "+last.Name()+":", "resolver: MEMORY")
	s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")
	bob := natstest.Creds{JWT: s.Read(s.File("users/web.bob.jwt")), Seed: s.Read(s.SeedFile(s.UserClaims("web.bob").Subject))}
	refusal := func() string { return strings.Join(last.Login(t, bob), "") } // a raw login: a client library would fail over to another server
	if got := refusal(); !strings.Contains(got, "Authorization Violation") {
		t.Errorf("login at %s: got %q, want a refusal", last.Name(), got)
	}
	s.Apply(3, nscWeb, "--plan", "differs from the store on "+last.Name()+",")
	_, err := s.Connect(t, s.System.User(t, jwt.Permissions{})).Request("$SYS.REQ.ACCOUNT."+s.Claims().Subject+".CLAIMS.UPDATE",
		[]byte(s.Read(s.File("APP.jwt"))), rig.Patience)
	s.Check(err)
	natstest.Await(t, refusal)
	s.Apply(0, nscWeb, "--yes", "applied on 3 of 3 servers")
	s.Apply(3, nscWeb, "--plan --servers 4", "only 3 of 4 servers answered")
	last.Shutdown()
	s.Apply(3, nscWeb, "--plan", "missing: "+last.Name(), "state how many there are now with --servers N")
	s.Apply(0, nscWeb, "--yes --servers 2", "applied on 2 of 2 servers")
	s.Publishes(s.Login("web.bob"), "a.bob", "a.alice")
}

func TestNscExports(t *testing.T) {
	t.Parallel()
	server := natstest.Start(t, natstest.FullResolver(t))
	center := server.NewAccount(t, "CENTER")
	s := rig.NscSiteOf(t, server)
	s.Push(center.JWT(t))
	const policy = "accounts: [app, center]\nexports: [{stream: news, from: center, to: [app]}]\n" +
		"profiles: {web: {subscribe: news}, desk: {account: center, publish: news}}\nusers: {web: a, desk: b}"
	s.Apply(0, policy, "--yes")
	s.Store(s.Edited(func(c *jwt.AccountClaims) { c.Imports = nil }))
	s.Apply(3, policy, "--plan --offline --renew web.a", rig.Below("~ account APP", `! is reset to the policy: \+ import`))
	s.Apply(0, policy, "--yes")
	sub := rig.Subscribe(t, s.Login("web.a"), "news")
	desk := s.HandedOut("desk.b")
	s.Check(s.Login("desk.b").Publish("news", nil))
	_, err := sub.NextMsg(rig.Patience)
	s.Check(err)
	s.Apply(0, "profiles: {web: {subscribe: news}}\nusers: {web: a}", "--yes")
	rig.WantRefused(t, s.URL(), desk)
	if imports := s.Claims().Imports; len(imports) > 0 {
		t.Errorf("got the imports %v, want none", imports)
	}
}
