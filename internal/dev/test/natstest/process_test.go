//go:build integration

package natstest_test

import (
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestProcessesFormOneCluster(t *testing.T) {
	t.Parallel()
	f := natstest.StartProcesses(t, 3, func(server, config string) string {
		if server == "n2" {
			config = strings.Replace(config, "max_control_line: 65536", "max_control_line: 8192", 1)
		}
		return config
	})
	whole := map[string]string{"n1": "test", "n2": "test", "n3": "test"}
	nc := f.Server(t, "n1").Connect(t, f.System.User(t, jwt.Permissions{}))
	if diff := cmp.Diff(whole, natstest.Answering(t, nc, 3)); diff != "" {
		t.Errorf("servers that answer, with their clusters (-want +got):\n%s", diff)
	}
	for _, a := range natstest.Ping(t, nc, "VARZ", "", 3, natstest.Patience) {
		if got, want := strings.Contains(string(a.Data), `"max_control_line":8192`), a.Server.Name == "n2"; got != want {
			t.Errorf("%s: edited configuration is %v, want %v", a.Server.Name, got, want)
		}
	}

	n3 := f.Server(t, "n3")
	wantSilent := func(state string) {
		if diff := cmp.Diff(map[string]string{"n1": "test", "n2": "test"}, natstest.Answering(t, nc, 2)); diff != "" {
			t.Errorf("with n3 %s (-want +got):\n%s", state, diff)
		}
		for _, a := range natstest.Ping(t, nc, "VARZ", "", math.MaxInt, time.Second) {
			if a.Server.Name == "n3" {
				t.Errorf("n3 answers although it is %s", state)
			}
		}
	}
	n3.Freeze()
	wantSilent("frozen")
	n3.Thaw()
	if diff := cmp.Diff(whole, natstest.Answering(t, nc, 3)); diff != "" {
		t.Errorf("with n3 thawed (-want +got):\n%s", diff)
	}
	n3.Stop()
	wantSilent("stopped")
	url := n3.URL()
	n3.Restart()
	f.AwaitReady(t)
	if got := natstest.Ping(t, nc, "VARZ", "", 3, natstest.Patience); len(got) != 3 || n3.URL() != url {
		t.Errorf("after a restart: got %d answers and n3 at %s, want 3 and %s", len(got), n3.URL(), url)
	}
}

func TestProcessesOfSuperclusterWithLeaf(t *testing.T) {
	t.Parallel()
	f := natstest.StartFleet(t, natstest.Layout{
		Clusters: []natstest.Cluster{{Name: "east", Size: 2}, {Name: "west", Size: 1}}, Leaf: "SYS", FullResolver: true,
	})
	want := map[string]string{"east1": "east", "east2": "east", "west1": "west", "leaf": "leaf"}
	nc := f.Server(t, "west1").Connect(t, f.System.User(t, jwt.Permissions{}))
	if diff := cmp.Diff(want, natstest.Answering(t, nc, len(want))); diff != "" {
		t.Errorf("servers that answer, with their clusters (-want +got):\n%s", diff)
	}
}

// Another program listens on the port that comes next. The test is not parallel, so that no other test gets to that port first.
func TestProcessesTryOtherPorts(t *testing.T) {
	last := natstest.FreePorts(t, 1)[0]
	for port := last + 1; port <= last+2; port++ { // the first is for a leaf node
		if taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			defer taken.Close()
		}
	}
	f := natstest.StartProcesses(t, 1)
	f.Server(t, "n1").Connect(t, f.Account.User(t, jwt.Permissions{}))
}
