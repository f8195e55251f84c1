//go:build integration

package commit_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/commit"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestIndexAndManifest(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"goalidx": testGoalIndex, "epmig": testMigrations})
}

func testGoalIndex(t *testing.T, w *world) {
	g := newGate()
	w.serve(w.creds, handlers{"build": g.handle})
	_, stored := w.stores()
	goal := w.submit("build", 1)
	receive(w, g.started)
	key := ep.Work{Space: cotaltest.Name, Endpoint: w.def.Endpoint, Caller: w.alice.Self(), ID: goal.GoalID}.Key("goalidx")
	var open ep.OpenGoal
	cotaltest.OK(t, ep.UnmarshalClosed(cotaltest.Must(stored.Get(w.ctx, key))(t).Data, &open))
	equal(t, ep.OpenGoal{V: 1, Caller: w.alice.Self(), GoalID: goal.GoalID, ID: goal.ID, Fingerprint: goal.Decision.Fingerprint, Command: "build"}, open)
	close(g.open)
	w.ends(goal, "succeeded 1")
	w.drained()
	if _, err := stored.Get(w.ctx, key); !errors.Is(err, store.ErrMarker) {
		t.Errorf("after the result, got %v, want a deletion marker", err)
	}
}

func (w *world) manifest() string {
	_, stored := w.stores()
	return string(cotaltest.Must(stored.Get(w.ctx, ep.Join("epmig", ep.Token(w.def.Endpoint))))(w.t).Data)
}

func testMigrations(t *testing.T, w *world) {
	other := newWorld(t, w.Space)
	w.renew()
	ours, theirs := w.serve(w.creds, nil), other.serve(other.creds, nil)
	for _, c := range []struct {
		name          string
		by            *instance
		id, inventory string
		generation    uint64
		code          ep.Code
	}{
		{"the first", ours, "a", "x", 1, ""},
		{"a repeat", ours, "a", "x", 1, ""},
		{"another inventory", ours, "a", "y", 0, ep.Conflict},
		{"a bad id", ours, "a.b", "x", 0, ep.BadRequest},
		{"the second", ours, "b", "y", 2, ""},
		{"an earlier id", ours, "a", "x", 3, ""},
		{"another endpoint", theirs, "a", "z", 1, ""},
	} {
		generation, err := c.by.Migrate(w.renew(), c.id, []string{c.inventory})
		var code ep.Code
		if err != nil {
			code = ep.CodeOf(err)
		}
		equal(t, []any{c.name, c.generation, c.code}, []any{c.name, generation, code})
	}
	other.renew()
	step := ep.Settle{Step: ep.StepMigrate, Endpoint: w.def.Endpoint, Incarnation: ours.Self, ID: "c", Data: []byte("[]")}
	refused(t, second(other.settler(other.creds)(step)), ep.PermissionDenied)
	equal(t, `{"generation":3,"id":"a","inventory":["x"],"v":1}`, w.manifest())
	equal(t, 4, cotaltest.Must(w.settler(w.creds)(step))(t).Manifest.Generation)
}

// TestMigrationKilled kills the commit service before the one write of a migration. The migration still takes exactly one generation.
func TestMigrationKilled(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			s := cotaltest.New(t, cotaltest.Options{Servers: servers})
			s.Services(reads.Start, canonicalizer.Start, records.Start)
			w, b := newWorld(t, s), cotaltest.NewBreaker()
			s.ServicesIn(s.Env(b.Option()), commit.Start)
			i := w.serve(w.creds, nil)
			b.KillBefore(0)
			equal(t, 1, cotaltest.Must(i.Migrate(w.renew(), "whole", 1))(t))
			if writes := slices.Compact(b.Writes()); len(writes) != 1 || !strings.Contains(writes[0], ".epmig.") {
				t.Fatalf("got the writes %q, want one of epmig", writes)
			}
			b.KillBefore(1)
			first, cancel := context.WithCancel(w.ctx)
			lost := make(chan error, 1)
			go func() { lost <- second(i.Migrate(first, "killed", 2)) }()
			receive(w, b.Tripped())
			cancel()
			if receive(w, lost) == nil {
				t.Error("the killed service has answered")
			}
			equal(t, `{"generation":1,"id":"whole","inventory":1,"v":1}`, w.manifest())
			s.Services(commit.Start)
			equal(t, 2, cotaltest.Must(i.Migrate(w.renew(), "killed", 2))(t))
			equal(t, `{"generation":2,"id":"killed","inventory":2,"v":1}`, w.manifest())
		})
	}
}
