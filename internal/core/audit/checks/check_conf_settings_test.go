package checks_test

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/jwt/v2"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// confFatal keeps the fatal error of a server.
type confFatal struct{ said atomic.Value }

func (*confFatal) Noticef(string, ...any)           {}
func (*confFatal) Warnf(string, ...any)             {}
func (*confFatal) Errorf(string, ...any)            {}
func (*confFatal) Debugf(string, ...any)            {}
func (*confFatal) Tracef(string, ...any)            {}
func (l *confFatal) Fatalf(format string, v ...any) { l.said.Store(fmt.Sprintf(format, v...)) }

// confStart starts a server on loopback, and returns why it does not run, or nil.
func confStart(t *testing.T, text string) any {
	t.Helper()
	o, log := &natsserver.Options{Host: "127.0.0.1", Port: -1, NoSigs: true, StoreDir: t.TempDir()}, &confFatal{}
	if err := o.ProcessConfigString(regexp.MustCompile(`127.0.0.1:\d+`).ReplaceAllString(text, "127.0.0.1:-1")); err != nil {
		return err
	}
	s, err := natsserver.NewServer(o)
	if err != nil {
		return err
	}
	defer s.Shutdown()
	s.SetLogger(log, false, false)
	s.Start()
	return log.said.Load()
}

// A068 is reported, with a line, exactly where a real server does not start.
func TestConfRefusals(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/cases/refused-by-server.txt")
	if err != nil {
		t.Fatal(err)
	}
	refused := func(texts ...string) (n int) {
		for _, text := range texts {
			found, why := confAudit(t, text).Findings, confStart(t, text)
			i := slices.IndexFunc(found, func(f audit.Finding) bool { return f.Code == "A068" })
			if (i >= 0) != (why != nil) || i >= 0 && found[i].Line == 0 {
				t.Errorf("%s: the server says %v, the audit %+v", text, why, found)
			} else if i >= 0 {
				n++
			}
		}
		return n
	}
	if lines := slices.Collect(strings.Lines(string(data))); len(lines) != 24 || refused(lines...) != 21 {
		t.Error("want 21 of 24 refused")
	}
	operator, preload, _ := confOperator(t, jwt.Permissions{})
	system, dir := "system_account: AAM6ZMC2ZSYP5NTM5GM5TIITVMAH4POVAYXIGNNDB46YJQLEVICDFQX2\n", fmt.Sprintf("resolver { dir: %q, ", t.TempDir())
	atStart := []string{"http_port: -1, https_port: -1", "https_port: -1", "port: 70000", "jetstream {}, accounts { $SYS { jetstream {} } }",
		confText("server_name: n, jetstream {}, cluster { name: c, PORT }"), dir + "type: full }", operator, operator + dir + "type: full }",
		operator + system + preload, operator + system + dir + `type: full, ttl: "1m" }`, operator + system + dir + "type: cache, allow_delete: true }",
		operator + system + dir + "type: full, hard_delete: true }"}
	if refused(atStart...) != len(atStart) || refused(operator+preload, operator+system+dir+"type: full }") != 0 {
		t.Error("want all of the first list refused, and none of the second")
	}
}

// The server starts with each of these configurations. If it ignores the permissions of u, then u can publish outside them.
func TestConfIgnoredSettings(t *testing.T) {
	t.Parallel()
	const export = `accounts { C {}, B { imports: [{stream: {account: A, subject: a.B}}] }, A { exports: [{stream: "a.*", `
	for _, tt := range []struct {
		code, text string
		unlimited  bool
	}{
		{"A099", "authorization { user: u, password: p, LIMITS }", true},
		{"A099", "authorization { LIMITS }, accounts { A { users: [{user: u, password: p}] } }", true},
		{"A099", "authorization { users: [{user: u, password: p, permissions {\npublish: a.x\npublish: {deny: b}\n}}] }", true},
		{"A099", "authorization { users: [{user: u, password: p, LIMITS}] }\nauthorization { timeout: 1 }", true},
		{"A099", "accounts { A { users: [{user: u, password: p, LIMITS}] }, B: $A }", false},
		{"A099", "authorization { permissions { pub: a, publish: b } }", false},
		{"A099", "accounts { S {} }, System_Account: S", false},
		{"A099", "SYSONLY, no_system_account: true", false},
		{"A099", "websocket { no_tls: true }", false},
		{"A099", export + "accounts: [C], account_token_position: 2}] } }", false},
		{"A066", export + "accounts: []}] } }", false},
		{"A066", export + "account_token_position: 0}] } }", false},
		{"", "authorization { USERS: [{user: u, password: p}], users: $USERS }", false},
		{"", "HOST: 127.0.0.1, host: $HOST\nauthorization {\nLIMITS\nusers: [{user: u, password: p}] }", false},
	} {
		text := confText(tt.text)
		got := slices.DeleteFunc(confCodes(confAudit(t, text)), func(code string) bool { return !strings.Contains("A066 A068 A099", code) })
		s := confServer(t, text)
		if strings.Join(got, " ") != tt.code || tt.unlimited && !confMay(t, s, confAs("u"), func(nc *nats.Conn) error { return nc.Publish("other", nil) }) {
			t.Errorf("%s: got %v, want %q, and unlimited: %v", tt.text, got, tt.code, tt.unlimited)
		}
	}
	if !confFires(t, "A099", "listen: 4222, port: 4223") || confFires(t, "A099", `listen: "h:4222", port: 4222`) {
		t.Error("want A099 only where listen and port differ")
	}
}

// The texts that identify findings in released baselines and fingerprints still equal testdata/conf-keys.txt.
func TestConfKeysOfFindings(t *testing.T) {
	t.Parallel()
	got := map[string]bool{}
	for _, f := range confFixtures() {
		ctx := &checks.Context{Estate: inventory.ReadBytes("server.conf", []byte(f.text)), ControlLine: 40000}
		run := func(name string, on any) {
			for _, h := range ctx.Run(on) {
				got[fmt.Sprintf("%s %s | %s | %s\n", h.Code, f.name, cmp.Or(h.Subject, name), cmp.Or(h.Was, h.Says))] = true
			}
		}
		run("server", ctx.Estate.Servers[0])
		for _, u := range ctx.Estate.Users {
			run(u.Name, u)
		}
	}
	want, err := os.ReadFile("testdata/conf-keys.txt")
	if len(want) == 0 {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(want)) {
		if !got[line] {
			t.Errorf("lost: %s", line)
		}
	}
}
