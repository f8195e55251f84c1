package diff

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func sideOf(t *testing.T, files map[string]string) *Side {
	dir := t.TempDir()
	for name, text := range files {
		must.OK(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return Read(inventory.Options{}, dir, "", time.Unix(1000, 0))
}

// wantGains checks the kinds of gains from a to b, and those from b to a.
func wantGains(t *testing.T, name string, a, b *Side, forth, back string) {
	t.Helper()
	for i, r := range []*Report{Compare(a, b), Compare(b, a)} {
		var kinds []string
		for _, c := range r.Gained {
			kinds = append(kinds, c.Kind)
		}
		slices.Sort(kinds)
		if r.Partial {
			kinds = []string{"partial"}
		}
		if diff := cmp.Diff([]string{forth, back}[i], strings.Join(slices.Compact(kinds), " ")); diff != "" {
			t.Errorf("%s, direction %d: %s%v %v", name, i, diff, r.Gained, r.Unknown)
		}
	}
}

type edit struct{ old, next, forth, back string }

func tryEdits(t *testing.T, file, text string, edits []edit) {
	base := sideOf(t, map[string]string{file: text})
	for _, e := range edits {
		if !strings.Contains(text, e.old) {
			t.Fatalf("no %q to replace", e.old)
		}
		wantGains(t, e.old+" to "+e.next, base, sideOf(t, map[string]string{file: strings.Replace(text, e.old, e.next, 1)}), e.forth, e.back)
	}
}

func TestConfigurations(t *testing.T) {
	tryEdits(t, "nats.conf", `listen: "127.0.0.1:4222"
accounts {
  A { users: [{user: al, password: pw, allowed_connection_types: [STANDARD], permissions: {publish: ["a.>"], subscribe: {deny: [x]}}}]
      exports: [{stream: "e.>", accounts: [B]}] }
  B { imports: [{stream: {account: A, subject: "e.a"}}] }
  C { users: [{user: cy, password: other}] }
}`, []edit{
		{`"a.>"`, `"a.*", "a.*.>"`, "", ""},
		{"password: pw", "password: changed", "", ""},
		{`["a.>"]`, "[]", "other account subject", ""},
		{"deny: [x]", `deny: ["x q"]`, "subject", ""},
		{"deny: [x]", "deny: [$NOT_SET_HERE]", "partial", "partial"},
		{`"a.>"`, `"a..b"`, "partial", "partial"},
		{"publish:", "allow_responses: true, publish:", "responses", ""},
		{"[STANDARD]", "$NOT_SET_HERE", "partial", "partial"},
		{"[STANDARD]", "[STANDARD, MQTT]", "connection", ""},
		{"{user: cy", "{user: di, password: x}, {user: cy", "subject user", ""},
		{"}\n  C {", "\n", "other account subject user", "account subject user"},
		{"accounts: [B]", "accounts: [B, C]", "export", ""},
		{", accounts: [B]", "", "export", ""},
		{"e.a", "e.*", "import", ""},
		{"C {", "C { mappings: {m: n}\n", "mapping", "mapping"},
		{"password: pw, ", "", "server", ""},
		{"127.0.0.1", "0.0.0.0", "server", ""},
		{"listen", "no_auth_user: al\nlisten", "server", ""},
		{"listen", "leafnodes {port: 7422}\nlisten", "jetstream server", ""},
		{"listen", "system_account: C\nlisten", "account", ""},
	})
	tryEdits(t, "nats.conf", "authorization {users: [{user: a, password: b}]}",
		[]edit{{"{user: a, password: b}", "", "server", "subject user"}})
}

func TestPolicies(t *testing.T) {
	tryEdits(t, "p.yaml", `policy: shop
accounts: [main, other]
streams:
  S: {subjects: [s.>]}
  T: {subjects: t.>}
profiles:
  web:
    params: {user: "[a-z]+", team: token}
    publish: ["w.{user}.{team}"]
    deny: w.admin.>
  worker:
    consume: {stream: S, filter: s.a, create: false}
    source_networks: 10.1.0.0/16
users:
  worker: [one]
`, []edit{
		{"[a-z]+", "[a-z][a-z]*", "", ""},
		{"[a-z]+", "[a-z0-9]+", "parameter", ""},
		{"{user}.{team}", "{team}.{user}", "subject", "subject"},
		{"{user}.{team}", "{user}.*", "subject", ""},
		{`{team}"]`, `{team}", "w.{user}.team1"]`, "subject", ""},
		{"    deny: w.admin.>\n", "", "deny", ""},
		{"[s.>]", "[s.>, u]", "stream", ""},
		{"[s.>]", "[s.>], sources: T", "stream", ""},
		{"filter: s.a", "filter: s.>", "consumer", ""},
		{"10.1.0.0/16", "10.0.0.0/8", "connection", ""},
		{"  web:", "  web:\n    expires: 90d", "lifetime", ""},
		{"  web:", "  web:\n    connection_types: standard", "", "connection"},
		{"  web:", "  web:\n    account: other", "profile subject", "profile subject"},
		{"[one]", "[one, two]", "subject user", ""},
		{"users:", "exports: [{stream: s.a, from: main, to: [other]}]\nusers:", "export", ""},
		{"users:", "usres:", "partial", "partial"},
	})
}

// signed is an account with a user, and maybe an earlier credential of that user.
type signed struct {
	account       *jwt.AccountClaims
	user, earlier *jwt.UserClaims
}

func newUser(allow string) *jwt.UserClaims {
	u := jwt.NewUserClaims(must.Get(must.Get(nkeys.CreateUser()).PublicKey()))
	u.Name, u.Expires, u.Pub.Allow, u.Sub.Allow = "al", 2000, []string{allow}, []string{"_INBOX_" + u.Subject + ".>"}
	return u
}

func TestJWTs(t *testing.T) {
	operator, account := must.Get(nkeys.CreateOperator()), must.Get(nkeys.CreateAccount())
	key := must.Get(must.Get(nkeys.CreateAccount()).PublicKey())
	side := func(change func(*signed)) *Side {
		s := &signed{account: jwt.NewAccountClaims(must.Get(account.PublicKey())), user: newUser("a")}
		s.account.RevokeAt(jwt.All, time.Unix(500, 0))
		s.account.SigningKeys.AddScopedSigner(&jwt.UserScope{Kind: jwt.UserScopeType, Key: key})
		change(s)
		files := map[string]string{"a.jwt": must.Get(s.account.Encode(operator)), "u.jwt": must.Get(s.user.Encode(account))}
		if s.earlier != nil {
			files["v.jwt"] = must.Get(s.earlier.Encode(account))
		}
		return sideOf(t, files)
	}
	for _, tt := range []struct {
		name, forth, back string
		change            func(*signed)
	}{
		{"renewed with another key", "", "", func(s *signed) { s.user.Expires = 3000 }},
		{"account expired", "", "lifetime", func(s *signed) { s.account.Expires = 1 }},
		{"account starts later", "", "lifetime", func(s *signed) { s.account.NotBefore = 1500 }},
		{"starts later", "", "lifetime", func(s *signed) { s.user.NotBefore = 1500 }},
		{"lasts longer", "lifetime", "", func(s *signed) { s.user.Expires = 1 << 35 }},
		{"expired", "", "lifetime", func(s *signed) { s.user.Expires = 1 }},
		{"a second, wider credential", "subject", "", func(s *signed) { s.earlier = newUser("b") }},
		{"an expired, wider credential", "", "", func(s *signed) { s.earlier = newUser("b"); s.earlier.Expires = 1 }},
		{"no expiry", "lifetime", "", func(s *signed) { s.user.Expires = 0 }},
		{"bearer", "connection", "", func(s *signed) { s.user.BearerToken = true }},
		{"revocation lifted", "revocation", "", func(s *signed) { s.account.Revocations = nil }},
		{"revocation moved back", "revocation", "", func(s *signed) { s.account.Revocations[jwt.All] = 400 }},
		{"revoked", "", "revocation subject user", func(s *signed) { s.account.Revocations[s.user.Subject] = 1 << 35 }},
		{"scope removed", "key", "key subject", func(s *signed) { s.account.SigningKeys[key] = nil }},
		{"scope narrowed", "", "subject", func(s *signed) { s.account.SigningKeys[key].(*jwt.UserScope).Template.Pub.Allow.Add("x") }},
		{"defaults", "", "subject", func(s *signed) { s.account.DefaultPermissions.Pub.Deny.Add("x") }},
		{"export", "export", "", func(s *signed) { s.account.Exports.Add(&jwt.Export{Subject: "x", Type: jwt.Stream}) }},
		{"unknown scope", "partial", "partial", func(s *signed) { s.user.IssuerAccount = key; s.user.SetScoped(true) }},
	} {
		wantGains(t, tt.name, side(func(*signed) {}), side(tt.change), tt.forth, tt.back)
	}
}

func TestWiderExpression(t *testing.T) {
	for _, tt := range [][3]string{{"[a-c]+", "[a-d]+", "d"}, {"a{1,3}", "a+", "aaaa"}, {"a+", "a{1,3}", ""}, {"k", "(?i)k", "K"},
		{".+", "x|yy", ""}, {"[a-z]", ".", "!"}} {
		if got, wider := widerExpression("^(?:"+tt[0]+")$", "^(?:"+tt[1]+")$"); got != tt[2] || wider != (got != "") {
			t.Errorf("%q: got %q, %v", tt, got, wider)
		}
	}
}

func TestSettingsOfShares(t *testing.T) {
	tryEdits(t, "nats.conf", `accounts {
  A { exports: [{service: "s.*.*"}], mappings: {m: [{destination: y, weight: 50, cluster: z}]} }
  B { imports: [{service: {account: A, subject: "s.*.*"}, to: "t.$1.$2"}] }
}`, []edit{
		{", cluster: z", "", "mapping", "mapping"},
		{"50", "60", "mapping", "mapping"},
		{"weight: 50, cluster: z", "cluster: z, weight: 50", "", ""},
		{"to:", "share: true, to:", "import", "import"},
		{"$1.$2", "$2.$1", "import", "import"},
		{"{service", "{latency: {sampling: 100, subject: l}, service", "export", "export"},
		{"{service", "{response_type: stream, service", "export", ""},
	})
}

func TestSignedImportNamesExporterAndSettings(t *testing.T) {
	operator, key := must.Get(nkeys.CreateOperator()), func() string { return must.Get(must.Get(nkeys.CreateAccount()).PublicKey()) }
	a, b := jwt.NewAccountClaims(key()), jwt.NewAccountClaims(key())
	a.Name = "A"
	side := func(share bool) *Side {
		b.Imports = jwt.Imports{{Account: a.Subject, Subject: "s", Type: jwt.Service, Share: share}}
		return sideOf(t, map[string]string{"a.jwt": must.Get(a.Encode(operator)), "b.jwt": must.Get(b.Encode(operator))})
	}
	if got := Compare(side(false), side(true)).Gained; len(got) != 1 || got[0].What != "imports the service s from A, share: true" {
		t.Errorf("got %v", got)
	}
}
