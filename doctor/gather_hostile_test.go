package doctor_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// system is an unrestricted system-account connection: it can see each request's inbox, and answer it.
func system(t *testing.T, s *natstest.Server, answer func(nc *nats.Conn, m *nats.Msg)) {
	t.Helper()
	nc := s.Connect(t, s.System.User(t, jwt.Permissions{}))
	if _, err := nc.Subscribe("$SYS.REQ.SERVER.PING.VARZ", func(m *nats.Msg) { answer(nc, m) }); err != nil {
		t.Fatal(err)
	}
	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
}

func TestRepliesThatNeverEnd(t *testing.T) {
	s := natstest.Start(t)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	system(t, s, func(nc *nats.Conn, m *nats.Msg) {
		defer close(ended)
		for ctx.Err() == nil {
			if nc.Publish(m.Reply, []byte(`{}`)) != nil {
				return
			}
		}
	})
	// One server would be a complete set before the flood starts; with two awaited only a bound can end it.
	snap := gather(t, doctorUser(t, s), doctor.Options{Timeout: never, Servers: 2})
	stop()
	<-ended
	if n := len(snap.Varz.Answers); n == 0 || n > 1<<14 {
		t.Errorf("kept %d answers", n)
	}
	r := doctor.Judge(snap, floors, doctor.Expect{Servers: 1})
	if got := find(t, r, "D001"); got.Status != doctor.Skip || r.ExitCode() != 1 {
		t.Errorf("exit %d, got %s %s", r.ExitCode(), got.Status, got.Got[:min(200, len(got.Got))])
	}
}

// nats.go hides the greeting once the connection is down, which must not look like a server without JetStream.
func TestConnectionLostBeforeTheFirstRequest(t *testing.T) {
	s := natstest.Start(t)
	reconnects := func(o *nats.Options) error {
		o.AllowReconnect = true
		return nil
	}
	nc := s.Connect(t, s.System.User(t, jwt.Permissions{}), reconnects)
	stopServer := func() time.Time { // Gather reads the clock before its requests
		s.Shutdown()
		natstest.Until(t, "the end of the connection", nc.IsReconnecting)
		return time.Now()
	}
	snap := natstest.Must(doctor.Gather(t.Context(), nc, doctor.Options{Timeout: 100 * time.Millisecond, Health: &doctor.HealthOptions{}, Now: stopServer}))(t)
	if diff := cmp.Diff([]any{1, true}, []any{doctor.Judge(snap, floors, doctor.Expect{}).ExitCode(), snap.Interrupted != ""}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestConnectionLost(t *testing.T) {
	s := natstest.Start(t)
	nc := doctorUser(t, s)
	system(t, s, func(*nats.Conn, *nats.Msg) { go s.Shutdown() })
	snap := gather(t, nc, doctor.Options{Timeout: time.Minute, Servers: 2})
	if snap.Interrupted == "" {
		t.Error("got no interruption")
	}
	if r := doctor.Judge(snap, floors, doctor.Expect{Servers: 2}); r.ExitCode() != 1 || r.Complete {
		t.Errorf("exit %d: %v", r.ExitCode(), brief(r))
	}
	if _, err := doctor.Gather(t.Context(), nc, doctor.Options{}); err == nil {
		t.Error("gather on a lost connection: got nil, want an error")
	}
}

// A server at one of the given addresses counts as missing if it did not answer. An address without a server, or with one that answered, is
// fine.
func TestNamedAddresses(t *testing.T) {
	s, other := natstest.Start(t), natstest.Start(t, func(o *server.Options) { o.ServerName = "other" })
	var perms jwt.Permissions
	perms.Sub.Allow.Add(inbox + ".>")
	creds := s.System.User(t, perms)
	connect := func(urls string) *nats.Conn {
		nc, err := natstest.Dial(urls, creds.Option(), nats.CustomInboxPrefix(inbox), nats.DontRandomize())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(nc.Close)
		return nc
	}
	const dead = "nats://127.0.0.1:1"
	for _, tt := range []struct {
		name, urls string
		fails      []string
	}{
		{"an address of another deployment", s.URL() + "," + other.URL(), []string{"fail D001 -"}},
		{"a dead one", s.URL() + "," + dead, []string{}},
		{"the same twice", s.URL() + "," + strings.Replace(s.URL(), "127.0.0.1", "localhost", 1), []string{}},
	} {
		o := doctor.Options{Timeout: never}
		if len(tt.fails) > 0 {
			o.Timeout = 2 * time.Second // it waits for the missing server
		}
		r := doctor.Judge(gather(t, connect(tt.urls), o), floors, doctor.Expect{})
		if diff := cmp.Diff(tt.fails, brief(r)); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
		if got := find(t, r, "D001").Got; len(tt.fails) > 0 && !strings.Contains(got, "missing: other (by the address ") {
			t.Errorf("%s: got %q, want the server named", tt.name, got)
		}
	}
}

// The snapshot keeps only a short excerpt of a hostile answer or INFO, without key material.
func TestEvidenceIsBounded(t *testing.T) {
	t.Parallel()
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	seed, err := user.Seed()
	if err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("n", 4096)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			fmt.Fprintf(conn, "INFO {\"server_id\":\"NEVIL\",\"server_name\":%q}\r\n", long)
			conn.Close()
		}
	}()
	at := listener.Addr().(*net.TCPAddr)
	s := natstest.Start(t)
	system(t, s, func(nc *nats.Conn, m *nats.Msg) {
		for _, body := range []string{
			fmt.Sprintf("seed %s seed", seed),
			strings.Repeat("x", 500) + string(seed),
			"jwt eyJhbGciOiJlZDI1NTE5LW5rZXkifQ.e30.c2ln",
			fmt.Sprintf(`{"server":{"id":"NEVIL","name":%q,"ver":"2.15.3"},"data":{}}`, long),
			fmt.Sprintf(`{"server":{"id":"NEVIL2","name":"e","ver":"2.15.3"},"error":{"code":500,"description":"%s %s"}}`, seed, long),
			fmt.Sprintf(`{"server":{"id":"NEVIL3","name":"f","ver":"2.15.3"},"data":{"server_id":"NEVIL3","version":"2.15.3","now":"2026-01-01T00:00:00Z",
				"max_control_line":1,"max_payload":1,"host":%q,"port":%d}}`, at.IP, at.Port),
		} {
			_ = nc.Publish(m.Reply, []byte(body))
		}
	})
	snap := gather(t, doctorUser(t, s), doctor.Options{Timeout: 2 * time.Second, Servers: 9, Identify: true})
	if len(snap.Varz.Answers) != 7 || len(snap.Identities) != 2 {
		t.Fatalf("%d answers, %d identities, want 7 and 2", len(snap.Varz.Answers), len(snap.Identities))
	}
	var b strings.Builder
	if err := snap.Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"eyJ", string(seed[:12]), long[:1024]} {
		if strings.Contains(b.String(), secret) {
			t.Errorf("the snapshot holds %s", secret)
		}
	}
}
