package host

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestSeriesOfFailures(t *testing.T) {
	for name, c := range map[string]struct {
		failedAt []int // in seconds; 0 for no failure
		want     time.Duration
	}{
		"none":             {[]int{0, 0}, 0},
		"one late failure": {[]int{0, 120, 120}, 0},
		"far apart":        {[]int{120, 240}, 0},
		"steady":           {[]int{1, 40, 80}, 79 * time.Second},
		"after a recovery": {[]int{1, 40, 0, 80, 90}, 10 * time.Second},
	} {
		var s series
		var got time.Duration
		for _, second := range c.failedAt {
			var at time.Time
			if second != 0 {
				at = time.Unix(int64(second), 0)
			}
			got = s.extend(at)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
