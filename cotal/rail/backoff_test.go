package rail_test

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
)

func TestBackoff(t *testing.T) {
	for attempt, bound := range map[int]time.Duration{0: 250 * time.Millisecond, 1: 500 * time.Millisecond, 5: 8 * time.Second, 6: 15 * time.Second,
		99: 15 * time.Second} {
		least, most := bound, time.Duration(0)
		for range 1000 {
			pause := rail.Backoff(attempt)
			least, most = min(least, pause), max(most, pause)
		}
		if least < 0 || least > bound/10 || most < bound*9/10 || most > bound {
			t.Errorf("attempt %d: got %v to %v, want 0 to %v", attempt, least, most, bound)
		}
	}
}
