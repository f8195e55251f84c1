package checks_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// confRun is a server that runs a configuration. It writes the ports that it chose into its options.
type confRun struct {
	*natsserver.Server
	opts *natsserver.Options
}

func confServer(t *testing.T, text string) *confRun {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server.conf")
	if err := os.WriteFile(path, []byte("listen: \"127.0.0.1:-1\"\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	o := &natsserver.Options{}
	if err := o.ProcessConfigFile(path); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	o.NoLog, o.NoSigs, o.StoreDir = true, true, t.TempDir()
	s, err := natsserver.NewServer(o)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(natstest.Patience) {
		t.Fatal("server does not start")
	}
	return &confRun{s, o}
}

// confRead returns the users that the audit reads from a configuration.
func confRead(t *testing.T, text string) []*inventory.User {
	t.Helper()
	e := inventory.ReadBytes("server.conf", []byte(text))
	if len(e.Unread) > 0 || len(e.Users) == 0 {
		t.Fatalf("got %v and %d users", e.Unread, len(e.Users))
	}
	return e.Users
}

func confCodes(r *audit.Report) (codes []string) {
	for _, f := range r.Findings {
		codes = append(codes, f.Code)
	}
	return codes
}

func confDial(t *testing.T, s *confRun, opts ...nats.Option) *nats.Conn {
	t.Helper()
	nc, err := natstest.Dial(s.ClientURL(), append(opts, nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), nats.NoReconnect())...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

// confMay reports whether a real server allows an operation.
func confMay(t *testing.T, s *confRun, login nats.Option, op func(*nats.Conn) error) bool {
	t.Helper()
	nc := confDial(t, s, login)
	defer nc.Close()
	if err := op(nc); err != nil {
		t.Fatal(err)
	}
	if err := nc.FlushTimeout(natstest.Patience); err != nil {
		t.Fatal(err)
	}
	return nc.LastError() == nil
}

// liveConfs lists configurations with users u0, u1 and so on, or with one nkey user, written as %NKEY%.
var liveConfs = []string{
	`authorization { users: [{user: u0, password: p, permissions: {publish: "a.*", subscribe: "b.>"}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {publish: {deny: "a.x"}, subscribe: {deny: ["b.c"]}}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {publish: {allow: ["a.>"], deny: "a.x"}, subscribe: {allow: "b.*", deny: "b.*.>"}}}] }`,
	`authorization { default_permissions: {publish: "a.x", subscribe: "b.c"}, users: [{user: u0, password: p}, {user: u1, password: p, permissions: {subscribe: "b.>"}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {sub: ["b.c q", "b.d"], pub: []}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {publish: {allow: [], deny: "a.x"}, subscribe: {allow: [], deny: "b.c"}}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {subscribe: "b.>", allow_responses: true}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {publish: "a.x", allow_responses: {max: 2, expires: "1s"}}}] }`,
	`accounts { A { default_permissions: {pub: "a.*", sub: "b.c"}, users: [{user: u0, password: p}] }, B { users: [{user: u1, password: p, permissions: {import: "a.>", export: {allow: "b.>"}}}] } }`,
	`PERMS { publish: {allow: ["a.*", "b.c"], deny: ["a.x"]} }
accounts { A { users: [{user: u0, password: p, permissions: $PERMS}] } }`,
	`authorization { users: [{nkey: %NKEY%, permissions: {publish: "a.x", subscribe: {allow: "b.>", deny: "b.c"}}}] }`,
	`authorization { users: [{user: u0, password: p, permissions: {}}, {user: u1, password: p, permissions: {publish: {deny: ">"}, subscribe: {deny: ">"}}}] }`,
	`{"authorization": {"users": [{"user": "u0", "password": "p", "permissions": {"publish": {"allow": ["*.x"]}, "subscribe": ["b.* q.*", "b.*"]}}]}}`,
	`accounts { SYS { users: [{user: u0, password: p, permissions: {publish: ["$SYS.REQ.SERVER.PING", "a.x"]}}] }, A { users: [{user: u1, password: p, permissions: {pub: "a.>"}}] } }
system_account: SYS`,
	`authorization { users: [{user: u0, password: p, permissions: {publish: {deny: "a.x"}, allow_responses: true}}
{user: u1, password: p, permissions: {allow_responses: true, publish: []}}] }`,
	`authorization { user: u0, password: p }`,
	`authorization { token: everybody }`,
}

// The permissions that the audit reads equal those that a real server enforces, for publishing and for subscribing with and without a
// queue.
func TestConfiguredPermissionsAreEnforced(t *testing.T) {
	t.Parallel()
	kp, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	pub, _ := kp.PublicKey()
	allowed, denied := 0, 0
	for i, text := range liveConfs {
		text = strings.ReplaceAll(text, "%NKEY%", pub)
		s := confServer(t, text)
		for _, u := range confRead(t, text) {
			perms := u.May
			login := nats.UserInfo(u.Label, "p")
			switch u.Label {
			case pub:
				login = nats.Nkey(pub, kp.Sign)
			case "authorization token":
				login = nats.Token("everybody")
			}
			for _, subj := range []string{"a.x", "a.y", "a.x.y", "b.c", "b.d", "q"} {
				want := perms.CanPublish(subj).Allowed
				if got := confMay(t, s, login, func(nc *nats.Conn) error { return nc.Publish(subj, nil) }); got != want {
					t.Errorf("configuration %d, %s: PUB %s, server says %v, audit %v\n%s", i, u.Label, subj, got, want, text)
				}
				confCount(&allowed, &denied, want)
			}
			for _, sub := range [][2]string{{"b.c", ""}, {"b.d", ""}, {"b.*", ""}, {"b.>", ""}, {"a.x", ""}, {"b.c", "q"}, {"b.c", "r"}, {"b.d", "q.1"}} {
				want := perms.CanSubscribe(sub[0], sub[1]).Allowed
				got := confMay(t, s, login, func(nc *nats.Conn) error {
					_, err := nc.QueueSubscribe(sub[0], sub[1], func(*nats.Msg) {})
					return err
				})
				if got != want {
					t.Errorf("configuration %d, %s: SUB %v, server says %v, audit %v\n%s", i, u.Label, sub, got, want, text)
				}
				confCount(&allowed, &denied, want)
			}
		}
	}
	if allowed < 50 || denied < 50 || len(liveConfs) < 12 {
		t.Errorf("got %d allowed and %d denied operations of %d configurations, want many of each", allowed, denied, len(liveConfs))
	}
}

func confCount(allowed, denied *int, is bool) {
	if is {
		*allowed++
	} else {
		*denied++
	}
}
