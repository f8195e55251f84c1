//go:build integration

package canonicalizer_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// family is a journal whose canonicalizer asks the real plane about relations.
type family struct {
	*cotaltest.Journal
	space *cotaltest.Space
	env   duty.Env
	t     *testing.T
	sent  int
}

func newFamily(t *testing.T) *family {
	s := cotaltest.New(t, cotaltest.Options{})
	var commands []ep.CommandDefinition
	for _, name := range []string{"pause", "erase"} {
		commands = append(commands, ep.CommandDefinition{Declaration: declaration{Name: name, Class: "journal", Modes: []ep.Mode{ep.Child, ep.Ledger}}})
	}
	return &family{Journal: s.Journal("com.acme.jobs", ep.Policy{}, commands...), space: s, env: s.PlaneEnv(), t: t}
}

// ledger returns parameters that grant commands in the mode child, and in the mode ledger for the owners.
func (f *family) ledger(owners []string, commands ...string) map[string]any {
	call := registration.Call{Endpoint: f.Definition.Endpoint, Commands: commands, Ledger: owners}
	return map[string]any{"capabilities": []any{map[string]any(cotaltest.Must(registration.Capability(f.Contract, call))(f.t))}}
}

// activate takes a name in the form OWNER.ACTOR.
func (f *family) activate(name string, params map[string]any) ep.Caller {
	in := api.Activation{Operation: api.Operation{Who: api.Who{Name: name}}, Grants: api.Grants{Params: params}}
	p := cotaltest.Must(api.Activate.Call(f.t.Context(), f.space.Operator(), in))(f.t).Principal
	return ep.Caller{ID: p.Principal, UID: p.UID}
}

// spawn makes the request that the manager makes.
func (f *family) spawn(parent ep.Caller, actor string) ep.Caller {
	name := parent.Principal().Owner + "." + actor
	in := api.Spawning{By: f.env.Plane.(api.Manager).By,
		Activation: api.Activation{Operation: api.Operation{Who: api.Who{Name: name}}, Grants: api.Grants{Program: "worker", Spawner: parent}}}
	p := cotaltest.Must(api.SpawnAgent.Call(f.t.Context(), f.space.Operator(), in))(f.t).Principal
	return ep.Caller{ID: p.Principal, UID: p.UID}
}

func (f *family) grant(who ep.Caller, change api.GrantChange) {
	change.Name = who.ID
	cotaltest.Must(api.Grant.Call(f.t.Context(), f.space.Operator(), change))(f.t)
}

// send submits with a credential that allows every case, so that only the canonicalizer can refuse. It returns a wait for the outcome.
func (f *family) send(by ep.Caller, mode ep.Mode, command string, target ep.Caller) func() string {
	params := f.ledger([]string{owner, otherOwner}, "pause", "erase")
	params["owner"], params["actor"], params["uid"] = by.Principal().Owner, by.Principal().Actor, by.UID
	nc := f.space.Dial("agent", "space", params)
	defer nc.Close()
	f.sent++
	s := f.Submission(cotaltest.Submitter{Caller: by, Conn: nc}, command, fmt.Sprint("s", f.sent), target)
	s.Address.Mode = mode
	seq := s.Send(f.t)
	return func() string {
		f.AwaitAnswer(f.t, seq)
		return outcome(f.Decision(f.t, s.Work()))
	}
}

var owner, otherOwner = "u_" + strings.Repeat("a", 26), "u_" + strings.Repeat("b", 26)

const denied = string(ep.PermissionDenied)

// elsewhere asks about relations at a socket where no plane listens.
type elsewhere struct {
	duty.Plane
	client *api.Client
}

func (e elsewhere) Relation(ctx context.Context, r ep.Relation) (ep.Related, error) {
	return api.Manager{Client: e.client}.Relation(ctx, r)
}

func TestModeChild(t *testing.T) {
	t.Parallel()
	f := newFamily(t)
	stop := f.space.ServicesIn(f.env, canonicalizer.Start)
	parent, sibling, unspawned := f.activate(owner+".parent", nil), f.activate(owner+".sibling", nil), f.activate(owner+".unspawned", nil)
	child := f.spawn(parent, "child")
	check := func(name string, by, target ep.Caller, want string) {
		t.Helper()
		if diff := cmp.Diff(want, f.send(by, ep.Child, "pause", target)()); diff != "" {
			t.Errorf("%s (-want +got)\n%s", name, diff)
		}
	}
	check("the parent", parent, child, ep.Accepted)
	check("another agent of the owner", sibling, child, denied)
	check("the child on its parent", child, parent, denied)
	check("a target that was not spawned", parent, unspawned, denied)

	f.spawn(sibling, "child")
	check("a later spawn of the same agent", sibling, child, denied)
	f.grant(child, api.GrantChange{Params: map[string]any{"allowSubscribe": []any{"team"}}, Only: true})
	check("after a change of the child's grants", parent, child, ep.Accepted)
	for _, who := range []ep.Caller{parent, child} {
		cotaltest.Must(api.Takeover.Call(t.Context(), f.space.Operator(), api.Operation{Who: api.Who{Name: who.ID}}))(t)
	}
	check("after a takeover of both", parent, child, ep.Accepted)

	stop()
	away := f.space.Env()
	away.Plane = elsewhere{f.env.Plane, api.Operator(t.TempDir(), "main")}
	stop = f.space.ServicesIn(away, canonicalizer.Start)
	check("the plane is away", parent, child, string(ep.Unavailable))
	stop()
	f.space.ServicesIn(f.env, canonicalizer.Start)
	check("the plane is back", parent, child, ep.Accepted)

	ok(t, f.space.Retire(parent.ID))
	successor := f.activate(owner+".parent", nil)
	check("the parent's successor", successor, child, denied)
	check("the successor's own child", successor, f.spawn(successor, "second"), ep.Accepted)
}

func TestModeLedger(t *testing.T) {
	t.Parallel()
	f := newFamily(t)
	grants := func() map[string]any { return f.ledger([]string{otherOwner}, "pause") }
	kept, dropped := f.activate(owner+".kept", grants()), f.activate(owner+".dropped", grants())
	plain, target := f.activate(owner+".plain", f.ledger(nil, "pause")), f.activate(otherOwner+".target", nil)
	cases := []struct {
		name    string
		outcome func() string
		want    string
	}{
		{"granted", f.send(kept, ep.Ledger, "pause", target), ep.Accepted},
		{"another owner", f.send(kept, ep.Ledger, "pause", plain), denied},
		{"another command", f.send(kept, ep.Ledger, "erase", target), denied},
		{"granted in another mode", f.send(plain, ep.Ledger, "pause", target), denied},
		{"dropped before the decision", f.send(dropped, ep.Ledger, "pause", target), denied},
	}
	f.grant(kept, api.GrantChange{Params: map[string]any{"allowSubscribe": []any{"team"}}})
	f.grant(dropped, api.GrantChange{Drop: []string{f.Definition.Endpoint}})
	f.space.ServicesIn(f.env, canonicalizer.Start)
	for _, c := range cases {
		if diff := cmp.Diff(c.want, c.outcome()); diff != "" {
			t.Errorf("%s (-want +got)\n%s", c.name, diff)
		}
	}
}

// TestModeAfterAKill drops a grant while the canonicalizer is dead. Its first answer stands once it has stored the obligation.
func TestModeAfterAKill(t *testing.T) {
	t.Parallel()
	f := newFamily(t)
	target := f.activate(otherOwner+".target", nil)
	for i, want := range []string{denied, ep.Accepted} { // write 1 is the obligation, and write 2 the decision
		by := f.activate(fmt.Sprint(owner, ".warden", i), f.ledger([]string{otherOwner}, "pause"))
		b := cotaltest.NewBreaker()
		env := f.space.Env(b.Option())
		env.Plane = f.env.Plane
		stop := f.space.ServicesIn(env, canonicalizer.Start)
		b.KillBefore(i + 1)
		outcome := f.send(by, ep.Ledger, "pause", target)
		tripped(t, b)
		stop()
		f.grant(by, api.GrantChange{Drop: []string{f.Definition.Endpoint}})
		stop = f.space.ServicesIn(f.env, canonicalizer.Start)
		if diff := cmp.Diff(want, outcome()); diff != "" {
			t.Errorf("killed before write %d (-want +got)\n%s", i+1, diff)
		}
		stop()
	}
}
