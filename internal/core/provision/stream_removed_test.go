package provision_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// Consent to delete an empty stream does not cover a message that arrives after the plan.
func TestStreamFilledAfterThePlanStays(t *testing.T) {
	t.Parallel()
	const text = "policy: main\nstreams: {NEW: {subjects: a}}\nprofiles: {p: {publish: a}}"
	policy := natstest.Must(matrix.ParsePolicy("policy.yaml", []byte(text)))(t)
	topology, _ := policy.Topology("")
	w := newWorld(t, topology.Name)
	js := w.admin(t, "main")
	natstest.Must(js.AddStream(&nats.StreamConfig{Name: "OLD"}))(t)
	empty := provision.Action{Name: "OLD", Account: "main", Store: &jsplan.Store{}}
	session := w.session(t, policy)
	natstest.Must(session.Plan(bounded(t), nil))(t)
	plan := provision.Plan{Actions: []provision.Action{session.DeleteRemoved(empty)}}

	natstest.Must(js.Publish("OLD", nil))(t)
	err := plan.Apply(bounded(t), func(provision.Action) {})
	if err == nil || !strings.Contains(err.Error(), "since the plan") {
		t.Fatalf("got %v, want a refusal because of the new message", err)
	}
	natstest.Must(js.GetMsg("OLD", 1))(t)

	// Without the requests that apply adds, a session cannot read the stream. That must not pass for an empty one.
	limited := &provision.Space{Contract: policy, Topology: topology, Name: "main", Replicas: w.replicas}
	limited.Connect = func(_ context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
		return w.connect(policy, topology, account, profile, in)
	}
	unable := limited.Open()
	defer unable.Close()
	natstest.Must(unable.Plan(bounded(t), nil))(t)
	blind := provision.Plan{Actions: []provision.Action{unable.DeleteRemoved(empty)}}
	if err := blind.Apply(bounded(t), func(provision.Action) {}); err == nil || !strings.Contains(err.Error(), "STREAM.INFO.OLD") {
		t.Fatalf("got %v, want the error of the request", err)
	}
	natstest.Must(js.GetMsg("OLD", 1))(t)

	natstest.OK(t, js.PurgeStream("OLD"))
	natstest.OK(t, plan.Apply(bounded(t), func(provision.Action) {}))
	if _, err := js.StreamInfo("OLD"); !errors.Is(err, nats.ErrStreamNotFound) {
		t.Errorf("got %v, want the empty stream deleted", err)
	}
}
