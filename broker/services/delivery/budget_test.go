package delivery

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// TestBudgetLeavesRoom lets one sender flood members that are all away.
func TestBudgetLeavesRoom(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		b := budget{bound: rapid.Int64Range(4<<20, 16<<20).Draw(t, "bound"), members: rapid.Int64Range(1, 50).Draw(t, "members"),
			shared: true, tight: true, piles: map[string]*pile{}, senders: map[string]int64{}}
		readers := rapid.Int64Range(1, b.members).Draw(t, "readers")
		for _, size := range rapid.SliceOfN(rapid.Int64Range(1, 1024), 1, 10).Draw(t, "KiB") {
			for n := range 1000 {
				if p, c := b.pileOf(fmt.Sprint(int64(n)%readers)), (copyOf{"bot", size << 10}); b.fits(p, c) {
					b.add(p, c)
				}
			}
		}
		for n := range b.members {
			p, c := b.pileOf(fmt.Sprint(n)), copyOf{"ann", 2 << 10}
			if !b.fits(p, c) {
				t.Fatalf("member %d gets nothing of another sender, with %d bytes used", n, b.used)
			}
			b.add(p, c)
		}
		if b.used > b.bound {
			t.Fatalf("%d bytes are used", b.used)
		}
		b.settle(nats.StreamState{})
		left := []int64{b.known.count, b.known.bytes, int64(len(b.piles)), int64(len(b.senders))}
		if diff := cmp.Diff([]int64{0, 0, 0, 0}, left); diff != "" {
			t.Fatalf("copies, bytes, piles and senders after all is read: %s", diff)
		}
	})
}
