package checks_test

import (
	"slices"
	"strings"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/audit"
)

// confFixture is a test configuration for one code.
type confFixture struct {
	name   string
	code   string
	text   string
	line   int // line of the expected finding; 0 if there is none
	passes bool
}

const (
	limitedUser = `{user: u, password: "$2a$11$1oJy/wZYNTxr9jNwMNwS3eUGhBpHT3On8CL9o7ey89mpgo88VG6ba", permissions: {publish: "a.x", subscribe: "b.c"}}`
	plainUser   = `{user: u, allowed_connection_types: [STANDARD, WEBSOCKET], password: "$2a$11$1oJy/wZYNTxr9jNwMNwS3eUGhBpHT3On8CL9o7ey89mpgo88VG6ba", permissions: {publish: "a.x", subscribe: "b.c"}}`
)

func confUsers(users ...string) string {
	return "authorization { users: [\n" + strings.Join(users, "\n") + "\n] }\n"
}

func confAccounts(lines ...string) string {
	return "accounts {\n" + strings.Join(lines, "\n") + "\n}\n"
}

func confFixtures() []confFixture {
	return []confFixture{
		{name: "nothing", code: "A060", text: "max_payload: 1024\n", line: 0},
		{name: "accounts without users", code: "A060", text: confAccounts("A {}")},
		{name: "an empty list of users", code: "A060", text: "authorization { users: [] }\n"},
		{name: "a token for WebSocket alone", code: "A060", text: "websocket { port: -1, no_tls: true, authorization { token: everybody } }\n"},
		{name: "a user", code: "A060", text: confUsers(limitedUser), passes: true},
		{name: "a token", code: "A060", text: "authorization { token: everybody }\n", passes: true},

		{name: "an open user", code: "A061", text: "authorization { users: [{user: u, password: p}] }\nno_auth_user: u\n", line: 2},
		{name: "a limited user", code: "A061", text: confUsers(limitedUser) + "no_auth_user: u\n", line: 4},
		{name: "of WebSocket", code: "A061", text: confUsers(limitedUser) + "websocket {\nport: -1, no_tls: true\nno_auth_user: u\n}\n", line: 6},
		{name: "nobody", code: "A061", text: confUsers(limitedUser), passes: true},

		{name: "plain text", code: "A062", text: confUsers(`{user: u, password: s3cret}`), line: 2},
		{name: "one user", code: "A062", text: "authorization {\n user: u\n password: s3cret\n}\n", line: 2},
		{name: "one token", code: "A062", text: "authorization {\n token: s3cret-token\n}\n", line: 2},
		{name: "bcrypt", code: "A062", text: confUsers(limitedUser), passes: true},

		{name: "leaf nodes", code: "A063", text: confUsers(limitedUser) + "leafnodes { port: -1 }\n", line: 2},
		{name: "leaf nodes of an account", code: "A063", line: 4,
			text: confAccounts("A { users: ["+plainUser+"] }") + "leafnodes { port: -1, authorization { user: l, password: p, account: A } }\n"},
		{name: "MQTT", code: "A063", text: "server_name: m\njetstream {}\n" + confUsers(limitedUser) + "mqtt { port: -1 }\n", line: 4},
		{name: "listeners that the user may not use", code: "A063", passes: true,
			text: "server_name: m\njetstream {}\n" + confUsers(plainUser) + "leafnodes { port: -1 }\nmqtt { port: -1 }\n"},
		{name: "leaf nodes of another account", code: "A063", passes: true,
			text: confAccounts("A { users: ["+plainUser+"] }", "B {}") + "leafnodes { port: -1, authorization { user: l, password: p, account: B } }\n"},
		{name: "leaf nodes that connect out", code: "A063", passes: true,
			text: confUsers(limitedUser) + "leafnodes { remotes: [{url: \"nats-leaf://l:p4ssword@127.0.0.1:7422\"}] }\n"},

		{name: "cluster", code: "A064", text: confUsers(limitedUser) + "cluster { name: c, listen: \"127.0.0.1:-1\" }\n", line: 4},
		{name: "cluster with a password", code: "A064", passes: true,
			text: confUsers(limitedUser) + "cluster { name: c, listen: \"127.0.0.1:-1\", authorization { user: r, password: p } }\n"},

		{name: "mapping", code: "A065", text: confAccounts("A {\nusers: [" + plainUser + "]\nmappings {\nother: a.x\n}\n}"), line: 5},
		{name: "weighted mapping", code: "A065", text: confAccounts("A {\nusers: [" + plainUser + "]\nmappings { other: [\n{destination: a.x, weight: 100%}\n] }\n}"), line: 5},
		{name: "mapping of the global account", code: "A065", text: confUsers(plainUser) + "mappings {\n other: a.x\n}\n", line: 5},
		{name: "no mapping", code: "A065", text: confAccounts("A { users: [" + plainUser + "] }"), passes: true},

		{name: "public service", code: "A066", text: confAccounts("A { users: ["+plainUser+"], exports: [\n{service: \"a.>\"}\n] }", "B { imports: [{service: {account: A, subject: \"a.>\"}}] }"), line: 3},
		{name: "public stream", code: "A066", text: confAccounts("A { users: [" + plainUser + "], exports: [\n{stream: \"a.>\"}\n] }"), line: 3},
		{name: "the API to one", code: "A066", line: 3,
			text: confAccounts("A { users: ["+plainUser+"], exports: [\n{service: \"$JS.API.>\", accounts: [B]}\n] }", "B { imports: [{service: {account: A, subject: \"$JS.API.>\"}, to: \"x.>\"}] }")},
		{name: "export to one", code: "A066", passes: true,
			text: confAccounts("A { users: ["+plainUser+"], exports: [{service: \"a.>\", accounts: [B]}] }", "B { imports: [{service: {account: A, subject: \"a.>\"}}] }")},

		{name: "data of a system user", code: "A067", line: 3,
			text: confAccounts("S { users: [{user: s, password: p, permissions: {\npublish: [\"$SYS.REQ.SERVER.PING\", \"app.>\"]\nsubscribe: \"_INBOX_s.>\"}}] }", "A { users: ["+plainUser+"] }") + "system_account: S\n"},
		{name: "a system user", code: "A067", passes: true,
			text: confAccounts("S { users: [{user: s, password: p, permissions: {publish: \"$SYS.REQ.SERVER.PING\", subscribe: \"_INBOX_s.>\"}}] }", "A { users: ["+plainUser+"] }") + "system_account: S\n"},

		{name: "unknown key", code: "A068", text: confUsers(limitedUser) + "max_controlline: 4096\n", line: 4},
		{name: "unknown key of a user", code: "A068", text: confUsers(`{user: u, password: p, perms: {publish: a}}`), line: 2},
		{name: "unknown key of permissions", code: "A068", text: confUsers("{user: u, password: p, permissions: {\nallow_publish: a}}"), line: 3},
		{name: "unknown key of an account", code: "A068", text: confAccounts("A {\nuser: []\n}"), line: 3},
		{name: "bad subject", code: "A068", text: confUsers("{user: u, password: p, permissions: {publish: [\n\"a..b\"]}}"), line: 3},
		{name: "queue in publish", code: "A068", text: confUsers("{user: u, password: p, permissions: {publish: [\n\"a q\"]}}"), line: 3},
		{name: "two users of one name", code: "A068", text: confUsers(`{user: u, password: p}`, `{user: u, password: q}`), line: 3},
		{name: "no name", code: "A068", text: confUsers(`{password: p}`), line: 2},
		{name: "no nkey", code: "A068", text: confUsers(`{nkey: UAAA}`), line: 2},
		{name: "unknown connection type", code: "A068", text: confUsers(`{user: u, password: p, clients: [TELNET]}`), line: 2},
		{name: "unknown no_auth_user", code: "A068", text: confUsers(limitedUser) + "no_auth_user: x\n", line: 4},
		{name: "user and token", code: "A068", text: "authorization { user: u, password: p, token: x }\n", line: 1},
		{name: "user and users", code: "A068", text: "authorization { user: u, password: p, users: [{user: v, password: p}] }\n", line: 1},
		{name: "password that is a number", code: "A068", text: confUsers(`{user: u, password: 12345678}`), line: 2},
		{name: "account that is none", code: "A068", text: "accounts { A: 1 }\n", line: 1},
		{name: "reserved account", code: "A068", text: confAccounts("\"$G\" {}"), line: 2},
		{name: "preloaded JWT", code: "A068", text: "resolver_preload {\n ABC: eyJhbGciOiJub25lIn0.e30.\n}\n", line: 2},
		{name: "callout without an issuer", code: "A068", text: "authorization { users: [" + limitedUser + "]\nauth_callout { auth_users: [u] } }\n", line: 2},
		{name: "weightless mapping", code: "A068", text: confAccounts("A { mappings { a: [\n{dest: b}] } }"), line: 3},
		{name: "users and a WebSocket token", code: "A068", line: 4,
			text: confUsers(limitedUser) + "websocket { port: -1, no_tls: true, authorization { token: everybody } }\n"},
		{name: "users and an MQTT user", code: "A068", line: 6,
			text: "server_name: m\njetstream {}\n" + confUsers(limitedUser) + "mqtt { port: -1, authorization { user: m, password: p } }\n"},
		{name: "WebSocket without tls", code: "A068", text: confUsers(limitedUser) + "websocket { port: -1 }\n", line: 4},
		{name: "cluster with a token", code: "A068", text: confUsers(limitedUser) + "cluster { name: c, port: -1, authorization { token: t } }\n", line: 4},
		{name: "WebSocket that is off", code: "A068", text: confUsers(limitedUser) + "websocket { port: 0, no_auth_user: nobody }\n", passes: true},
		{name: "known keys", code: "A068", text: confUsers(limitedUser) + "max_control_line: 4KB\nPORT 4222\n", passes: true},
		{name: "a variable", code: "A068", text: "WHO: u\nauthorization { HOW: \"a.x\", users: [{user: $WHO, password: p, permissions: {publish: $HOW}}] }\n", passes: true},

		{name: "small line", code: "A069", text: confUsers(limitedUser) + "max_control_line: 2048\n", line: 4},
		{name: "default line", code: "A069", text: confUsers(limitedUser)},
		{name: "large line", code: "A069", text: confUsers(limitedUser) + "max_control_line: 65536\n", passes: true},
	}
}

// Every code has one configuration that triggers it and one that does not. A real server starts with all of them, except those that trigger
// A068.
func TestConfFixtures(t *testing.T) {
	t.Parallel()
	fired, passed := map[string]bool{}, map[string]bool{}
	for _, f := range confFixtures() {
		t.Run(f.code+" "+f.name, func(t *testing.T) {
			r, err := audit.Bytes(audit.Config{ControlLine: 40000}, "server.conf", []byte(f.text))
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(r.Findings, func(g audit.Finding) bool { return g.Code == f.code })
			if (i < 0) != f.passes {
				t.Fatalf("got %v, fires %s: want %v\n%s", confCodes(r), f.code, !f.passes, f.text)
			}
			if refuses := startRefused(t, f.text); (refuses != nil) != (f.code == "A068" && !f.passes) {
				t.Errorf("the server says %v\n%s", refuses, f.text)
			}
			if f.passes {
				passed[f.code] = true
				return
			}
			fired[f.code] = true
			if got := r.Findings[i]; got.Line != f.line || got.File != "server.conf" || got.Message == "" || got.Subject == "" {
				t.Errorf("got %+v, want line %d", got, f.line)
			}
		})
	}
	for _, code := range strings.Fields("A060 A061 A062 A063 A064 A065 A066 A067 A068 A069") {
		if !fired[code] || !passed[code] {
			t.Errorf("%s: fires %v, passes %v, want both", code, fired[code], passed[code])
		}
	}
}

// startRefused returns the server's error for a configuration, or nil.
func startRefused(t *testing.T, text string) error {
	t.Helper()
	o := &natsserver.Options{}
	if err := o.ProcessConfigString(text); err != nil {
		return err
	}
	o.NoLog, o.NoSigs, o.DontListen = true, true, true
	s, err := natsserver.NewServer(o)
	if err == nil {
		s.Shutdown()
	}
	return err
}

// An error in an account JWT is also an error in an account of a configuration.
func TestConfiguredAccounts(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, block, code, severity string // severity "" expects no finding
	}{
		{"mapping into the API", `mappings { x: "$JS.API.STREAM.DELETE.X" }`, "A065", audit.Error},
		{"mapping of the application", `mappings { x: a.y }`, "A065", audit.Warning},
		{"mapping of what a user is denied", `mappings { z.z: a.x }`, "A040", audit.Error},
		{"mapping onto what is granted anyway", `mappings { y.y: a.x }`, "A040", ""},
		{"mapping that no user has", `mappings { z.z: a.q }`, "A040", ""},
		{"API to one", `exports: [{service: "$JS.API.>", accounts: [B]}]`, "A066", audit.Error},
		{"buckets to all", `exports: [{stream: "$KV.>"}]`, "A066", audit.Error},
		{"application to one", `exports: [{service: "app.rpc", accounts: [B]}]`, "A066", ""},
		{"import onto a bucket", `imports: [{stream: {account: B, subject: "b.x"}, to: "$KV.x"}]`, "A042", audit.Error},
		{"import below a prefix", `imports: [{stream: {account: B, subject: "b.x"}, prefix: "$KV"}]`, "A042", audit.Error},
		{"API under another name", `imports: [{service: {account: B, subject: "$JS.API.>"}, to: "far.>"}]`, "A042", audit.Error},
		{"pull under another name", `imports: [{service: {account: B, subject: "$JS.API.CONSUMER.MSG.NEXT.S.c"}, to: "far.next"}]`, "A042", audit.Warning},
		{"import of the application", `imports: [{stream: {account: B, subject: "b.x"}}]`, "A042", ""},
	} {
		user := strings.Replace(plainUser, `publish: "a.x"`, `publish: {allow: "a.x", deny: "z.z"}`, 1)
		text := confAccounts("A { users: ["+user+"]\n"+tt.block+" }", `B { exports: [{stream: "b.x", accounts: [A]}] }`)
		r, err := audit.Bytes(audit.Config{}, "server.conf", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if i := slices.IndexFunc(r.Findings, func(f audit.Finding) bool { return f.Code == tt.code }); i >= 0 {
			got = r.Findings[i].Severity
			if r.Findings[i].Line == 0 {
				t.Errorf("%s: no line", tt.name)
			}
		}
		if got != tt.severity {
			t.Errorf("%s: %s, got severity %q, want %q", tt.name, tt.code, got, tt.severity)
		}
	}
}
