package doctor_test

import (
	"context"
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

// floors that the servers of natstest meet.
var floors = doctor.Floors{Version: "2.12", Hardened: "2.15.3", ControlLine: 65536, Payload: 512 << 10}

const inbox = "_INBOX_doctor0"

// doctorUser connects as a system user with the doctor's permissions, minus the given requests.
func doctorUser(t *testing.T, s *natstest.Server, without ...string) *nats.Conn {
	t.Helper()
	var perms jwt.Permissions
	for _, z := range []string{"VARZ", "ROUTEZ", "GATEWAYZ", "LEAFZ"} {
		if len(without) == 0 || without[0] != z {
			perms.Pub.Allow.Add("$SYS.REQ.SERVER.PING." + z)
		}
	}
	perms.Pub.Allow.Add(doctor.SubjectUserInfo)
	perms.Sub.Allow.Add(inbox + ".>")
	return s.Connect(t, s.System.User(t, perms), nats.CustomInboxPrefix(inbox), nats.MaxReconnects(0))
}

// never is a timeout that a gathering must not wait for: gather fails the test long before.
const never = time.Hour

func gather(t *testing.T, nc *nats.Conn, o doctor.Options) *doctor.Snapshot {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*natstest.Patience)
	defer cancel()
	s, err := doctor.Gather(ctx, nc, o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// brief is the report without its passes: "status id server", one a line.
func brief(r *doctor.Report) []string {
	out := []string{}
	for _, c := range r.Checks {
		if c.Status == doctor.Pass {
			continue
		}
		name := "-"
		if c.Server != nil {
			name = *c.Server
		}
		out = append(out, string(c.Status)+" "+c.ID+" "+name)
	}
	return out
}

func find(t *testing.T, r *doctor.Report, id string) doctor.Result {
	t.Helper()
	for _, c := range r.Checks {
		if c.ID == id {
			return c
		}
	}
	t.Fatalf("no result of %s", id)
	return doctor.Result{}
}

func TestStandaloneProvesItself(t *testing.T) {
	s := natstest.Start(t)
	snap := gather(t, doctorUser(t, s), doctor.Options{Timeout: time.Minute})
	r := doctor.Judge(snap, floors, doctor.Expect{})
	if r.ExitCode() != 0 || r.ExpectedServers != 1 {
		t.Errorf("exit %d, expected %d: %v", r.ExitCode(), r.ExpectedServers, find(t, r, "D001"))
	}
	off := natstest.Start(t, func(o *server.Options) { o.JetStream = false })
	r = doctor.Judge(gather(t, doctorUser(t, off), doctor.Options{Timeout: time.Minute}), floors, doctor.Expect{})
	if diff := cmp.Diff([]string{"fail D006 test"}, brief(r)); diff != "" {
		t.Error(diff)
	}
}

func TestWrongCredential(t *testing.T) {
	s := natstest.Start(t)
	narrow := func(subject string) jwt.Permissions {
		var p jwt.Permissions
		p.Pub.Allow.Add("$SYS.REQ.SERVER.PING.*")
		p.Sub.Allow.Add(subject)
		return p
	}
	var nothing jwt.Permissions
	nothing.Pub.Allow.Add("other")
	nothing.Sub.Allow.Add(inbox + ".>")
	cases := []struct {
		name string
		c    natstest.Creds
		want string
	}{
		{"data account", s.User(t, jwt.Permissions{}), "no server listens for $SYS.REQ.SERVER.PING.VARZ in the account of this credential"},
		{"no grant", s.System.User(t, nothing), "the broker refuses the publish to $SYS.REQ.SERVER.PING.VARZ"},
		{"another inbox", s.System.User(t, narrow("_INBOX_other.>")), "the broker refuses the subscription to the reply inbox"},
		{"control: the right one", s.System.User(t, narrow(inbox+".>")), ""},
	}
	for _, tt := range cases {
		nc := s.Connect(t, tt.c, nats.CustomInboxPrefix(inbox))
		r := doctor.Judge(gather(t, nc, doctor.Options{Timeout: time.Minute}), floors, doctor.Expect{Servers: 1})
		if tt.want == "" {
			if r.ExitCode() != 0 {
				t.Errorf("%s: exit %d: %v", tt.name, r.ExitCode(), brief(r))
			}
			continue
		}
		if got := find(t, r, "D001"); r.ExitCode() != 1 || got.Got != tt.want || r.Count(doctor.Skip) != len(r.Checks) {
			t.Errorf("%s: exit %d, got %q, want %q", tt.name, r.ExitCode(), got.Got, tt.want)
		}
	}
}

func accountKey(t *testing.T) string { return publicKey(t, nkeys.CreateAccount) }

func publicKey(t *testing.T, create func() (nkeys.KeyPair, error)) string {
	t.Helper()
	key, err := create()
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return public
}
