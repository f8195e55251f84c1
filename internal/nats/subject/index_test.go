package subject

import (
	"slices"
	"testing"
)

func TestIndexAgreesWithOverlaps(t *testing.T) {
	all := []Pattern{"a", "b", "*", ">"}
	for i := 0; len(all) < 160; i++ {
		all = append(all, "a."+all[i], "b."+all[i], "*."+all[i])
	}
	var index Index
	for i, p := range all {
		index.Add(p, i)
	}
	for _, p := range all {
		found := index.Overlapping(p)
		for i, q := range all {
			if got := slices.Contains(found, i); got != Overlaps(p, q) {
				t.Errorf("%s and %s: got %v", p, q, got)
			}
		}
	}
}
