package conf

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSearchThatMissesAServerDoesNotEndTheWait(t *testing.T) {
	r := &rollout{}
	a, b := server{url: "lb", name: "a", holds: true}, server{url: "lb", name: "b", holds: true}
	for i, c := range []struct {
		found []server
		want  []string
	}{
		{[]server{a, b, {url: "lb", name: "c"}}, []string{"c"}},
		{[]server{a, b}, []string{"a server behind lb"}},
		{[]server{a, b, {url: "lb", name: "c", holds: true}}, nil},
	} {
		r.servers = r.atLeastAsMany(c.found)
		if diff := cmp.Diff(c.want, r.lacking()); diff != "" {
			t.Errorf("search %d (-want +got):\n%s", i+1, diff)
		}
	}
}
