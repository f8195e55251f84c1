//go:build integration

package root_test

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
)

// lineToPaste returns the first indented line of an answer that begins with a text.
func lineToPaste(t *testing.T, answer, begins string) string {
	t.Helper()
	m := regexp.MustCompile(`(?m)^ {11}(` + begins + `.*)$`).FindStringSubmatch(answer)
	if m == nil {
		t.Fatalf("no line begins with %q in:\n%s", begins, answer)
	}
	return m[1]
}

func TestExplainConnectionLimit(t *testing.T) {
	t.Parallel()
	const text = "nats: maximum account active connections exceeded"
	conf := rig.KeptFile(t, "nats.conf", `accounts {
		A {users: [{user: limited, password: pw}], limits {max_connections: 2}}
		B {users: [{user: free, password: pw}]}
	}`)
	rig.WantText(t, 0, []string{"explain", text, "--user", "limited", "--in", conf}, "has reached its limit", "A has a limit of 2")
	rig.WantText(t, 0, []string{"explain", text, "--user", "free", "--in", conf}, "!has reached its limit", "B has no limit")

	o := newKeptOperator()
	creds := keptCreds(t, o.shop, unchanged)
	rig.WantText(t, 0, []string{"explain", text, "--creds", creds, "--in", o.conf(t, o.newer, "")}, "!has reached its limit", "SHOP has no limit")
	server := natstest.Start(t)
	account := server.NewAccount(t, "FEW", func(c *jwt.AccountClaims) { c.Limits.Conn = 2 })
	args := []string{"explain", text, "--creds", account.User(t, jwt.Permissions{}).File(t), "--in", rig.KeptFile(t, "few.jwt", account.JWT(t))}
	rig.WantText(t, 0, args, "has reached its limit", "FEW has a limit of 2 connections")
}

// TestExplainRefusedReply pastes each printed rule, after which the service can send one more reply.
func TestExplainRefusedReply(t *testing.T) {
	t.Parallel()
	const placeholder = "# rule"
	s := rig.StartForeign(t, "authorization {users: [{user: web, password: pw}, {user: svc, password: pw, permissions {publish: log\n"+placeholder+"\n}}]}")
	reply := func(times int) error {
		service := natstest.Must(natstest.Dial(s.As("svc"), connect.Quiet()))(t)
		web := s.Dial("web")
		defer service.Close()
		requests := rig.Subscribe(t, service, "price")
		replies := rig.Subscribe(t, web, nats.NewInbox())
		natstest.OK(t, web.PublishRequest("price", replies.Subject, nil))
		request := natstest.Must(requests.NextMsg(rig.Patience))(t)
		for range times {
			if err := cmp.Or(request.Respond(nil), service.Flush(), service.LastError()); err != nil {
				return err
			}
			natstest.Must(replies.NextMsg(rig.Patience))(t)
		}
		return nil
	}
	rule := placeholder
	for _, tt := range []struct {
		replies     int
		says, never string
	}{
		{1, "has no allow_responses", "beyond it"},
		{2, `has allow_responses \(by default`, "has no allow_responses"},
		{11, `has allow_responses \(the rule at`, "has no allow_responses"},
	} {
		err := reply(tt.replies)
		if err == nil {
			t.Fatalf("%q admits %d replies", rule, tt.replies)
		}
		out, _ := rig.Command(t, 0, "explain", err.Error(), "--user", "svc", "--in", s.Conf)
		rig.WantMatch(t, out, `\Adeny.*\nwhy .*`+tt.says, true)
		rig.WantMatch(t, out, tt.never+"|guess", false)
		advised := lineToPaste(t, out, "allow_responses")
		s.ReloadWith(rule, advised)
		rule = advised
		if err := reply(tt.replies); err != nil {
			t.Errorf("after pasting %q, %d replies give %v", rule, tt.replies, err)
		}
	}
}

// TestExplainMappedCertificate lets the server decide which names match. explain must find the same user, or print a name that works.
func TestExplainMappedCertificate(t *testing.T) {
	t.Parallel()
	subject := pkix.Name{CommonName: "app", Organization: []string{"Acme"}}
	bare := x509.Certificate{Subject: subject}
	named := x509.Certificate{Subject: subject, EmailAddresses: []string{"app@acme.example"}, DNSNames: []string{"app.acme.example"},
		URIs: []*url.URL{{Scheme: "spiffe", Host: "acme.example", Path: "/app"}}}
	for _, tt := range []struct {
		name, user string
		cert       x509.Certificate
	}{
		{"email", "app@acme.example", named},
		{"DNS", "app.acme.example", named},
		{"DNS in capitals", "app.acme.example", x509.Certificate{Subject: subject, DNSNames: []string{"APP.acme.example"}}},
		{"URI", "spiffe://acme.example/app", named},
		{"subject", "CN=app,O=Acme", bare},
		{"subject in another order", "O=Acme, CN=app", bare},
		{"common name", "app", bare},
		{"stranger", "other@acme.example", named},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			cert, key := rig.SelfSigned(t, tt.cert)
			entry := fmt.Sprintf("user: %q", tt.user)
			s := rig.StartForeign(t, fmt.Sprintf("tls {cert_file: %[1]q, ca_file: %[1]q, key_file: %[2]q, verify_and_map: true}\n"+
				"authorization {users: [{%[3]s, permissions {publish: news}}]}", cert, key, entry))
			login := func() error {
				nc, err := nats.Connect(s.ClientURL(), nats.RootCAs(cert), nats.ClientCert(cert, key), nats.Timeout(rig.Patience), connect.Quiet())
				nc.Close()
				return err
			}
			explain := func(text string) string {
				var out strings.Builder
				root.Run([]string{"explain", text, "--in", s.Conf, "--server", s.ClientURL(), "--tlsca", cert, "--tlscert", cert, "--tlskey", key}, nil, &out, &out)
				return out.String()
			}
			user := tt.user
			if err := login(); err != nil {
				out := explain(err.Error())
				rig.WantMatch(t, out, `\nwhy .*verify_and_map`, true)
				rig.WantMatch(t, out, "guess|password", false)
				advised := lineToPaste(t, out, "user: ")
				s.ReloadWith(entry, advised)
				natstest.OK(t, login())
				user = strings.Split(advised, `"`)[1]
			}
			rig.WantMatch(t, explain("nats: Authorization Violation"), "verify_and_map", false)
			rig.WantMatch(t, explain(`Permissions Violation for Publish to "orders"`), regexp.QuoteMeta(user)+".* may not publish to orders", true)
		})
	}
}

func TestExplainUserOutsideAuthUsers(t *testing.T) {
	t.Parallel()
	const refused = "nats: Authorization Violation"
	issuer := must.Get(must.Get(nkeys.CreateAccount()).PublicKey())
	s := rig.StartForeign(t, `accounts {AUTH {users: [{user: auth, password: pw}]}, APP {users: [{user: backend, password: pw}]}}
		authorization {auth_callout {issuer: ISSUER, account: AUTH, auth_users: [auth]}}`, "ISSUER", issuer)
	s.Serve("auth", "$SYS.REQ.USER.AUTH") // an empty answer refuses the login
	rig.WantText(t, 0, []string{"explain", refused, "--in", s.Conf, "--server", s.As("backend")}, "backend is not in auth_users", "!^guess")
	rig.WantText(t, 0, []string{"explain", refused, "--in", s.Conf, "--server", s.As("auth")}, "!not in auth_users")
}

func TestExplainLoginBehindAnotherText(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, "authorization {users: [{user: web, password: pw}]}")
	for text, codeIfAdmitted := range map[string]int{"nats: timeout": 0, "the flux capacitor is unhappy today": 1} {
		rig.WantText(t, 0, []string{"explain", text, "--in", s.Conf, "--server", s.As("web:other")}, "^login refused", "differs from the one at")
		rig.WantText(t, codeIfAdmitted, []string{"explain", text, "--in", s.Conf, "--server", s.As("web")}, "!^login refused")
	}
}

func TestExplainRequestThatCrossesAsAStream(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, `accounts {
		WEB {users: [{user: web, password: pw}], exports: [{stream: price}]}
		SHOP {users: [{user: shop, password: pw}], imports: [{stream: {account: WEB, subject: price}}]}
	}`)
	s.Serve("shop", "price")
	args := []string{"explain", "nats: timeout", "--in", s.Conf, "--server", s.As("web"), "--tried"}
	rig.WantText(t, 0, append(args, "request stock"), "!as a stream, which")
	out, _ := rig.Command(t, 0, append(args, "request price")...)
	rig.WantMatch(t, out, `\nwhy .*SHOP imports price from WEB as a stream`, true)
	out, _ = rig.Command(t, 0, strings.Fields(lineToPaste(t, out, "cotalctl explain"))[1:]...)
	rig.WantMatch(t, out, `(?s)exports.*service.*price`, true)
}

func TestExplainExpiredFileOfAMesh(t *testing.T) {
	t.Parallel()
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{})
	args := []string{"explain", "nats: Authorization Violation", "--dir", m.Dir, "--creds", m.Delivery.Path}
	rig.WantText(t, 0, args, "!The mesh renews it")
	refmesh.Changed(t, m.Delivery.Path, m.Issuer, m.Delivery, func(c *jwt.UserClaims) { c.Expires = time.Now().Add(-time.Hour).Unix() })
	rig.WantText(t, 0, args, "^why +it expired", "The mesh renews it", "!cotalctl mint")
}

// TestExplainRemovedAccount has a line of a health check, which is no refused login although it says that an account is missing.
func TestExplainRemovedAccount(t *testing.T) {
	t.Parallel()
	const line = `[WRN] Healthcheck failed: "JetStream can not lookup account \"OLD\": account missing"`
	rig.WantText(t, 0, []string{"explain", line}, "^not NATS permissions", "Put the account back", "account purge")
	rig.WantText(t, 0, []string{"explain", "[ERR] Account fetch failed: account missing"}, "^login refused", "!account purge")
}

// TestExplainNamesWhatWorks makes a failed call again with the name that explain prints.
func TestExplainNamesWhatWorks(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	advised := func(user string, failure error, tried, pattern string) string {
		t.Helper()
		if failure == nil {
			t.Fatalf("%s works for %s", tried, user)
		}
		out, _ := rig.Command(t, 0, "explain", failure.Error(), "--tried", tried, "--server", shop.As(user), "--in", shop.Conf)
		m := regexp.MustCompile(pattern).FindStringSubmatch(out)
		if m == nil {
			t.Fatalf("want %q in:\n%s", pattern, out)
		}
		return m[1]
	}
	web := shop.Dial("web")
	_, err := web.Request("stock.count", nil, rig.Patience)
	natstest.Must(web.Request(advised("web", err, "request stock.count", `Use (\S+) in the client`), nil, rig.Patience))(t)

	_, err = shop.JS("web").Stream(t.Context(), "ORDERS")
	prefix := advised("web", err, "stream info ORDERS", `under the prefix ([\w.]*\w)`)
	js := natstest.Must(natstest.LegacyJetStream(web, nats.APIPrefix(prefix)))(t)
	if info := natstest.Must(js.StreamInfo("ORDERS"))(t); info.State.Msgs != 2 {
		t.Errorf("got %d messages, want 2", info.State.Msgs)
	}
}
