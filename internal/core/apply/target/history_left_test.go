package target

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHasLeft(t *testing.T) {
	h := &history{Left: []instance{{"one", "S/c", "10:00"}}}
	for _, tt := range []struct {
		name, id, account, created string
		want                       bool
	}{
		{"the same", "S/c", "one", "10:00", true},
		{"restored", "S/c", "one", "11:00", true},
		{"in a renamed account", "S/c", "two", "10:00", true},
		{"a stranger's", "S/c", "two", "11:00", false},
		{"another name", "S/d", "one", "10:00", false},
	} {
		if diff := cmp.Diff(tt.want, h.hasLeft(instance{tt.account, tt.id, tt.created})); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
