package turns

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

func granted(t *Ticket) bool {
	select {
	case <-t.Granted():
		return true
	default:
		return false
	}
}

func TestOrderAtOneSlot(t *testing.T) {
	for asked, want := range map[string]string{"aaab": "abaa", "aaabbbc": "abcabab", "abc": "abc"} {
		slots, got := New(1, 1), ""
		var open []*Ticket
		for _, name := range asked {
			open = append(open, slots.Ask(string(name)))
		}
		for len(open) > 0 {
			i := slices.IndexFunc(open, granted)
			got += open[i].caller
			open[i].Release()
			open = slices.Delete(open, i, i+1)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", asked, diff)
		}
	}
}

// TestBacklogIsNotStarved has two callers that ask again as soon as they are done, so one of them is always waiting.
func TestBacklogIsNotStarved(t *testing.T) {
	slots := New(1, 1)
	first, second := slots.Ask("backlog"), slots.Ask("backlog")
	others := []*Ticket{slots.Ask("a"), slots.Ask("b")}
	first.Release()
	for turn := 0; !granted(second); turn++ {
		if turn == 4 {
			t.Fatal("the others have had two turns each")
		}
		i := slices.IndexFunc(others, granted)
		others[i].Release()
		others[i] = slots.Ask(others[i].caller)
	}
}

func TestSlotsKeepTheirLimits(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		total, each := rapid.IntRange(1, 5).Draw(t, "total"), rapid.IntRange(1, 5).Draw(t, "each")
		slots := New(total, each)
		var open []*Ticket
		for range 60 {
			if len(open) == 0 || rapid.IntRange(0, 2).Draw(t, "step") < 2 {
				open = append(open, slots.Ask(rapid.StringMatching("[abc]").Draw(t, "caller")))
			} else {
				i := rapid.IntRange(0, len(open)-1).Draw(t, "released")
				open[i].Release()
				open[i].Release()
				open = slices.Delete(open, i, i+1)
			}
			checkSlots(t, slots, open, total)
		}
	})
}

func checkSlots(t *rapid.T, slots *Slots, open []*Ticket, total int) {
	free, waiting, _ := slots.State()
	held, waits, taken := map[string]int{}, map[string]bool{}, 0
	for _, ticket := range open {
		switch name := ticket.caller; {
		case granted(ticket) && (waits[name] || held[name] == slots.each):
			t.Fatalf("%s has a slot out of order, or too many", name)
		case granted(ticket):
			held[name]++
			taken++
		case free > 0 && held[name] < slots.each:
			t.Fatalf("%s waits although a slot is free", name)
		default:
			waits[name] = true
		}
	}
	if taken > total || free != total-taken || waiting != len(open)-taken {
		t.Fatalf("%d of %d requests have a slot, but %d are free and %d wait", taken, len(open), free, waiting)
	}
}
