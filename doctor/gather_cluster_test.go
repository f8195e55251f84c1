//go:build integration

package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestClusterHealthyThenDegraded(t *testing.T) {
	servers := natstest.StartCluster(t, 3)
	nc := doctorUser(t, servers[0])

	// 1. Healthy: complete by its own sources, before the timeout.
	snap := gather(t, nc, doctor.Options{Timeout: never})
	for name, e := range map[string]doctor.Expect{"proved": {}, "stated": {Servers: 3}} {
		r := doctor.Judge(snap, floors, e)
		if diff := cmp.Diff([]string{}, brief(r)); diff != "" || r.ExitCode() != 0 || !r.Complete || r.ExpectedServers != 3 {
			t.Errorf("%s: exit %d, complete %v, expected %d: %s", name, r.ExitCode(), r.Complete, r.ExpectedServers, diff)
		}
		if got, want := len(r.Checks), 1+15*3+2; got != want {
			t.Errorf("%s: got %d results, want %d", name, got, want)
		}
	}

	// 2. Without ROUTEZ, JetStream's peers and the configured routes still agree.
	noRoutez := gather(t, doctorUser(t, servers[0], "ROUTEZ"), doctor.Options{Timeout: time.Minute})
	if noRoutez.Routez.Refused == "" {
		t.Error("ROUTEZ without the grant: got no refusal")
	}
	if r := doctor.Judge(noRoutez, floors, doctor.Expect{}); r.ExitCode() != 0 {
		t.Errorf("without ROUTEZ: got %v, want a pass", find(t, r, "D001"))
	}

	// 3. A stopped server is named, whether or not the number is stated.
	servers[2].Shutdown()
	servers[2].WaitForShutdown()
	natstest.AwaitReady(t, servers[:2])
	down := gather(t, nc, doctor.Options{Timeout: 2 * time.Second, Servers: 3})
	for name, e := range map[string]doctor.Expect{"proved": {}, "stated": {Servers: 3}} {
		r := doctor.Judge(down, floors, e)
		if diff := cmp.Diff([]string{"fail D001 -"}, brief(r)); diff != "" || r.ExitCode() != 3 || r.Complete {
			t.Errorf("%s, n3 down: exit %d: %s", name, r.ExitCode(), diff)
		}
		if got := find(t, r, "D001").Got; !strings.Contains(got, "missing: n3") {
			t.Errorf("%s, n3 down: got %q, want it to name n3", name, got)
		}
	}
}

func TestLowSettingsAreTheOnlyFailures(t *testing.T) {
	servers := natstest.StartCluster(t, 3, func(o *server.Options) {
		switch o.ServerName {
		case "n2":
			o.MaxControlLine = 4096
		case "n3":
			o.MaxPayload = 64 << 10
		}
	})
	r := doctor.Judge(gather(t, doctorUser(t, servers[0]), doctor.Options{Servers: 3}), floors, doctor.Expect{Servers: 3})
	if diff := cmp.Diff([]string{"fail D004 n2", "fail D005 n3"}, brief(r)); diff != "" || r.ExitCode() != 3 {
		t.Errorf("exit %d: %s", r.ExitCode(), diff)
	}
	want := doctor.Result{ID: "D004", Title: "max_control_line", Status: doctor.Fail, Got: "4096", Want: ">= 65536",
		Hint: "set max_control_line: 65536 in this server's configuration, then reload or restart it"}
	for _, c := range r.Checks {
		if c.ID == "D004" && c.Status == doctor.Fail {
			c.Server = nil
			if diff := cmp.Diff(want, c); diff != "" {
				t.Error(diff)
			}
		}
	}
}
