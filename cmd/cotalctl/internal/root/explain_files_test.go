package root_test

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// keptOperator is an operator with the accounts SYS and SHOP. SHOP has JetStream, and is signed by a key that only the newer JWT lists.
type keptOperator struct {
	older, newer    string
	sys, shop       nkeys.KeyPair
	sysJWT, shopJWT string
}

func newKeptOperator() *keptOperator {
	key, signing := must.Get(nkeys.CreateOperator()), must.Get(nkeys.CreateOperator())
	o := &keptOperator{sys: must.Get(nkeys.CreateAccount()), shop: must.Get(nkeys.CreateAccount())}
	operator := jwt.NewOperatorClaims(must.Get(key.PublicKey()))
	sys, shop := jwt.NewAccountClaims(must.Get(o.sys.PublicKey())), jwt.NewAccountClaims(must.Get(o.shop.PublicKey()))
	operator.Name, operator.SystemAccount, sys.Name, shop.Name = "demo", sys.Subject, "SYS", "SHOP"
	shop.Limits.JetStreamLimits = jwt.JetStreamLimits{MemoryStorage: -1, DiskStorage: -1, Streams: -1, Consumer: -1}
	o.older = must.Get(operator.Encode(key))
	operator.SigningKeys.Add(must.Get(signing.PublicKey()))
	o.newer, o.older = must.Get(operator.Encode(key)), backdated(o.older, key)
	o.sysJWT, o.shopJWT = must.Get(sys.Encode(key)), must.Get(shop.Encode(signing))
	return o
}

// backdated signs a JWT again with an earlier time of issue, which jwt/v2 always sets to now.
func backdated(token string, key nkeys.KeyPair) string {
	parts, b64 := strings.Split(token, "."), base64.RawURLEncoding
	claims := regexp.MustCompile(`"iat":\d+`).ReplaceAll(must.Get(b64.DecodeString(parts[1])), []byte(`"iat":1700000000`))
	signed := parts[0] + "." + b64.EncodeToString(claims)
	return signed + "." + b64.EncodeToString(must.Get(key.Sign([]byte(signed))))
}

func (o *keptOperator) conf(t *testing.T, operator, more string) string {
	return rig.KeptFile(t, "server.conf", fmt.Sprintf("operator: %q\nresolver: MEMORY\nresolver_preload {%s: %q, %s: %q}\n%s\n",
		operator, must.Get(o.sys.PublicKey()), o.sysJWT, must.Get(o.shop.PublicKey()), o.shopJWT, more))
}

func keptCreds(t *testing.T, account nkeys.KeyPair, edit func(*jwt.UserClaims)) string {
	key := must.Get(nkeys.CreateUser())
	user := jwt.NewUserClaims(must.Get(key.PublicKey()))
	user.Name, user.Expires, user.AllowedConnectionTypes = "app", time.Now().Add(24*time.Hour).Unix(), []string{"STANDARD"}
	user.Pub.Allow.Add("orders.new")
	user.Sub.Allow.Add("_INBOX_app.>")
	edit(user)
	return rig.KeptFile(t, "app.creds", string(must.Get(jwt.FormatUserConfig(must.Get(user.Encode(account)), must.Get(key.Seed())))))
}

// TestExplainPutsTheCauseInTheFilesFirst gives each error with files that show its cause, and with files that do not.
func TestExplainPutsTheCauseInTheFilesFirst(t *testing.T) {
	t.Parallel()
	const (
		refused = "nats: Authorization Violation"
		mqtt    = `[7] 2026/12/26 08:14:49.738854 [ERR] 127.0.0.1:47314 - mid:5 - "c1" - authentication error - User "any"`
	)
	o := newKeptOperator()
	conf := o.conf(t, o.newer, "jetstream {}\nserver_name: a\nmqtt {port: 1883}")
	user := func(edit func(*jwt.UserClaims)) string { return keptCreds(t, o.shop, edit) }
	unlimited := func(u *jwt.UserClaims) { u.Permissions = jwt.Permissions{} }
	plain := user(unlimited)
	only := func(kind string, bearer bool) string {
		return user(func(u *jwt.UserClaims) { u.AllowedConnectionTypes, u.BearerToken = []string{kind}, bearer })
	}
	for _, tc := range []struct{ name, text, creds, conf, control, why string }{
		{"network", refused, user(func(u *jwt.UserClaims) { u.Src.Add("192.0.2.0/24") }), conf, plain, "app can log in only from 192.0.2.0/24"},
		{"connection type", refused, only("WEBSOCKET", false), conf, only("STANDARD", false), "app can log in only by WEBSOCKET"},
		{"MQTT", mqtt, only("MQTT", false), conf, only("MQTT", true), "an MQTT client cannot sign"},
		{"no JetStream", "nats: error: could not list streams: nats: no responders available for request", plain, o.conf(t, o.newer, ""), plain,
			"server.conf has no jetstream block"},
		{"system account", "nats: error: could not list streams: JetStream not enabled for account (10039)", keptCreds(t, o.sys, unlimited), conf, plain,
			"app is of the system account, which cannot have JetStream"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, _ := rig.Command(t, 0, "explain", tc.text, "--creds", tc.creds, "--in", tc.conf)
			rig.WantMatch(t, out, `\A.*\nwhy .*`+regexp.QuoteMeta(tc.why), true)
			out, _ = rig.Command(t, 0, "explain", tc.text, "--creds", tc.control, "--in", conf)
			rig.WantMatch(t, out, regexp.QuoteMeta(tc.why), false)
		})
	}
	t.Run("audit of MQTT", func(t *testing.T) {
		for _, bearer := range []bool{false, true} {
			out, _ := rig.Command(t, 0, "audit", conf, only("MQTT", bearer))
			rig.WantMatch(t, out, `warning app \(account SHOP\): cannot log in: .* cannot sign`, !bearer)
		}
	})
}

func TestOlderOperatorInTheConfiguration(t *testing.T) {
	t.Parallel()
	o := newKeptOperator()
	const says = `has an older JWT of operator demo, without the signing key that signed SHOP \[A073\]`
	creds := keptCreds(t, o.shop, func(*jwt.UserClaims) {})
	operator := rig.KeptFile(t, "demo.jwt", o.newer)
	for token, code := range map[string]int{o.older: 3, o.newer: 0} {
		conf := o.conf(t, token, "")
		out, _ := rig.Command(t, code, "audit", conf, operator, creds)
		rig.WantMatch(t, out, says, code != 0)
		out, _ = rig.Command(t, code, "explain", creds, "--in", operator, "--in", conf)
		rig.WantMatch(t, out, `\A.*\nwhy .*server.conf:1 `+says, code != 0)
	}
}

// TestExplainLogAsPasted changes the spaces and line ends of a log as browsers and terminals do.
func TestExplainLogAsPasted(t *testing.T) {
	t.Parallel()
	const log = `[7] 2026/12/26 08:00:00.000001 [INF] Server is ready
[7] 2026/12/26 08:00:01.000001 [ERR] 127.0.0.1:50000 - cid:5 - "v1.37.0:go" - "$G/user:web" - Publish Violation - Subject "orders.new"
nats: Permissions Violation for Subscription to "billing.x"
`
	explain := func(text string) string {
		var out strings.Builder
		if code := root.Run([]string{"explain", "-"}, strings.NewReader(text), &out, &out); code != 0 {
			t.Errorf("exit %d, want 0:\n%s", code, out.String())
		}
		return out.String()
	}
	want := explain(log)
	rig.WantMatch(t, want, `(?s)The user \$G/user:web may not publish to orders.new.*The user may not subscribe to billing.x`, true)
	for _, change := range [][2]string{{"\n", "\r"}, {"\n", "\r\n"}, {" ", "\u00a0"}} {
		if diff := cmp.Diff(want, explain(strings.ReplaceAll(log, change[0], change[1]))); diff != "" {
			t.Errorf("with %q (-want +got):\n%s", change[1], diff)
		}
	}
}
