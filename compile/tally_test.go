package compile_test

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// tally counts what the broker answered to the operations of one profile.
type tally struct{ allowed, denied int }

// operations returns the distinct neighbours of a set's entries, publishes first. It also checks that each allow admits its witness and
// text and refuses some neighbour, and that each deny refuses its witness.
func operations(t *testing.T, sample sampleSet, m subject.Permissions) []probe.Op {
	t.Helper()
	for g := range m.Written() {
		near := probe.Neighbours(g)
		if g.Deny {
			if near[0].Allowed(m) {
				t.Errorf("%s: the model allows what %s denies", sample.name, g.Entry)
			}
			continue
		}
		if !near[0].Allowed(m) || g.Dir == subject.Sub && !probe.Sub(string(g.Pattern), g.Queue).Allowed(m) {
			t.Errorf("%s: the model refuses %s of its own entry %s", sample.name, g.Dir, g.Entry)
		}
		if !slices.ContainsFunc(near, func(o probe.Op) bool { return !o.Allowed(m) }) {
			t.Errorf("%s: the model refuses no neighbour of %s %s", sample.name, g.Dir, g.Entry)
		}
	}
	return probe.Near(m)
}
