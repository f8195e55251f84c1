package who

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/answer/site"
	"github.com/cotalctl/cotalctl/internal/subject"
	"github.com/cotalctl/cotalctl/internal/test/audittest"
)

// For a subject that some holder of a profile may use, the search finds parameters. Each row is tried once.
func TestParametersAreFound(t *testing.T) {
	t.Chdir("..") // Shipped looks two folders up
	for _, c := range audittest.Shipped(t) {
		s, err := site.Open(audit.Config{Contract: c, Space: "main"})
		audittest.Must(t, err)
		tried := map[string]bool{}
		for _, p := range s.Profiles() {
			users, err := s.Compile(p, compile.Samples(c, p, "main", 5)[0].Input)
			audittest.Must(t, err)
			for g := range users[0].May.Allows(subject.Dirs[:]...) {
				witness, ok := users[0].May.Reaches(g, g.Pattern)
				if !ok || witness[0] == '$' || tried[users[0].Rows(g)[0]] {
					continue
				}
				tried[users[0].Rows(g)[0]] = true
				q, err := Parse(g.Dir.Verb(), witness)
				audittest.Must(t, err)
				x, err := newSearch(s, q)
				audittest.Must(t, err)
				if found, err := x.ofProfile(p); !slices.ContainsFunc(found, func(h *Holder) bool { return !h.Indirect }) {
					t.Errorf("%s can %s %s, but no parameters were found (error %v)", p.Name, q.op, witness, err)
				}
			}
		}
	}
}
