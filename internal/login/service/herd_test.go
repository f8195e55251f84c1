package service

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHerdIsSaidOnce(t *testing.T) {
	// A period is idle (.), busy (b), busy with a slow server (s), busy with refusals (r), or idle with a slow server (q).
	for periods, want := range map[string][]int{
		"bbbbbbbbbb":     nil,
		"qqqqqqqqqq":     nil,
		"sss.....sss":    nil,
		"ssssssssss":     {4},
		"rr.rrr.r......": {5, 12},
	} {
		var h herd
		var changes []int
		for at, period := range periods {
			if period != '.' && period != 'q' {
				h.requests.Store(1000)
				h.overloaded.Store(1)
			}
			if period == 'r' {
				h.overloaded.Store(500)
			}
			if h.endPeriod(func() bool { return period == 's' || period == 'q' }) {
				changes = append(changes, at)
			}
		}
		if diff := cmp.Diff(want, changes); diff != "" {
			t.Errorf("%s (-want +got):\n%s", periods, diff)
		}
	}
}
