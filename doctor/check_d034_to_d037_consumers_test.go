//go:build integration

package doctor_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/matrix"
)

const annUID = "aaaaaaaaaaaaaaaaaaaaaaaaaa"

func agentOf(actor string) map[string]any {
	return map[string]any{"owner": "local", "actor": actor, "uid": annUID, "role": "r"}
}

// holders counts the servers that hold each stream of an agent's messages, and each of their durables.
func holders(t *testing.T, js nats.JetStreamContext) map[string]int {
	t.Helper()
	out := map[string]int{}
	for _, stream := range []string{"DM_main", "DLV_main", "TASK_main"} {
		info, err := js.StreamInfo(stream)
		if err != nil {
			t.Fatal(err)
		}
		out[stream+" "+info.Config.Retention.String()] = len(info.Cluster.Replicas) + 1
		for c := range js.ConsumersInfo(stream) {
			out[strings.TrimSuffix(c.Name, "-"+annUID)] = len(c.Cluster.Replicas) + 1
		}
	}
	return out
}

func (s *site) awaitPass() {
	s.t.Helper()
	natstest.Await(s.t, func() string { return strings.Join(spaceRows(s.judge(s.opts)), "; ") })
}

func siteWithOneReplica(t *testing.T, topology string, servers int) *site {
	c := *natstest.Must(matrix.Embedded("cotal-v0.5"))(t)
	durable := *c.Consumers["dmD"]
	durable.Replicas = 1
	c.Consumers = maps.Clone(c.Consumers)
	c.Consumers["dmD"] = &durable
	return siteOf(t, spacetest.New(t, &c, topology, servers))
}

// A copy of the contract gives an agent's dm_ durable one replica. When its server is lost the doctor names it, and after the removal it
// redelivers everything.
func TestServicesOneReplica(t *testing.T) {
	t.Parallel()
	s := siteWithOneReplica(t, "split", 3)
	s.Provision(t, "principal", agentOf("ann"))
	js := s.Admin(t, "DLV")
	want := map[string]int{"DM_main Limits": 3, "DLV_main Interest": 3, "TASK_main WorkQueue": 3, "dm_local-ann": 1, "dlv_local-ann": 3, "svc_r": 3}
	if d := cmp.Diff(want, holders(t, js)); d != "" {
		t.Fatalf("servers (-want +got):\n%s", d)
	}
	s.awaitPass()

	actor, lost := s.agentElsewhere(js)
	durable := "dm_local-" + actor + "-" + annUID
	agent := s.Open(t, "agent", agentOf(actor))
	for _, text := range []string{"confirmed", "waiting"} {
		if _, err := js.Publish("cotal.main.inst.local."+actor+".local.ann", []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	agent.Ack(agent.Next("DM_main", durable))
	lost.Shutdown()
	lost.WaitForShutdown()

	inspector, o := s.Options(t, "space", "inspector", nil), s.opts
	o.Timeout = 4 * time.Second
	o.Inspect = func(_ context.Context, a doctor.Account) (*nats.Conn, error) { // connect on each call, because a gathering that misses a server retries
		if a.Name != "space" {
			return nil, errors.New("no inspector")
		}
		return natstest.Dial(s.URL(0), inspector...)
	}
	natstest.Await(t, func() string {
		r := s.judge(o)
		if slices.ContainsFunc(r.Checks, func(c doctor.Result) bool {
			return c.ID == "D037" && c.Status == doctor.Fail && strings.Contains(c.Got, durable) && strings.Contains(c.Hint, lost.Name())
		}) {
			return ""
		}
		return fmt.Sprintf("a failure of D037 that names %s, got %v", durable, spaceRows(r))
	})

	system := s.Servers[0].Connect(t, s.Servers[0].System.User(t, jwt.Permissions{}))
	natstest.Await(t, func() string {
		if c, err := js.ConsumerInfo("DM_main", durable, nats.MaxWait(time.Second)); err == nil && c.Cluster.Leader != "" {
			return ""
		}
		_, err := system.Request("$JS.API.SERVER.REMOVE", fmt.Appendf(nil, `{"peer":%q}`, lost.Name()), time.Second)
		return fmt.Sprintf("the durable on another server (removal: %v)", err)
	})
	for _, want := range []string{"confirmed", "waiting"} {
		if got := string(agent.Next("DM_main", durable).Data); got != want {
			t.Errorf("after the removal: got %q, want %q", got, want)
		}
	}
}

// agentElsewhere provisions agents until one's dm_ durable is placed on a server other than the first, which the test is connected to.
func (s *site) agentElsewhere(js nats.JetStreamContext) (actor string, on *natstest.Server) {
	for i := range 50 {
		actor = fmt.Sprint("a", i)
		s.Provision(s.t, "principal", agentOf(actor))
		c, err := js.ConsumerInfo("DM_main", "dm_local-"+actor+"-"+annUID)
		if err != nil {
			s.t.Fatal(err)
		}
		if at := slices.IndexFunc(s.Servers, func(n *natstest.Server) bool { return n.Name() == c.Cluster.Leader }); at > 0 {
			return actor, s.Servers[at]
		}
	}
	s.t.Fatal("every durable stands on the first server")
	return "", nil
}

// A space whose DLV is a work queue keeps that retention. Its old and new durables stay replicated, and no drift is reported.
func TestServicesFormerSpace(t *testing.T) {
	t.Parallel()
	former, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	former.Resources["DLV"].Config["retention"] = "workqueue"
	former.Consumers["dmD"].Replicas, former.Consumers["dlvD"].Replicas = 0, 0
	sp := spacetest.New(t, former, "split", 3)
	sp.Provision(t, "principal", agentOf("ann"))

	if sp.Contract, err = matrix.Embedded("cotal-v0.5"); err != nil {
		t.Fatal(err)
	}
	if n := sp.Plan(t).Pending(); n != 0 {
		t.Errorf("%d actions are planned, want none", n)
	}
	sp.Provision(t, "principal", agentOf("ann"))
	sp.Provision(t, "principal", agentOf("bob"))
	want := map[string]int{"DM_main Limits": 3, "DLV_main WorkQueue": 3, "TASK_main WorkQueue": 3, "dm_local-ann": 3, "dlv_local-ann": 3,
		"dm_local-bob": 3, "dlv_local-bob": 3, "svc_r": 3}
	if d := cmp.Diff(want, holders(t, sp.Admin(t, "DLV"))); d != "" {
		t.Errorf("servers (-want +got):\n%s", d)
	}
	siteOf(t, sp).awaitPass()
}

// The doctor checks a durable's replicas, and reports an edited svc_ durable even though the read mediator's row names it.
func TestEditedDurables(t *testing.T) {
	t.Parallel()
	s := siteWithOneReplica(t, "single", 1)
	s.Provision(t, "principal", agentOf("ann"))
	s.awaitPass()
	admin := s.Unlimited(t, "space")
	for stream, edit := range map[string][3]any{"DM_main": {"dm_local-ann-" + annUID, "num_replicas", 0}, "TASK_main": {"svc_r", "max_deliver", 3}} {
		var info struct{ Config resources.Config }
		at := fmt.Sprint(stream, ".", edit[0])
		admin.API("CONSUMER.INFO."+at, nil, &info)
		info.Config[edit[1].(string)] = edit[2]
		admin.API("CONSUMER.CREATE."+at, map[string]any{"stream_name": stream, "config": info.Config}, nil)
	}
	got := slices.DeleteFunc(spaceRows(s.judge(s.opts)), func(row string) bool { return !strings.Contains(row, "D034") })
	if len(got) != 2 {
		t.Errorf("got %q, want D034 for both durables", got)
	}
}
