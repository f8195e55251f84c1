//go:build integration

package root_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const loginViolation = "nats: Authorization Violation"

// operatorWith returns an operator whose account SHOP is edited.
func operatorWith(edit func(*jwt.AccountClaims)) *keptOperator {
	o := newKeptOperator()
	key := must.Get(nkeys.CreateOperator())
	operator := must.Get(jwt.DecodeOperatorClaims(o.newer))
	operator.Subject = must.Get(key.PublicKey())
	shop := must.Get(jwt.DecodeAccountClaims(o.shopJWT))
	edit(shop)
	o.newer = must.Get(operator.Encode(key))
	o.sysJWT = must.Get(must.Get(jwt.DecodeAccountClaims(o.sysJWT)).Encode(key))
	o.shopJWT = must.Get(shop.Encode(key))
	return o
}

func TestExplainAccountOfACredential(t *testing.T) {
	t.Parallel()
	const wrongIssuer, unknown = "its issuer_account is not that account", "does not know the account"
	signing := must.Get(nkeys.CreateAccount())
	o := operatorWith(func(c *jwt.AccountClaims) { c.SigningKeys.Add(must.Get(signing.PublicKey())) })
	s := startKept(t, o, "")
	shop := must.Get(o.shop.PublicKey())
	naming := func(account string) string {
		return keptCreds(t, signing, func(u *jwt.UserClaims) { u.IssuerAccount = account })
	}
	for _, tt := range []struct {
		name, creds string
		works       bool
		want        []string
	}{
		{"no issuer_account", naming(""), false, []string{"^why .*names no issuer account, and its issuer is a signing key of " + shop}},
		{"the signing key as issuer_account", naming(must.Get(signing.PublicKey())), false, []string{wrongIssuer, "issuer_account set to " + shop}},
		{"as advised", naming(shop), true, []string{"!" + wrongIssuer, "!" + unknown}},
		{"in resolver_preload", keptCreds(t, o.shop, unchanged), true, []string{"!" + unknown}},
		{"not in resolver_preload", keptCreds(t, must.Get(nkeys.CreateAccount()), unchanged), false, []string{unknown + ".*not in resolver_preload"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if err := rig.TryLogin(s.ClientURL(), nats.UserCredentials(tt.creds)); (err == nil) != tt.works {
				t.Fatalf("control: the login gives %v", err)
			}
			rig.WantText(t, 0, []string{"explain", loginViolation, "--creds", tt.creds, "--in", s.Conf}, tt.want...)
		})
	}
}

func TestExplainRevocationInTheResolversFolder(t *testing.T) {
	t.Parallel()
	const says = "The account's JWT in the resolver's folder .* revokes this credential"
	revoked := must.Get(nkeys.CreateUser())
	public := must.Get(revoked.PublicKey())
	o := operatorWith(func(c *jwt.AccountClaims) { c.RevokeAt(public, time.Now().Add(-time.Hour)) })
	dir := t.TempDir()
	for key, token := range map[nkeys.KeyPair]string{o.sys: o.sysJWT, o.shop: o.shopJWT} {
		natstest.OK(t, os.WriteFile(filepath.Join(dir, must.Get(key.PublicKey())+".jwt"), []byte(token), 0o600))
	}
	s := rig.StartForeign(t, fmt.Sprintf("operator: %q\nresolver {type: full, dir: %q}", o.newer, dir))
	file := func(token string) string {
		return rig.KeptFile(t, "app.creds", string(must.Get(jwt.FormatUserConfig(token, must.Get(revoked.Seed())))))
	}
	newer := must.Get(jwt.NewUserClaims(public).Encode(o.shop))
	older := file(backdated(newer, o.shop))
	text := rig.FailureOf(t, rig.TryLogin(s.ClientURL(), nats.UserCredentials(older)))
	rig.WantText(t, 0, []string{"explain", text, "--creds", older, "--in", s.Conf}, "^why .*"+says, "issue a new credential")

	natstest.OK(t, rig.TryLogin(s.ClientURL(), nats.UserCredentials(file(newer))))
	rig.WantText(t, 0, []string{"explain", text, "--creds", file(newer), "--in", s.Conf}, "!"+says)
}

func TestExplainFilesThatAreNotLoaded(t *testing.T) {
	t.Parallel()
	const says = "has not loaded them as they are now"
	s := rig.StartForeign(t, "authorization {users: [{user: web, password: old}]}")
	edited := strings.Replace(string(must.Get(os.ReadFile(s.Conf))), "password: old", "password: pw", 1)
	natstest.OK(t, os.WriteFile(s.Conf, []byte(edited), 0o600))
	text := rig.FailureOf(t, rig.TryLogin(s.As("web")))
	explain := func(login string) []string { return []string{"explain", text, "--in", s.Conf, "--server", s.As(login)} }
	rig.WantText(t, 0, explain("web"), "^why .*"+says, "^do +Reload the server")
	rig.WantText(t, 0, explain("web:other"), "differs from the one at", "!"+says)

	natstest.OK(t, s.Reload())
	natstest.OK(t, rig.TryLogin(s.As("web")))
	rig.WantText(t, 0, explain("web"), "accepts the login", "!"+says)
}

func TestExplainFileWithOnlyASeed(t *testing.T) {
	t.Parallel()
	const says = "the file has only an nkey's seed"
	key := must.Get(nkeys.CreateUser())
	seed := string(must.Get(key.Seed()))
	file := rig.KeptFile(t, "app.creds", seed)
	s := rig.StartForeign(t, "authorization {users: [{nkey: "+must.Get(key.PublicKey())+"}]}")
	rig.FailureOf(t, rig.TryLogin(s.ClientURL(), nats.UserCredentials(file)))
	rig.WantText(t, 0, []string{"explain", loginViolation, "--creds", file}, "^login refused", says, "--nkey", "!"+seed)
	natstest.OK(t, rig.TryLogin(s.ClientURL(), must.Get(nats.NkeyOptionFromSeed(file))))
	rig.WantText(t, 0, []string{"explain", loginViolation, "--creds", keptCreds(t, newKeptOperator().shop, unchanged)}, "!"+says)
}

// TestExplainConfigurationThatDoesNotParse gives the server's complaint together with the file that it is about.
func TestExplainConfigurationThatDoesNotParse(t *testing.T) {
	t.Parallel()
	conf := rig.KeptFile(t, "nats.conf", "port: 4222\nauthorization {\n  users: [{user: web, password: pw}}\n}\n")
	_, err := server.ProcessConfigFile(conf)
	text := "nats-server: " + rig.FailureOf(t, err)
	rig.WantText(t, 0, []string{"explain", text}, "^server does not start")
	rig.WantText(t, 1, []string{"explain", text, "--in", conf}, "^server does not start", regexp.QuoteMeta("nats.conf:3"))
	rig.WantText(t, 1, []string{"explain", loginViolation, "--in", conf}, "!^login refused", regexp.QuoteMeta("nats.conf:3"))

	including := rig.KeptFile(t, "nats.conf", "include missing.conf\n")
	_, err = server.ProcessConfigFile(including)
	rig.WantText(t, 1, []string{"explain", "nats-server: " + rig.FailureOf(t, err), "--in", including}, "^server does not start",
		"an included file cannot be read")

	unclosed := rig.KeptFile(t, "nats.conf", "authorization {\n  user: web\n")
	rig.WantText(t, 1, []string{"explain", text, "--in", unclosed}, "the text ends inside a block", "hint: ", "!^server does not start")
}

func TestExplainLimitOfLeafNodes(t *testing.T) {
	t.Parallel()
	const client = "nats: maximum account active connections exceeded"
	const leaf = "[ERR] 127.0.0.1:50000 - lid:7 - maximum account active connections exceeded"
	o := operatorWith(func(c *jwt.AccountClaims) { c.Limits.LeafNodeConn = 0 })
	creds := keptCreds(t, o.shop, func(u *jwt.UserClaims) { u.AllowedConnectionTypes = nil })
	kept := startKept(t, o, "")
	natstest.OK(t, rig.TryLogin(kept.ClientURL(), nats.UserCredentials(creds)))
	configured := rig.StartForeign(t, "accounts {SHOP {users: [{user: app, password: pw}], limits {max_leafnodes: 0}}}")
	natstest.OK(t, rig.TryLogin(configured.As("app")))
	for _, flags := range [][]string{{"--creds", creds, "--in", kept.Conf}, {"--user", "app", "--in", configured.Conf}} {
		rig.WantText(t, 0, append([]string{"explain", client}, flags...), "SHOP has no limit of connections", "!has a limit of")
		rig.WantText(t, 0, append([]string{"explain", leaf}, flags...), "SHOP has a limit of 0 .*leaf")
	}
}

// TestExplainCommandUnderAWildcard has grants that name no command, and let the request pass.
func TestExplainCommandUnderAWildcard(t *testing.T) {
	t.Parallel()
	const request = "cotal.main.ep.one.manager.list.ann.u1.n0nce"
	for _, grant := range []string{"cotal.>", "cotal.main.*.>", "cotal.main.ep.one.*.>"} {
		s := rig.StartForeign(t, fmt.Sprintf("authorization {users: [{user: ann, password: pw, permissions {publish: %q}}]}", grant))
		ann := s.Dial("ann")
		natstest.OK(t, ann.Publish(request, nil))
		if rig.RefusedBy(t, ann, request) {
			t.Fatalf("control: %s does not admit the request", grant)
		}
		rig.WantText(t, 0, []string{"explain", "no reply to manager.list within 5s", "--user", "ann", "--in", s.Conf}, "!no grant for the command", "!^deny")
	}
}

func TestExplainTruncatedTextWhoseFirstErrorIsRefuted(t *testing.T) {
	t.Parallel()
	conf := rig.KeptFile(t, "nats.conf", "accounts {SHOP {users: [{user: app, password: pw}]}}")
	const errors = "nats: maximum account active connections exceeded\nnats: maximum payload exceeded\n"
	for _, tt := range []struct {
		name, text string
		code       int
	}{
		{"whole", errors, 0},
		{"truncated", errors + strings.Repeat("x", 70<<10) + "\n", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, _ := rig.Command(t, tt.code, "explain", tt.text)
			rig.WantMatch(t, out, `(?s)limit of connections.*max_payload`, true)
			out, _ = rig.Command(t, tt.code, "explain", tt.text, "--user", "app", "--in", conf)
			rig.WantMatch(t, out, "limit of connections", false)
			rig.WantMatch(t, out, "Lines truncated", tt.code != 0)
		})
	}
}
