//go:build integration

package provision_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// scaled is a contract with a profile that may raise the replicas of the table, which takes no other update.
var scaled = []edit{
	{"contract.yaml", "roles: {provision: keeper,", "roles: {scale-replicas: scaler, provision: keeper,"},
	{"profiles/profiles.yaml", "keeper:\n", "scaler:\n  account: main\n  trust: provisioning\n  lifetime: {class: one-shot, default: 60s}\n" +
		"  params: {connId: {grammar: connId, default: user-key}}\nkeeper:\n"},
	{"rows.yaml", "- {id: KEEP-INDEX,", "- {id: SCALE-TABLE, profile: scaler, api: \"STREAM.UPDATE.{table}\", class: mediated, cite: \"§4\"}\n- {id: KEEP-INDEX,"},
}

// Replicas of streams, buckets and durables are added in place, and the next run finishes an interrupted wait. This takes the servers
// several seconds even for empty streams.
func TestReplicas(t *testing.T) {
	t.Parallel()
	w, c := newWorldOn(t, "joint", natstest.StartCluster(t, 3)[0]), load(t, scaled...)
	w.apply(t, c)
	w.publish(t, 100)
	apply(t, w.activate(t, c))

	w.replicas = 3
	w.update(t, "main", "KV_tiny_main", map[string]any{"max_bytes": 1 << 20})
	p := w.plan(t, c)
	wantLines(t, p, "update stream LOG_main; num_replicas: 1 → 3", "refuse kv KV_tiny_main; max_bytes: 1048576 → -1; num_replicas: 1 → 3",
		"none consumer LOG_main/index", "none record tiny_main/=defaults")
	wantRefused(t, p, "create-or-verify")
	w.update(t, "main", "KV_tiny_main", map[string]any{"max_bytes": -1})

	w.standstill = time.Millisecond
	p = w.plan(t, c)
	wantLines(t, p, "update stream LOG_main; num_replicas: 1 → 3", "update kv KV_tiny_main; num_replicas: 1 → 3",
		"none consumer LOG_main/index", "none record tiny_main/=defaults")
	var lagging *provision.LaggingError
	if err := p.Apply(bounded(t), nil); !errors.As(err, &lagging) || !strings.Contains(err.Error(), "of 3 replicas are current") ||
		!strings.Contains(lagging.Hint(), "run it again") {
		t.Errorf("a run that does not wait, got %v, want how far it is", err)
	}

	w.standstill = 0
	p = w.plan(t, c)
	if p.Pending() != 2 || !strings.Contains(lines(p)[0], "update stream LOG_main; current replicas: ") {
		t.Errorf("after it, got %v, want two streams to wait for", lines(p))
	}
	if err := p.Apply(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	js := w.admin(t, "main")
	for _, stream := range []string{"LOG_main", "KV_tiny_main"} {
		info, err := js.StreamInfo(stream)
		if err != nil {
			t.Fatal(err)
		}
		natstest.WantCurrent(t, "stream "+stream, info.Cluster)
		for c := range js.ConsumersInfo(stream) {
			natstest.WantCurrent(t, "consumer "+c.Name, c.Cluster)
		}
	}
	wantNone(t, w.plan(t, c))
	wantNone(t, w.activate(t, c))

	w.replicas = 1
	p = w.plan(t, c)
	if got, want := lines(p)[1], "refuse kv KV_tiny_main; num_replicas: 3 → 1"; got != want {
		t.Errorf("fewer replicas, got %q, want %q", got, want)
	}
	wantRefused(t, p, "it keeps its 3 replicas")
	c = load(t, append([]edit{{"resources.yaml", "account: store,", "account: store, update: true,"},
		{"rows.yaml", "stream: {bucket: table, verbs: [create, info]}", "stream: {bucket: table, verbs: [create, info, update]}"}}, scaled...)...)
	w.apply(t, c) // control: a table that takes updates
	wantNone(t, w.plan(t, c))
	if info, err := js.StreamInfo("KV_tiny_main"); err != nil || len(info.Cluster.Replicas) != 0 {
		t.Errorf("one replica, got %+v (%v)", info, err)
	}
}

// The stream is read again before the update, so that a change made after planning is not overwritten.
func TestReplicasReadAgain(t *testing.T) {
	t.Parallel()
	w, c := newWorld(t, "joint"), load(t, scaled...)
	w.apply(t, c)
	w.replicas = 3
	table := func() *provision.Plan {
		p := w.plan(t, c)
		p.Actions = p.Actions[1:2]
		wantLines(t, p, "update kv KV_tiny_main; num_replicas: 1 → 3")
		return p
	}
	p := table()
	w.update(t, "main", "KV_tiny_main", map[string]any{"max_bytes": 1 << 20})
	if err := p.Apply(bounded(t), nil); err == nil || !strings.Contains(err.Error(), "it was changed after the plan was made: [max_bytes: 1048576 → -1") {
		t.Errorf("got %v, want the change", err)
	}
	w.update(t, "main", "KV_tiny_main", map[string]any{"max_bytes": -1})
	var api *provision.APIError
	if err := table().Apply(bounded(t), nil); !errors.As(err, &api) || !strings.Contains(api.Hint(), "needs a cluster") {
		t.Errorf("control: got %v, want the broker's refusal of a server without a cluster", err)
	}
}
