//go:build integration

package whocan

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// For a subject that some holder of a profile may use, the search finds parameters. Each row is tried once.
func TestParametersAreFound(t *testing.T) {
	for _, c := range audittest.Shipped(t) {
		s := must.Get(input.Open(audit.Config{Contract: c, Space: "main"}))
		tried := map[string]bool{}
		for _, p := range s.Profiles() {
			users := must.Get(s.Compile(p, compile.Samples(c, p, "main", 5)[0].Input))
			for g := range users[0].May.Allows(subject.Dirs[:]...) {
				witness, ok := users[0].May.Reaches(g, g.Pattern)
				if !ok || witness[0] == '$' || tried[users[0].Rows(g)[0]] {
					continue
				}
				tried[users[0].Rows(g)[0]] = true
				q := must.Get(Parse(g.Dir.Verb(), witness))
				x := must.Get(newSearch(s, q))
				if found, err := x.ofProfile(p); !slices.ContainsFunc(found, func(h *Grantee) bool { return !h.Indirect }) {
					t.Errorf("%s can %s %s, but no parameters were found (error %v)", p.Name, q.op, witness, err)
				}
			}
		}
	}
}
