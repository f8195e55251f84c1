package target

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHasLeft(t *testing.T) {
	h := &history{Left: []string{"S/c one 10:00", "S/bare"}}
	for _, tt := range []struct {
		name, id, account, created string
		want                       bool
	}{
		{"the same", "S/c", "one", "10:00", true},
		{"restored", "S/c", "one", "11:00", true},
		{"in a renamed account", "S/c", "two", "10:00", true},
		{"a stranger's", "S/c", "two", "11:00", false},
		{"another name", "S/d", "one", "10:00", false},
		{"an entry without an account", "S/bare", "two", "11:00", true},
	} {
		if diff := cmp.Diff(tt.want, h.hasLeft(tt.id, tt.account, tt.created)); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
