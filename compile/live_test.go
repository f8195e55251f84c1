//go:build integration

package compile_test

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestLiveProfiles tries every profile's set on a server. Each entry's witness must be admitted, and the model must agree with the server
// on every neighbour of every entry.
func TestLiveProfiles(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	topology, _ := c.Topology("single")
	s := natstest.Start(t)
	counts := map[string]*tally{}
	rounds := 3
	if !tier.Long {
		rounds = 1
	}
	for n := range rounds {
		for _, sample := range sampleSets(t, c, topology, n) {
			n := counts[sample.set.Profile]
			if n == nil {
				n = &tally{}
				counts[sample.set.Profile] = n
			}
			live(t, s, sample, n)
		}
	}
	total := 0
	for _, name := range sorted.Keys(c.Profiles) {
		n := counts[name]
		if name == "sentinel" { // the sentinel has no entry to probe, not even an inbox
			continue
		}
		if n == nil || n.allowed == 0 || n.denied == 0 {
			t.Errorf("%s: got %+v, want operations of both outcomes", name, n)
			continue
		}
		total += n.allowed + n.denied
		t.Logf("%-26s %6d allowed, %6d denied", name, n.allowed, n.denied)
	}
	t.Logf("%d operations", total)
}

func live(t *testing.T, s *natstest.Server, sample sampleSet, n *tally) {
	t.Helper()
	account := s.Account
	if sample.set.Account == contract.SystemAccount {
		account = s.System
	}
	r := s.Raw(t, account.User(t, sample.set.JWT()))
	defer r.Close()
	m := model(t, sample.set)
	ops := operations(t, sample, m)
	for chunk := range slices.Chunk(ops, 200) {
		lines := make([]string, len(chunk))
		for i, op := range chunk {
			lines[i] = op.Line(n.allowed + n.denied + i + 1)
		}
		for i, reply := range r.Do(lines...) {
			got, want := len(reply.Errs) == 0, chunk[i].Allowed(m)
			if got != want {
				t.Errorf("%s: %v: broker says allowed=%t %v, model %t", sample.name, chunk[i], got, reply.Errs, want)
			}
			if got {
				n.allowed++
			} else {
				n.denied++
			}
		}
	}
}
