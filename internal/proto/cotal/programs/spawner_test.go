//go:build integration && unix

package programs

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestSpawnerIsRecorded checks that the manager tells the plane who has spawned an agent.
func TestSpawnerIsRecorded(t *testing.T) {
	r, ctx := newRig(t, 1), t.Context()
	r.start(r.program("worker", "agent"))
	ann := r.boss("ann")
	ben := r.boss(ann.self.Principal().Owner + ".ben")
	p := cotaltest.Must(ann.spawn(ctx, "worker", ""))(t)
	for caller, want := range map[ep.Caller]bool{ann.self: true, ben.self: false} {
		relation := ep.Relation{Mode: ep.Child, Caller: caller, Target: p.Target.Caller()}
		equal(t, "the parent is "+caller.ID, cotaltest.Must(api.CheckRelation.Call(ctx, r.Operator(), relation))(t).Holds, want)
	}
}
