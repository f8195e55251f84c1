package fair

import (
	"testing"
	"time"
)

// TestPace lets a sender cost 20 ms after each of its pauses, for two minutes.
func TestPace(t *testing.T) {
	const step, length = 20 * time.Millisecond, 2 * time.Minute
	for name, c := range map[string]struct {
		other       time.Duration // what each message of another sender costs
		every       time.Duration // how often it sends
		least, most float64       // of the time
	}{
		"alone":                    {0, length, 1, 1},
		"beside an occasional one": {time.Microsecond, 10 * time.Second, 0.97, 0.99},
		"beside a steady one":      {time.Microsecond, step, 0.1, 0.125},
		"beside a busy one":        {step / 2, step, 1, 1},
	} {
		shares, start := New(nil), time.Unix(1e9, 0)
		var used time.Duration
		next := start
		for now := start; now.Sub(start) < length; now = now.Add(step + shares.Pace("bot", now)) {
			used += step
			shares.Charge("bot", step, now)
			for ; c.other > 0 && !next.After(now); next = next.Add(c.every) {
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

func TestTurnsAreNotSavedUp(t *testing.T) {
	for idle, want := range map[time.Duration]time.Duration{0: turn, 5 * time.Second: 0} {
		shares := New(nil)
		now := time.Unix(1e9, 0)
		for range 10 {
			shares.Charge("bot", time.Second, now)
		}
		shares.Charge("ann", time.Millisecond, now)
		if got := shares.Pace("bot", now.Add(idle)); got != want {
			t.Errorf("%v after another's message: got a pause of %v, want %v", idle, got, want)
		}
	}
}
