//go:build integration

package root_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// TestProbeLiveCluster probes every profile on three servers with a message in each stream.
func TestProbeLiveCluster(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "space")
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	_, urls := rig.Cluster(t, d)
	on := []string{"--dir", dir, "--server", urls}
	rig.Command(t, 0, append([]string{"provision", "space", "main", "--servers", "3", "--replicas", "3"}, on...)...)
	accounts := []nats.JetStreamContext{rig.Admin(t, d, urls, "main", ""), rig.Admin(t, d, urls, "main", "authority")}
	for _, js := range accounts {
		for s := range js.StreamsInfo() {
			if s.Config.MaxAge > 0 && s.Config.MaxAge < time.Hour {
				continue // the message would expire during the test
			}
			if _, err := js.Publish(probe.Fill(s.Config.Subjects[0], "kept"), []byte("kept")); err != nil {
				t.Fatal(err)
			}
		}
	}
	before := streamStates(accounts)
	r, _ := probeReport(t, 0, append([]string{"--all", "--live"}, on...)...)
	if d := cmp.Diff(before, streamStates(accounts)); d != "" || len(before) < 23 || r.Operations < 150_000 {
		t.Errorf("%d operations on %d streams and consumers (-before +after):\n%s", r.Operations, len(before), d)
	}
	t.Logf("%d operations, %d streams and consumers, not tried: %v", r.Operations, len(before), r.NotTried)
}

func streamStates(accounts []nats.JetStreamContext) map[string][]any {
	states := map[string][]any{}
	for _, js := range accounts {
		for s := range js.StreamsInfo() {
			name := s.Config.Name
			states[name] = []any{s.Created, s.Config, s.State}
			for seq := range s.State.LastSeq {
				msg, err := js.GetMsg(name, seq+1)
				states[name] = append(states[name], msg, fmt.Sprint(err))
			}
			for c := range js.ConsumersInfo(name) {
				states[name+"/"+c.Name] = []any{c.Created, c.Config, c.Delivered, c.AckFloor}
			}
		}
	}
	return states
}
