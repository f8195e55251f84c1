package checks_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// confFires reports whether a configuration has a finding of a code.
func confFires(t *testing.T, code, text string) bool {
	t.Helper()
	r, err := audit.Bytes(audit.Config{}, "server.conf", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		if f.Code == code {
			return true
		}
	}
	return false
}

// confHears subscribes on one connection, publishes on another, and reports whether the message arrives.
func confHears(t *testing.T, to *nats.Conn, sub string, from *nats.Conn, pub string) bool {
	t.Helper()
	got := make(chan *nats.Msg, 16)
	s, err := to.ChanSubscribe(sub, got)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Unsubscribe() }()
	if err := to.FlushTimeout(natstest.Patience); err != nil {
		t.Fatal(err)
	}
	if err := from.Publish(pub, []byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := from.FlushTimeout(natstest.Patience); err != nil {
		t.Fatal(err)
	}
	if err := to.FlushTimeout(natstest.Patience); err != nil { // the server delivers the message before this flush returns
		t.Fatal(err)
	}
	return len(got) > 0
}

// confAs logs in as a user of the tests' configurations, all of which have the password "p".
func confAs(name string) nats.Option { return nats.UserInfo(name, "p") }

const confBoth = `users: [{user: open, password: p}, {user: u, password: p, %s permissions: {publish: "a.x"}}]`

// A060, A061: a client without credentials can do what the audit reports.
func TestOpenServer(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text            string
		code            string
		in, a, anything bool // whether a client without credentials can log in, publish to a.x, publish anywhere
	}{
		{"max_payload: 1024\n", "A060", true, true, true},
		{"accounts { A {} }\n", "A060", true, true, true},
		{"authorization { users: [] }\n", "A060", true, true, true},
		{"authorization { " + fmt.Sprintf(confBoth, "") + " }\n", "", false, false, false},
		{"authorization { " + fmt.Sprintf(confBoth, "") + " }\nno_auth_user: u\n", "A061", true, true, false},
		{"authorization { " + fmt.Sprintf(confBoth, "") + " }\nno_auth_user: open\n", "A061", true, true, true},
	} {
		s := confServer(t, tt.text)
		for _, code := range []string{"A060", "A061"} {
			if got := confFires(t, code, tt.text); got != (code == tt.code) {
				t.Errorf("%s: %s fires %v", tt.text, code, got)
			}
		}
		nc, err := natstest.Dial(s.ClientURL(), nats.NoReconnect())
		if (err == nil) != tt.in {
			t.Errorf("%s: without credentials: %v, want in %v", tt.text, err, tt.in)
		}
		if err != nil {
			continue
		}
		nc.Close()
		none := func(*nats.Options) error { return nil }
		for subj, want := range map[string]bool{"a.x": tt.a, "other": tt.anything} {
			if got := confMay(t, s, none, func(nc *nats.Conn) error { return nc.Publish(subj, nil) }); got != want {
				t.Errorf("%s: PUB %s without credentials, got %v, want %v", tt.text, subj, got, want)
			}
		}
	}
}

// A062: a shared token has every permission, and a bcrypt hash does not work as the password.
func TestSharedSecrets(t *testing.T) {
	t.Parallel()
	s := confServer(t, "authorization { token: everybody }\n")
	if !confMay(t, s, nats.Token("everybody"), func(nc *nats.Conn) error { return nc.Publish("any.thing", nil) }) {
		t.Error("the token's holder may not publish")
	}
	if nc, err := natstest.Dial(s.ClientURL(), nats.Token("another")); err == nil {
		nc.Close()
		t.Error("another token gets in")
	}
	hash := "$2a$11$1oJy/wZYNTxr9jNwMNwS3eUGhBpHT3On8CL9o7ey89mpgo88VG6ba"
	for _, tt := range []struct {
		password string
		in       bool
	}{{hash, false}, {"p", true}} {
		config := `authorization { users: [{user: u, password: "` + tt.password + `"}] }`
		nc, err := natstest.Dial(confServer(t, config).ClientURL(), nats.UserInfo("u", tt.password))
		if (err == nil) != tt.in || confFires(t, "A062", config) != tt.in {
			t.Errorf("what stands in the file logs in: %v, and the audit says %v; want %v", err, !tt.in, tt.in)
		}
		if err == nil {
			nc.Close()
		}
	}
}

// A065: the server checks permissions on the destination of a mapping.
func TestMappedSubjects(t *testing.T) {
	t.Parallel()
	users := `users: [{user: open, password: p}, {user: dest, password: p, permissions: {publish: "a.x"}}, {user: src, password: p, permissions: {publish: other}}]`
	for _, tt := range []struct {
		mapping   string
		fires     bool
		dest, src bool // whether a grant of the destination, or of the source, allows publishing to the source
	}{{"mappings { other: a.x }", true, true, false}, {"", false, false, true}} {
		text := "accounts { A { " + users + "\n" + tt.mapping + " } }\n"
		if got := confFires(t, "A065", text); got != tt.fires {
			t.Errorf("A065 fires %v, want %v", got, tt.fires)
		}
		s := confServer(t, text)
		for user, want := range map[string]bool{"dest": tt.dest, "src": tt.src} {
			if got := confMay(t, s, confAs(user), func(nc *nats.Conn) error { return nc.Publish("other", nil) }); got != want {
				t.Errorf("mapping %q: %s publishes the source: got %v, want %v", tt.mapping, user, got, want)
			}
		}
		if got := confHears(t, confDial(t, s, confAs("open")), "a.x", confDial(t, s, confAs("dest")), "other"); got != tt.dest {
			t.Errorf("mapping %q: arrives at the destination: %v, want %v", tt.mapping, got, tt.dest)
		}
	}
}

// A066: through a public export, another account can publish under any sender's name.
func TestPublicExports(t *testing.T) {
	t.Parallel()
	text := `accounts {
  A { users: [{user: a, password: p}], exports: [{service: "a.>"%s}] }
  B { users: [{user: b, password: p}], imports: [{service: {account: A, subject: "a.>"}}] }
  C { users: [{user: c, password: p}] }
}
`
	open, closed := fmt.Sprintf(text, ""), fmt.Sprintf(text, ", accounts: [C]")
	if !confFires(t, "A066", open) || confFires(t, "A066", closed) {
		t.Error("A066 fires for the wrong configuration")
	}
	s := confServer(t, open)
	if !confHears(t, confDial(t, s, confAs("a")), "a.boss.order", confDial(t, s, confAs("b")), "a.boss.order") {
		t.Error("the importing account is not heard")
	}
	if confHears(t, confDial(t, s, confAs("a")), "a.boss.order", confDial(t, s, confAs("c")), "a.boss.order") {
		t.Error("an account without the import is heard")
	}
	if err := (&natsserver.Options{}).ProcessConfigString(closed); err == nil {
		t.Error("the server lets an account import what is exported to another")
	}
}

// A067: the name $SYS or system_account makes an account the system account, and its users' messages stay inside it.
func TestSystemUsers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ text, system string }{
		{`accounts { "$SYS" { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }`, "s"},
		{`accounts { S { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }
system_account: S`, "s"},
		{`accounts { "$SYS" { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }
system: A`, "a"},
		{`accounts { S { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }`, ""},
		{`accounts { S { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }
System_Account: S`, ""},
		{`accounts { S { users: [{user: s, password: p}] }, A { users: [{user: a, password: p}] } }
system_account: S, no_system_account: true`, "s"},
	} {
		s := confServer(t, tt.text)
		for _, u := range confRead(t, tt.text) {
			nc := confDial(t, s, confAs(u.Label))
			wait := 300 * time.Millisecond
			if u.Label == tt.system {
				wait = natstest.Patience
			}
			_, err := nc.Request("$SYS.REQ.SERVER.PING", nil, wait)
			if got, want := u.May.System, u.Label == tt.system; got != want || (err == nil) != want {
				t.Errorf("%s: user %s: the audit says system %v, the server answers %v, want %v", tt.text, u.Label, got, err, want)
			}
		}
	}
}

// A069: the server refuses a login that is longer than max_control_line.
func TestControlLine(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text string
		in   bool
	}{{"max_control_line: 512\n", false}, {"", true}} {
		text := "authorization { " + fmt.Sprintf(confBoth, "") + " }\n" + tt.text
		r, err := audit.Bytes(audit.Config{ControlLine: 1500}, "server.conf", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		nc, err := natstest.Dial(confServer(t, text).ClientURL(), confAs("open"), nats.Name(strings.Repeat("n", 1200)))
		if found := r.Errors() > 0 && strings.Contains(fmt.Sprint(confCodes(r)), "A069"); found == tt.in || (err == nil) != tt.in {
			t.Errorf("%s: audit finds %v, login %v, want in %v", tt.text, found, err, tt.in)
		}
		if err == nil {
			nc.Close()
		}
	}
}
