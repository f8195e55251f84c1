package checks_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// confText completes a configuration of the tables below.
func confText(text string) string {
	return strings.NewReplacer("PORT", `listen: "127.0.0.1:-1"`, "LIMITS", "permissions: {publish: a.x, subscribe: a.x}",
		"SYSONLY", "accounts { $SYS { users: [{user: s, password: p}] } }", "SOMEBODY", "authorization { users: [{user: z, password: p}] }",
		"ISSUER", "issuer: AAM6ZMC2ZSYP5NTM5GM5TIITVMAH4POVAYXIGNNDB46YJQLEVICDFQX2").Replace(text) + "\n"
}

// admits reports whether a port of the server takes a user name and a password, either of which may be empty.
func (s *confRun) admits(t *testing.T, port, user, password string, opts ...nats.Option) bool {
	t.Helper()
	number := map[string]int{"ws": s.opts.Websocket.Port, "leaf": s.opts.LeafNode.Port, "cluster": s.opts.Cluster.Port,
		"gateway": s.opts.Gateway.Port, "nats": s.opts.Port, "mqtt": s.opts.MQTT.Port}[port]
	addr := fmt.Sprint("127.0.0.1:", number)
	if port == "nats" || port == "ws" {
		nc, err := natstest.Dial(port+"://"+addr, append(opts, nats.UserInfo(user, password))...)
		nc.Close()
		return err == nil
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(natstest.Patience))
	if port == "mqtt" { // CONNECT of MQTT 3.1.1 with a user name alone
		body, ack := fmt.Sprintf("\x00\x04MQTT\x04\x82\x00\x3c\x00\x01c\x00%c%s", len(user), user), make([]byte, 4)
		fmt.Fprintf(conn, "\x10%c%s", len(body), body)
		_, err := io.ReadFull(conn, ack)
		return err == nil && ack[3] == 0
	}
	more := map[string]string{"cluster": `,"cluster":"c"`, "gateway": `,"gateway":"other"`}[port]
	fmt.Fprintf(conn, "CONNECT {\"user\":%q,\"pass\":%q,\"name\":\"x\"%s}\r\nPING\r\n", user, password, more)
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "PONG") {
			return true
		}
	}
	return false
}

// The audit reports a missing login exactly when a real server admits a client without a secret.
func TestConfDoors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := natstest.WriteCertificate(dir, "127.0.0.1"); err != nil {
		t.Fatal(err)
	}
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for _, tt := range []struct{ code, port, user, password, text string }{
		{"A060", "nats", "", "", `authorization { token: "" }`},
		{"A060", "nats", "", "", `authorization { user: "", password: p }`},
		{"A060", "nats", "", "", `authorization { password: p }`},
		{"A060", "nats", "", "", `accounts { A { users: [] } }`},
		{"A060", "nats", "", "", `trusted_keys: []`},
		{"A060", "nats", "", "", "SOMEBODY\nauthorization { timeout: 1 }"},
		{"A060", "nats", "", "", `SYSONLY`},
		{"A060", "nats", "", "", `SYSONLY, mappings { a: b }`},
		{"A060", "nats", "", "", `accounts { S { users: [{user: s, password: p}] } }, system_account: S`},
		{"A060", "leaf", "", "", `SYSONLY, leafnodes { PORT }`},
		{"", "nats", "", "", `SYSONLY, authorization {}`},
		{"", "nats", "", "", `accounts { $SYS { users: [{user: s, password: p}] }, A {} }`},
		{"A060", "tls", "", "", `tls { CERTS, verify: true }`},
		{"A060", "tls", "", "", `tls { CERTS, verify_and_map: true }`},
		{"", "tls", "", "", `SYSONLY, tls { CERTS, verify_and_map: true }`},
		{"A060", "ws", "", "", `SYSONLY, tls { CERTS, verify_and_map: true }, websocket { PORT, no_tls: true }`},
		{"A060", "nats", "", "", `tls { CERTS, verify: true }, allow_non_tls: true`},
		{"A061", "nats", "", "", `authorization { users: [{user: u}] }, no_auth_user: u`},
		{"A064", "cluster", "", "", `SOMEBODY, cluster { name: c, PORT, authorization { user: "", password: p } }`},
		{"A064", "gateway", "", "", `SOMEBODY, gateway { name: c, PORT, authorization { token: "" } }`},
		{"", "gateway", "g", "", `SOMEBODY, gateway { name: c, PORT, authorization { user: g, password: p } }`},
		{"A090", "nats", "u", "", `authorization { users: [{user: u}] }`},
		{"A090", "nats", "u", "", `accounts { A { users: [{user: u, password: ""}] } }`},
		{"A090", "nats", "u", "", `authorization { user: u }`},
		{"A090", "tls", "u", "", `authorization { users: [{user: u}] }, tls { CERTS, verify: true }`},
		{"A090", "ws", "u", "", `authorization { token: t }, websocket { PORT, no_tls: true, authorization { user: u } }`},
		{"A090", "mqtt", "u", "", `authorization { token: t }, jetstream {}, mqtt { PORT, authorization { user: u } }`},
		{"A090", "leaf", "u", "", `SOMEBODY, leafnodes { PORT, authorization { user: u } }`},
		{"A090", "leaf", "u", "", `SOMEBODY, leafnodes { PORT, authorization { users: [{user: u}] } }`},
		{"A090", "leaf", "", "", `SOMEBODY, leafnodes { PORT, authorization { users: [{user: ""}] } }`},
		{"A090", "cluster", "u", "", `SOMEBODY, cluster { name: c, PORT, authorization { user: u } }`},
		{"A090", "gateway", "u", "", `SOMEBODY, gateway { name: c, PORT, authorization { user: u } }`},
		{"A090", "nats", "u", "", `authorization { users: [{user: u}], auth_callout { ISSUER, auth_users: [u] } }`},
		{"", "nats", "u", "", `authorization { timeout: 0.1, users: [{user: u}, {user: z, password: p}], auth_callout { ISSUER, users: [z] } }`},
		{"", "nats", "u", "", `authorization { users: [{user: u, proxy_required: true}] }`},
		{"", "ws", "u", "", `authorization { users: [{user: u}] }, tls { CERTS, verify_and_map: true }, ws { PORT, no_tls: true }`},
		{"A090", "ws", "u", "",
			`authorization { users: [{user: u, clients: [WEBSOCKET]}] }, tls { CERTS, verify_and_map: true }, ws { PORT, no_tls: true }`},
		{"A094", "nats", "u", "$PASS", `authorization { user: u, password: "$PASS" }`},
		{"A094", "nats", "u", "$PASS", `PASS2: p, authorization { users: [{user: u, password: '$PASS'}, {user: v, password: $PASS2}] }`},
		{"A094", "nats", "u", "${pass}", `authorization { user: u, password: "${pass}" }`},
		{"A094", "nats", "u", "$(PASS)", `authorization { user: u, password: "$(PASS)" }`},
		{"A094", "nats", "u", "<< $PASS >>", `authorization { user: u, password: "<< $PASS >>" }`},
		{"A094", "nats", "u", "{{ pass }}", `authorization { user: u, password: "{{ pass }}" }`},
		{"A094", "cluster", "u", "$PASS", `SOMEBODY, cluster { name: c, PORT, authorization { user: u, password: "$PASS" } }`},
		{"A094", "leaf", "u", "$PASS", `SOMEBODY, leafnodes { PORT, authorization { user: u, password: "$PASS" } }`},
		{"", "nats", "u", "$PASS", `PASS: p, authorization { user: u, password: $PASS }`},
	} {
		t.Run("", func(t *testing.T) {
			text := strings.ReplaceAll(confText(tt.text), "CERTS", fmt.Sprintf("cert_file: %q, ca_file: %[1]q, key_file: %q", cert, key))
			doors := slices.DeleteFunc(confCodes(confAudit(t, text)), func(code string) bool { return !checks.Lookup(code).Door && code != "A068" })
			var opts []nats.Option
			if tt.port == "tls" {
				tt.port, opts = "nats", []nats.Option{nats.RootCAs(cert), nats.ClientCert(cert, key)}
			}
			if in := confServer(t, text).admits(t, tt.port, tt.user, tt.password, opts...); in != (tt.code != "") || strings.Join(doors, " ") != tt.code {
				t.Errorf("%s: the audit finds %v and the server admits: %v; want %q", tt.text, doors, in, tt.code)
			}
		})
	}
}

func confAudit(t *testing.T, text string) *audit.Report {
	t.Helper()
	r, err := audit.Bytes(audit.Config{}, "server.conf", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// confOperator returns three parts of a configuration: the operator, the preload of its account, and a default sentinel of that account.
func confOperator(t *testing.T, perms jwt.Permissions) (operator, preload, sentinel string) {
	t.Helper()
	text := func(s string, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	o, _ := nkeys.CreateOperator()
	a, _ := nkeys.CreateAccount()
	u, _ := nkeys.CreateUser()
	user := jwt.NewUserClaims(text(u.PublicKey()))
	user.Name, user.BearerToken, user.Permissions = "guest", true, perms
	return "operator: " + text(jwt.NewOperatorClaims(text(o.PublicKey())).Encode(o)) + "\n",
		"resolver: MEMORY\nresolver_preload { " + text(a.PublicKey()) + ": " + text(jwt.NewAccountClaims(text(a.PublicKey())).Encode(o)) + " }\n",
		"default_sentinel: " + text(user.Encode(a)) + "\n"
}

func TestConfSentinel(t *testing.T) {
	t.Parallel()
	for want, list := range map[string]jwt.Permission{audit.Error: {}, audit.Warning: {Allow: []string{"a.x"}}, "": {Deny: []string{">"}}} {
		operator, preload, sentinel := confOperator(t, jwt.Permissions{Pub: list, Sub: list})
		text := operator + preload + sentinel
		may := confMay(t, confServer(t, text), nats.Name(""), func(nc *nats.Conn) error { return nc.Publish("a.x", nil) })
		if got := confSeverity(t, "A091", text); got != want || may != (want != "") {
			t.Errorf("got %q, a client without a JWT publishes: %v; want %q", got, may, want)
		}
	}
	operator, preload, _ := confOperator(t, jwt.Permissions{})
	text := operator + preload + "authorization { user: u, password: p }"
	if confServer(t, text).admits(t, "nats", "u", "p") || confFires(t, "A091", text) || !confFires(t, "A099", text) {
		t.Error("without a sentinel only JWTs log in, and A099 says so")
	}
	if confFires(t, "A097", text) || !confFires(t, "A097", operator+"resolver: MEMORY") {
		t.Error("want A097 only without the account")
	}
}
