package doctor

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Root causes are printed first, in a fixed order. Other failures keep their order.
func TestCausesFirst(t *testing.T) {
	var r Report
	for _, id := range []string{"D001", "D002", "D007", "D008"} {
		r.Checks = append(r.Checks, Result{ID: id, Status: Fail})
	}
	var got []string
	for _, g := range r.failures(nil) {
		got = append(got, g.rows[0].ID)
	}
	if diff := cmp.Diff([]string{"D001", "D007", "D002", "D008"}, got); diff != "" {
		t.Error(diff)
	}
}
