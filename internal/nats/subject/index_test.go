package subject

import (
	"slices"
	"testing"
)

func TestIndexAgreesWithTheAlgebra(t *testing.T) {
	all := []Pattern{"a", "b", "*", ">"}
	for i := 0; len(all) < 160; i++ {
		all = append(all, "a."+all[i], "b."+all[i], "*."+all[i])
	}
	var index Index
	for i, p := range all {
		index.Add(p, i)
	}
	for _, p := range all {
		found, covering := index.Overlapping(p), index.Covering(p)
		if table := TableOf(all); len(table.Overlapping(p, p)) != len(found) || len(table.Covering(p)) != len(covering) {
			t.Errorf("%s: the table finds %v and %v", p, table.Overlapping(p), table.Covering(p))
		}
		for i, q := range all {
			if got := slices.Contains(found, i); got != Overlaps(p, q) {
				t.Errorf("%s and %s: got %v", p, q, got)
			}
			if got := slices.Contains(covering, i); got != Covers(q, p) {
				t.Errorf("%s covers %s: got %v", q, p, got)
			}
		}
	}
}
