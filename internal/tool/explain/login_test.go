package explain

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/calls"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/explain/evidence"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// read loads the user of a credential, together with the given account JWTs.
func read(t *testing.T, c natstest.Creds, accounts ...string) *User {
	t.Helper()
	paths := []string{c.File(t)}
	for _, token := range accounts {
		path := filepath.Join(t.TempDir(), "account.jwt")
		must.OK(os.WriteFile(path, []byte(token), 0o600))
		paths = append(paths, path)
	}
	return must.Get(OfFile(must.Get(input.Open(audit.Config{Now: time.Now()}, paths...)), paths[0]))
}

func TestLoginAgreesWithServer(t *testing.T) {
	type (
		user    = *jwt.UserClaims
		account = *jwt.AccountClaims
	)
	s, now := natstest.Start(t), time.Now().UTC()
	hours := func(from, to time.Duration) func(user, account) {
		return func(u user, _ account) {
			u.Locale = "UTC"
			u.Times = []jwt.TimeRange{{Start: now.Add(from).Format(time.TimeOnly), End: now.Add(to).Format(time.TimeOnly)}}
		}
	}
	scope := func(u user, a account) {
		key := jwt.NewUserScope()
		key.Key, key.Template.Pub.Deny = u.Issuer, []string{"a.{{tag(team)}}"}
		a.SigningKeys.AddScopedSigner(key)
	}
	for i, tc := range []struct {
		refusal string
		edit    func(user, account)
	}{
		{"", func(user, account) {}},
		{"it expired", func(u user, _ account) { u.Expires = now.Unix() - 60 }},
		{"not valid before", func(u user, _ account) { u.NotBefore = now.Unix() + 3600 }},
		{"", hours(-time.Hour, time.Hour)},
		{"refused now", hours(time.Hour, 2*time.Hour)},
		{"revoked its key", func(u user, a account) { a.RevokeAt(u.Subject, now.Add(time.Hour)) }},
		{"revoked all", func(_ user, a account) { a.RevokeAt(jwt.All, now.Add(time.Hour)) }},
		{"", func(u user, a account) { a.RevokeAt(u.Subject, now.Add(-time.Hour)) }},
		{"no signing key", func(u user, a account) { a.SigningKeys.Remove(u.Issuer) }},
		{"no issuer account", func(u user, _ account) { u.IssuerAccount = "" }},
		{"", func(u user, _ account) { u.BearerToken = true }},
		{"disallows", func(u user, a account) { u.BearerToken, a.Limits.DisallowBearer = true, true }},
		{"account expired", func(_ user, a account) { a.Expires = now.Unix() - 60 }},
		{"0 connections", func(_ user, a account) { a.Limits.Conn = 0 }},
		{"mask", func(u user, _ account) { u.Src.Add("127.0.0.1") }},
		{"of its own", scope},
		{"A048", func(u user, a account) { scope(u, a); u.SetScoped(true) }},
		{"", func(u user, a account) { scope(u, a); u.SetScoped(true); u.Tags.Add("team:x") }},
	} {
		key, signer := must.Get(nkeys.CreateUser()), must.Get(nkeys.CreateAccount())
		claims := jwt.NewUserClaims(must.Get(key.PublicKey()))
		a := s.NewAccount(t, fmt.Sprint("A", i), func(a account) {
			claims.Issuer, claims.IssuerAccount = must.Get(signer.PublicKey()), a.Subject
			a.SigningKeys.Add(claims.Issuer)
			tc.edit(claims, a)
		})
		creds := natstest.Creds{JWT: must.Get(claims.Encode(signer)), Seed: string(must.Get(key.Seed()))}
		d, errs, refused := read(t, creds, a.JWT(t)).Describe(), s.Login(t, creds), tc.refusal != ""
		if len(errs) > 0 != refused || d.Verdict == decision.LoginRefused != refused || !strings.Contains(d.Cause, tc.refusal) {
			t.Errorf("case %d, want %q: the server says %q, the answer is %s: %s", i, tc.refusal, errs, d.Verdict, d.Cause)
		}
	}
}

func TestSeedOfAnotherUser(t *testing.T) {
	s := natstest.Start(t)
	for _, bearer := range []bool{false, true} {
		c, other := s.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.BearerToken = bearer }), s.User(t, jwt.Permissions{}).Seed
		_, got := Unusable("a.creds", bytes.ReplaceAll(must.Get(os.ReadFile(c.File(t))), []byte(c.Seed), []byte(other)))
		if errs := s.Login(t, natstest.Creds{JWT: c.JWT, Seed: other}); got != (len(errs) > 0) || got == bearer {
			t.Errorf("bearer %v: refused %v, the server says %q", bearer, got, errs)
		}
	}
}

func TestLongCredential(t *testing.T) {
	s := natstest.Start(t)
	s.SetControlLine(t, inventory.DefaultControlLine)
	for size, refused := range map[int]bool{100: false, 4000: true} {
		c := s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{strings.Repeat("a", size)}}})
		notes, errs := read(t, c, s.Account.JWT(t)).Describe().Partial, s.Login(t, c)
		if len(errs) > 0 != refused || strings.Contains(lines(notes...), "max_control_line") != refused {
			t.Errorf("size %d: notes %q, the server says %q", size, notes, errs)
		}
	}
}

func TestLive(t *testing.T) {
	s := natstest.Start(t)
	old := s.Account.JWT(t)
	s.UpdateAccount(t, s.Account, func(a *jwt.AccountClaims) { a.DefaultPermissions.Pub.Deny.Add("a") })
	watcher := s.Raw(t, s.User(t, jwt.Permissions{}))
	watcher.Do(natstest.SubOp("a", "", "1"))
	for _, tc := range []struct {
		perms jwt.Permissions
		want  decision.Verdict
		says  string
	}{
		{jwt.Permissions{}, decision.Deny, "only on the server: deny publish a"},
		{jwt.Permissions{Sub: jwt.Permission{Allow: []string{"_INBOX_x.>", "b q"}}}, decision.Allow, "the same permissions"},
		{jwt.Permissions{Pub: jwt.Permission{Allow: []string{"a"}}}, decision.Allow, "may not publish to $SYS.REQ.USER.INFO"},
		{jwt.Permissions{Sub: jwt.Permission{Allow: []string{"a"}}}, decision.Allow, "reply inbox"},
	} {
		c := s.User(t, tc.perms)
		u := read(t, c, old)
		server := evidence.Connect(t.Context(), evidence.Login{Inboxes: u.Inboxes(),
			Servers: connect.Servers{URLs: s.URL(), Options: []nats.Option{c.Option()}, Timeout: time.Minute}})
		u.Heard(server)
		server.Close()
		if d := u.Decide(calls.New("publish", "a")); d.Verdict != tc.want || !strings.Contains(d.Cause+lines(d.Partial...), tc.says) {
			t.Errorf("got %+v, want %s with %q", d, tc.want, tc.says)
		}
	}
	if got := watcher.Do(natstest.PubOp("b", "", ""))[0].Msgs; len(got) > 0 {
		t.Errorf("the call was made: %v", got)
	}
}
