package checks_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
)

func TestConfSecrets(t *testing.T) {
	t.Setenv("CONF_SECRET", "Hidden-1")
	t.Setenv("CONF_EMPTY", `""`)
	t.Setenv("CONF_URL", "nats://r:Hidden-1@h:1")
	key, _ := nkeys.CreateUser()
	seed, _ := key.Seed()
	for _, tt := range []struct{ want, text string }{
		{"A095", `cluster { authorization { user: r, password: Hidden-1 } }`},
		{"A095", `cluster { routes: ["nats://r:Hidden-1@h:1", "nats://r:Hidden-1@h:2"] }`},
		{"A095", `gateway { name: g, PORT, authorization { user: r, password: Hidden-1 } }`},
		{"A095", `gateway { name: g, PORT, gateways: [{name: h, url: "nats://r:Hidden-1@h:1"}] }`},
		{"A095", `leaf { authorization { users: [{user: l, pass: Hidden-1}] } }`},
		{"A095", `leaf { remotes: [{url: "nats://Hidden-1@h:1"}] }`},
		{"A095", `leaf { remotes: [{url: "nats://h:1", seed: ` + string(seed) + `}] }`},
		{"A095", `leaf { remotes: [{url: "ws://h:1", proxy { url: "http://p:1", username: u, password: Hidden-1 }}] }`},
		{"A095", `jetstream { ek: Hidden-1 }`},
		{"A095", `resolver: "URL(http://u:Hidden-1@h/)"`},
		{"A094", `cluster { routes: [nats://r:$CONF_SECRET@h:1] }`},
		{"A094", `jetstream { key: "$CONF_SECRET" }`},
		{"A062 A094", `authorization { token: "$CONF_SECRET" }`},
		{"A062", `P: Hidden-1, authorization { user: u, password: $P }`},
		{"A062 A062", `authorization { users: [{user: x-Hidden-1, password: Hidden-1}, {user: x-Hidden-2, password: Hidden-2}] }`},
		{"", `P: $CONF_SECRET, authorization { user: u, password: $P }`},
		{"", `cluster { authorization { user: r, password: $CONF_SECRET }, routes: [$CONF_URL] }`},
		{"A090", `authorization { user: u, password: $CONF_EMPTY }`},
		{"A096", `authorization { user: u, password: $Hidden1 }`},
	} {
		r := confAudit(t, confText(tt.text))
		got := slices.DeleteFunc(confCodes(r), func(code string) bool { return code != "A062" && code != "A068" && code < "A090" })
		var out strings.Builder
		if err := r.Write(&out, audit.Render{Format: audit.FormatJSON}); err != nil || strings.Contains(out.String(), "Hidden") {
			t.Errorf("%s: got %v, or a secret:\n%s", tt.text, err, &out)
		}
		if slices.Sort(got); strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %q", tt.text, got, tt.want)
		}
	}
}

// A093 is an error exactly when a user other than the callout service can read the password of a login.
func TestConfCalloutReaders(t *testing.T) {
	t.Parallel()
	key, _ := nkeys.CreateCurveKeys()
	xkey, _ := key.PublicKey()
	const shared = `A { users: [{user: svc, password: p}, {user: u, password: p}] }`
	for _, tt := range []struct{ want, accounts, callout string }{
		{audit.Error, shared, "users: [svc, u]"},
		{audit.Error, shared, "users: [svc], allowed_accounts: [C]"},
		{audit.Error, `A { users: [{user: svc, password: p}], exports: [{stream: "$SYS.>"}] }
			B { users: [{user: u, password: p}], imports: [{stream: {account: A, subject: "$SYS.>"}}] }`, "users: [svc, u]"},
		{audit.Warning, `A { users: [{user: svc, password: p}] }, B { users: [{user: u, password: p}] }`, "users: [svc, u]"},
		{"", shared, "users: [svc, u], xkey: " + xkey},
	} {
		text := confText("accounts { C {}, " + tt.accounts + " }\nauthorization { auth_callout { ISSUER, account: A, " + tt.callout + " } }")
		s, heard := confServer(t, text), make(chan *nats.Msg, 4)
		service, other := confDial(t, s, confAs("svc")), confDial(t, s, confAs("u"))
		_, err1 := service.Subscribe("$SYS.REQ.USER.AUTH", func(m *nats.Msg) { _ = m.Respond(nil) })
		_, err2 := other.ChanSubscribe("$SYS.REQ.USER.AUTH", heard)
		if err := errors.Join(err1, err2, service.Flush(), other.Flush()); err != nil {
			t.Fatal(err)
		}
		if s.admits(t, "nats", "alice", "Hidden-1") || other.Flush() != nil {
			t.Fatal("an empty answer admits a user, or the connection is lost")
		}
		reads := false
		if len(heard) > 0 {
			request, err := jwt.DecodeAuthorizationRequestClaims(string((<-heard).Data))
			reads = err == nil && request.ConnectOptions.Password == "Hidden-1"
		}
		if got := confSeverity(t, "A093", text); got != tt.want || reads != (tt.want == audit.Error) {
			t.Errorf("%s: got %q, u reads the password: %v; want %q", text, got, reads, tt.want)
		}
	}
}
