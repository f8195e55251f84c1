//go:build integration

package issuers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// copyCreds returns a copy of a system credential file.
func copyCreds(t testing.TB, dir, name string) (file string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "creds", name+".creds"))
	natstest.OK(t, err)
	file = filepath.Join(t.TempDir(), name+".creds")
	natstest.OK(t, os.WriteFile(file, data, 0o600))
	return file
}

// TestRotateSystemLive checks that a rotation disconnects and refuses the old key's users, and admits the new credentials without a
// restart.
func TestRotateSystemLive(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		account := d.SystemAccount()
		file := copyCreds(t, dir, "doctor")
		_, closed := rig.Watched(t, url, file)
		args := []string{"rotate", "system", "--dir", dir, "--timeout", rig.Patience.String(), "-o", "json"}
		out, _ := rig.Command(t, 0, append(args, "--plan")...)
		if rig.ReadPlan(t, out).Applied {
			t.Error("the plan was applied")
		}
		rig.ConnectWith(t, url, file)
		for range 2 { // a rotation may follow a rotation
			out, _ = rig.Command(t, 0, args...)
			if !rig.ReadPlan(t, out).Applied {
				t.Error("the rotation was not applied")
			}
			rig.WantClosed(t, url, file, closed)
			file = copyCreds(t, dir, "doctor")
			_, closed = rig.Watched(t, url, file)
		}
		rig.Command(t, 0, "doctor", "--dir", dir)
		plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--plan", "-o", "json")
		rig.WantOnlyNone(t, plan)
		again, err := keydir.Open(dir)
		natstest.OK(t, err)
		if got := again.SystemAccount(); got != account {
			t.Errorf("system account %s, want %s: JetStream's meta group stands in its name", got, account)
		}
	})
	for _, pattern := range []string{"creds.next", "system.jwt.rotating", "creds/.*"} {
		if left, err := filepath.Glob(filepath.Join(dir, pattern)); err != nil || len(left) > 0 {
			t.Errorf("left %v (%v)", left, err)
		}
	}
}

// TestRotateStock checks that rotations survive when a stock server restarts on its old configuration.
func TestRotateStock(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	dir, config := filepath.Join(tmp, "D"), filepath.Join(tmp, "nats.conf")
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
	text, _ := rig.Command(t, 0, "broker", "config", "--dir", dir, "--listen", "127.0.0.1:-1")
	natstest.OK(t, os.WriteFile(config, []byte(text), 0o600))
	gone := []string{copyCreds(t, dir, "doctor"), rig.MintAgent(t, dir, "alice")}
	bob := rig.MintAgent(t, dir, "bob")
	var alice string
	outer := t
	t.Run("rotate", func(t *testing.T) {
		url := natstest.StartStock(t, config).URL()
		on := []string{"--dir", dir, "--server", url, "--timeout", rig.Patience.String()}
		rig.Command(t, 0, append([]string{"rotate", "signing-key"}, on...)...)
		alice = rig.MintAgent(outer, dir, "alice")
		rig.Command(t, 0, append([]string{"revoke", bob}, on...)...)
		rig.Command(t, 0, append([]string{"rotate", "signing-key", "--remove-old"}, on...)...)
		rig.Command(t, 0, append([]string{"rotate", "system"}, on...)...)
		for _, file := range append(gone, bob) {
			rig.WantRefused(t, url, file)
		}
		rig.WantServed(t, rig.ConnectWith(t, url, alice))
		rig.WantServed(t, rig.ConnectWith(t, url, filepath.Join(dir, "creds", "doctor.creds")))
	})
	t.Run("restart", func(t *testing.T) {
		url := natstest.StartStock(t, config).URL()
		for _, file := range append(gone, bob) {
			rig.WantRefused(t, url, file)
		}
		rig.WantServed(t, rig.ConnectWith(t, url, alice))
		rig.WantServed(t, rig.ConnectWith(t, url, filepath.Join(dir, "creds", "doctor.creds")))
		out, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--server", url, "--plan", "-o", "json")
		rig.WantOnlyNone(t, out)
	})
}

// TestClusterRotation checks that rotations reach every node. With a node down they are refused, but revocations still apply to the others.
func TestClusterRotation(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	servers, urls := rig.Cluster(t, d)
	nodes := strings.Split(urls, ",")
	wait := rig.Patience
	on := func(want int, args ...string) (string, string) {
		t.Helper()
		return rig.Command(t, want, append(args, "--dir", dir, "--server", urls, "--timeout", wait.String())...)
	}
	everywhere := func(file string) (conns []*nats.Conn, closed []<-chan struct{}) {
		t.Helper()
		for _, url := range nodes {
			nc, end := rig.Watched(t, url, file)
			conns, closed = append(conns, nc), append(closed, end)
		}
		return conns, closed
	}
	allClosed := func(file string, closed []<-chan struct{}) {
		t.Helper()
		for i, end := range closed {
			rig.WantClosed(t, nodes[i], file, end)
		}
	}
	allServed := func(conns []*nats.Conn) {
		t.Helper()
		for _, nc := range conns {
			rig.WantServed(t, nc)
		}
	}

	old := rig.MintAgent(t, dir, "alice")
	oldConns, oldClosed := everywhere(old)
	on(0, "rotate", "signing-key")
	next := rig.MintAgent(t, dir, "alice")
	nextConns, nextClosed := everywhere(next)
	allServed(oldConns)
	on(0, "rotate", "signing-key", "--remove-old")
	allClosed(old, oldClosed)
	allServed(nextConns)

	doctor := copyCreds(t, dir, "doctor")
	_, doctorClosed := everywhere(doctor)
	on(0, "rotate", "system")
	allClosed(doctor, doctorClosed)
	allServed(nextConns)

	// From here on each command waits for the missing node until its timeout.
	wait = 3 * time.Second
	servers[2].Shutdown()
	servers[2].WaitForShutdown()
	nodes, urls = nodes[:2], strings.Join(nodes[:2], ",")
	nextConns, nextClosed = nextConns[:2], nextClosed[:2]
	for _, args := range [][]string{{"rotate", "signing-key"}, {"rotate", "system"}} {
		if _, stderr := on(3, args...); !strings.Contains(stderr, "missing: n3") {
			t.Errorf("%v with a node down: got %s, want it named", args, stderr)
		}
	}
	allServed(nextConns)
	if _, stderr := on(3, "revoke", next); !strings.Contains(stderr, "missing: n3") { // the command still revokes on the other nodes
		t.Errorf("revoke with a node down: got %s, want it named", stderr)
	}
	allClosed(next, nextClosed)
	out, _ := on(0, "revoke", next, "--servers", "2", "-o", "json")
	rig.WantOnlyNone(t, out)
	on(0, "rotate", "signing-key", "--servers", "2")
}
