package fair

import (
	"testing"
	"time"
)

// TestPace lets a sender cost 20 ms after each of its pauses, for two minutes.
func TestPace(t *testing.T) {
	const step, length = 20 * time.Millisecond, 2 * time.Minute
	for name, c := range map[string]struct {
		other       time.Duration // what another sender costs at each step
		least, most float64       // of the time
	}{
		"alone":              {0, 1, 1},
		"beside a quiet one": {time.Microsecond, 0.1, 0.125},
		"beside a busy one":  {step / 2, 1, 1},
	} {
		shares, start := New(nil), time.Unix(1e9, 0)
		var used time.Duration
		for now := start; now.Sub(start) < length; now = now.Add(step + shares.Pace("bot", now)) {
			used += step
			shares.Charge("bot", step, now)
			if c.other > 0 {
				shares.Charge("ann", c.other, now)
			}
			if pause := shares.Pace("ann", now); pause > 0 {
				t.Fatalf("%s: the other must wait for %v", name, pause)
			}
		}
		if part := float64(used) / float64(length); part < c.least || part > c.most {
			t.Errorf("%s: it has had %.3f of the time", name, part)
		}
	}
}
