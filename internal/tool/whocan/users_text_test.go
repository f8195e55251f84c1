package whocan

import (
	"slices"
	"testing"
)

// The work to fit a cell depends on its width, not on the number of its items.
func TestFitOfManyItems(t *testing.T) {
	c, got := cell{items: slices.Repeat([]string{"a.*"}, 8000)}, ""
	allocations := testing.AllocsPerRun(1, func() { got = c.fit(14) })
	if want := "a.*, a.* +7998"; got != want || allocations > 500 {
		t.Errorf("got %q in %v allocations, want %q in at most 500", got, allocations, want)
	}
}
