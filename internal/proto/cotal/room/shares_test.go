package room

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestLevelIsTheHighestThatFits(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		used := rapid.MapOf(rapid.StringMatching("[a-h]"), rapid.Int64Range(0, 1000)).Draw(t, "used")
		room := rapid.Int64Range(0, 4000).Draw(t, "room")
		cutTo := func(most int64) (sum int64) {
			for _, amount := range used {
				sum += min(amount, most)
			}
			return sum
		}
		got := level(used, room)
		if kept, more := cutTo(got), cutTo(got+1); kept > room || more > kept && more <= room {
			t.Fatalf("the level %d keeps %d, and the next keeps %d", got, kept, more)
		}
	})
}

func TestBeyondCutsOnlyLargeSenders(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		all := holdings{}
		for i, subject := range rapid.SliceOf(rapid.StringMatching(`cotal\.main\.chat\.local\.[abc]\.[xyz]`)).Draw(t, "subjects") {
			all[subject] = append(all[subject], message{seq: uint64(i + 1), size: rapid.Int32Range(1, 100).Draw(t, "size")})
		}
		most := rapid.Int64Range(0, 300).Draw(t, "most")
		excess := all.beyond(most)
		for sender, had := range all.bySender() {
			if lost := excess.bySender()[sender]; had-lost > most || had <= most && lost > 0 {
				t.Fatalf("%s loses %d of %d", sender, lost, had)
			}
		}
		for subject, gone := range excess {
			sender := routeOf(subject).sender
			if kept := all.bySender()[sender] - excess.bySender()[sender]; kept+100 <= most-3 {
				t.Fatalf("%s keeps only %d of the %d that it may", sender, kept, most)
			}
			if last := len(gone) - 1; gone[last] != all[subject][last] || bytesOf(all[subject]) <= most/3 {
				t.Fatalf("%s loses %v of %v", subject, gone, all[subject])
			}
		}
	})
}

// TestAllowancesLeaveRoom lets three senders take all that they are allowed, in any order.
func TestAllowancesLeaveRoom(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		b, waiting := bounds{bytes: rapid.Int64Range(1<<20, 64<<20).Draw(t, "bound")}, newTally(nil)
		for range 100 {
			r := route{fmt.Sprint("local.s", rapid.IntRange(1, 3).Draw(t, "sender")), "%role"}
			want := ep.Want{Messages: rapid.IntRange(1, 64).Draw(t, "messages"), Bytes: rapid.Int64Range(0, 1<<20).Draw(t, "bytes")}
			got := waiting.allow(b, r, want)
			if got.Messages < 0 || got.Messages > want.Messages || (got.Messages == 0) != (got.Refusal != "") {
				t.Fatalf("got %+v for %+v", got, want)
			}
			if waiting.bytes[r.sender] > b.share() || waiting.places[r] > window/2 || b.overrun(waiting.bytes, 0) {
				t.Fatalf("%s may have %d bytes in %d messages, of which some could be dropped", r.sender, waiting.bytes[r.sender], waiting.places[r])
			}
		}
		if got := waiting.allow(b, route{"local.new", "%role"}, ep.Want{Messages: 16, Bytes: 1 << 10}); got.Messages != 16 {
			t.Fatalf("a further sender gets %+v", got)
		}
	})
}
