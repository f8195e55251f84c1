//go:build integration

package commit_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestAsRecorded sends calls and submissions in the modes child and ledger to an instance that asks the services about each call.
func TestAsRecorded(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	env := s.PlaneEnv()
	stop := s.ServicesIn(env)
	w := newWorld(t, s, declare(func(d *ep.Declaration) { d.Modes = []ep.Mode{ep.Child, ep.Ledger} }, "ping", "note"))
	i := w.open(w.creds, handlers{"ping": double, "note": double})
	i.Authorize(ep.Child, cotal.AsRecorded)
	i.Authorize(ep.Ledger, cotal.AsRecorded)
	w.run(i)

	owner := w.alice.Self().Principal().Owner
	spawned := cotaltest.Must(api.SpawnAgent.Call(w.ctx, s.Operator(), api.Spawning{By: env.Plane.(api.Manager).By, Activation: api.Activation{
		Operation: api.Operation{Who: api.Who{Name: owner + ".child"}}, Grants: api.Grants{Program: "worker", Spawner: w.alice.Self()}}}))(t).Principal
	child := ep.Caller{ID: spawned.Principal, UID: spawned.UID}
	capability := cotaltest.Must(registration.Capability(i.Contract, registration.Call{Endpoint: w.def.Endpoint, Ledger: []string{owner}}))(t)
	warden := s.Agent(owner+".warden", map[string]any{"reads": "mediated", "capabilities": []any{map[string]any(capability)}})
	asWarden := *w
	asWarden.e = cotaltest.Must(warden.Endpoint(w.ctx, w.def.Endpoint))(t)
	for _, c := range []struct {
		name   string
		by     *world
		mode   ep.Mode
		target ep.Caller
		want   string
	}{
		{"the parent", w, ep.Child, child, "ok"},
		{"another agent of the owner", &asWarden, ep.Child, child, denied},
		{"a target that was not spawned", w, ep.Child, warden.Self(), denied},
		{"the ledger", &asWarden, ep.Ledger, child, "ok"},
	} {
		for _, command := range []string{"ping", "note"} {
			got := verdictOf(c.by.try(command, cotal.Target(c.mode, c.target.Target())))
			equal(t, []string{c.name, command, c.want}, []string{c.name, command, got})
		}
	}

	relation := cotaltest.Must(ep.Marshal(ep.Relation{Mode: ep.Child, Endpoint: w.def.Endpoint, Command: "ping", Caller: w.alice.Self(), Target: child}))(t)
	query := ep.Query{Of: ep.OfRelation, Name: string(relation)}
	cotaltest.Must(i.conn.Read(w.ctx, query))(t)
	equal(t, ep.PermissionDenied, ep.CodeOf(second(w.alice.Read(w.ctx, query))))

	state := func(id string) (states []string) {
		for _, item := range cotaltest.Must(warden.Read(w.ctx, ep.Query{Of: ep.OfPeer, Name: id}))(t).Items {
			states = append(states, string(item.Data))
		}
		return states
	}
	equal(t, []string{`"active"`}, state(child.ID))
	cotaltest.OK(t, s.Retire(child.ID))
	equal(t, []string{`"retired"`}, state(child.ID))
	equal(t, nil, state("local.unknown"))

	stop() // a check that cannot read must refuse, whatever it has read before
	const unverified = "unavailable not-executed"
	equal(t, unverified, verdictOf(w.try("ping", cotal.Target(ep.Child, child.Target()))))
	equal(t, unverified, verdictOf(asWarden.try("ping", cotal.Target(ep.Ledger, child.Target()))))
}
