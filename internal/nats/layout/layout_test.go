package layout

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestVotes(t *testing.T) {
	for name, c := range map[string]struct{ routes, gateways, want int }{
		"no address":            {0, 0, 2},
		"one seed":              {1, 0, 2},
		"three routes":          {3, 0, 2},
		"four routes":           {4, 0, 3},
		"five routes":           {5, 0, 3},
		"one URL of the region": {2, 1, 2},
		"every server of six":   {3, 3, 4},
	} {
		if diff := cmp.Diff(c.want, Votes(c.routes, c.gateways)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestCanSplit(t *testing.T) {
	for name, c := range map[string]struct {
		votes []int
		want  bool
	}{
		"no server":                  {nil, false},
		"one server":                 {[]int{2}, false},
		"three with a seed":          {[]int{2, 2, 2}, false},
		"four with a seed":           {[]int{2, 2, 2, 2}, true},
		"four that list all":         {[]int{3, 3, 3, 3}, false},
		"one of four counts too few": {[]int{3, 2, 3, 3}, false},
		"one of five counts too few": {[]int{3, 3, 3, 3, 2}, true},
		"six that list five":         {[]int{3, 3, 3, 3, 3, 3}, true},
		"six that list all":          {[]int{4, 4, 4, 4, 4, 4}, false},
	} {
		if diff := cmp.Diff(c.want, CanSplit(c.votes)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
