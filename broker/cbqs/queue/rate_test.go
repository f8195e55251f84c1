package queue

import (
	"testing"
	"time"
)

func TestWindow(t *testing.T) {
	type try struct {
		atMS, rate, bytes uint64
		passes            bool
	}
	for name, tries := range map[string][]try{
		"the rate exactly":            {{0, 100, 60, true}, {1, 100, 40, true}, {999, 100, 12, false}, {1000, 100, 100, true}},
		"a refusal is charged":        {{0, 100, 50, true}, {1, 100, 60, false}, {2, 100, 12, false}, {1000, 100, 12, true}},
		"a flood gets its rate":       {{0, 100, 100, true}, {1, 100, 1 << 20, false}, {999, 100, 1 << 20, false}, {1000, 100, 100, true}},
		"a large message pays later":  {{0, 100, 12, true}, {1, 100, 338, true}, {2999, 100, 12, false}, {3000, 100, 50, true}},
		"zero is not unlimited":       {{0, 0, 12, false}, {5000, 0, 12, false}, {6000, 12, 12, true}},
		"a lower rate inherits none":  {{0, 1 << 20, 1 << 20, true}, {1, 20, 12, false}, {1000, 20, 12, true}, {1001, 20, 12, false}},
		"a higher rate pays the debt": {{0, 1, 5000, true}, {1000, 1, 12, false}, {1001, 10_000, 12, true}},
		"the clock steps back":        {{3_600_000, 100, 100, true}, {0, 100, 12, false}, {1000, 100, 100, true}},
	} {
		var w window
		for i, try := range tries {
			passes := w.admits(1e12+try.atMS, try.rate, try.bytes)
			if w.charge(try.rate, try.bytes, passes); passes != try.passes {
				t.Errorf("%s: append %d passes: %v, want %v", name, i, passes, try.passes)
			}
		}
		if w.idle(w.startMS) || !w.idle(w.startMS+10*secondMS) {
			t.Errorf("%s: the window is idle too early or too late", name)
		}
	}
}

func TestBucket(t *testing.T) {
	const delivery = 1 << 40 // more than any rate, so the bucket must be half full, as for a delivery
	type try struct {
		atMS, rate, need uint64
		bytes, waitMS    int
	}
	for name, tries := range map[string][]try{
		"answers have all of it":      {{0, 1000, 500, 500, 0}, {0, 1000, 500, 500, 0}, {0, 1000, 125, 125, 125}, {125, 1000, 125, 125, 0}},
		"deliveries leave half":       {{0, 1000, delivery, 625, 0}, {0, 1000, delivery, 1, 125}, {0, 1000, 375, 375, 0}},
		"a large frame pays later":    {{0, 1000, delivery, 3000, 0}, {0, 1000, 125, 125, 1000}, {2000, 1000, 125, 125, 125}},
		"a lower rate inherits none":  {{0, 1 << 20, 1 << 20, 1 << 20, 0}, {0, 1000, 125, 125, 125}},
		"a higher rate holds at once": {{0, 1, 43, 43, 0}, {0, 1, 43, 43, 1000}, {0, 1000, 43, 43, 0}},
		"the clock steps back":        {{3_600_000, 1000, 1000, 1000, 0}, {0, 1000, 125, 125, 125}, {125, 1000, 125, 125, 0}},
	} {
		var b bucket
		for i, try := range tries {
			want := time.Duration(try.waitMS) * time.Millisecond
			if got := b.take(time.UnixMilli(int64(try.atMS)), try.rate, try.need, try.bytes); got != want {
				t.Errorf("%s: frame %d waits %v, want %v", name, i, got, want)
			}
		}
	}
}

func TestCreations(t *testing.T) {
	c := creations{1000, 2000}
	if c.admits(60_999, 2) || !c.admits(61_000, 2) || c.admits(1e9, 0) {
		t.Error("the last minute does not have exactly its creations")
	}
	if c = (creations{1e9}); c.admits(0, 1) || !c.admits(minuteMS, 1) {
		t.Error("a creation counts for more or less than a minute after the clock stepped back")
	}
}
