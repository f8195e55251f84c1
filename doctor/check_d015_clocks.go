package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// maxSkew is how far apart clocks may be. JWTs and revocations use whole seconds, so a smaller skew is harmless. With more skew, a credential
// can survive a revocation dated by another clock, and a short-lived one expires early or late.
const maxSkew = time.Second

// skew is how far a server's clock is ahead of the local clock. It is a range, because the server read its clock at some point between
// request and answer.
type skew struct {
	m         *member
	low, high time.Duration
}

func (j *judging) skew(m *member) skew {
	ahead := m.varz.Now.Sub(j.snap.Taken)
	return skew{m, ahead - m.roundTrip, ahead}
}

// off returns the minimum distance of d from the range [low, high]: positive if d is ahead, negative if behind, and 0 if they overlap.
func (d skew) off(low, high time.Duration) time.Duration {
	switch {
	case d.low > high:
		return d.low - high
	case d.high < low:
		return d.high - low
	}
	return 0
}

// judgeClocks (D015) compares each server's clock with the local clock and with the other servers' clocks.
func judgeClocks(j *judging) []Result {
	skews := slice.Map(j.usable(), j.skew)
	norm := medianSkew(skews)
	here := localClockSkew(skews, norm)
	var out []Result
	if here != 0 {
		out = append(out, Result{Status: Fail, Object: "this machine", Want: within,
			Got:  fmt.Sprintf("the servers agree with each other, and are %s this machine", distance(here)),
			Hint: "set the clock of this machine by NTP: credentials minted here take their times from it"})
	}
	return append(out, j.perServing(within, func(m *member) (string, Status, string) {
		d := j.skew(m)
		var f verdict
		if by := d.off(0, 0); here == 0 && abs(by) > maxSkew {
			f.fail(distance(by)+" this machine", hintClock)
		}
		if by := d.off(norm.low, norm.high); len(skews) > 1 && abs(by) > maxSkew {
			f.fail(distance(by)+" of "+norm.m.Name, hintClock)
		}
		if took := d.high - d.low; len(f.got) == 0 && took > 2*maxSkew { // the round trip is too long to measure the skew
			return fmt.Sprintf("its answer took %v, too long to compare the clocks", took.Round(time.Millisecond)), Skip,
				"run again; see whether the server is overloaded"
		}
		return f.row("no measurable difference above the limit")
	})...)
}

var within = fmt.Sprintf("clocks within %v", maxSkew)

const hintClock = "synchronise the clock of this server by NTP: the server uses it for expiry, not-before and revocation"

// medianSkew returns the median skew. If there are exactly two, it returns the one that is closer to the local clock.
func medianSkew(skews []skew) skew {
	if len(skews) == 0 {
		return skew{}
	}
	sorted := slices.Clone(skews)
	mid := func(d skew) time.Duration { return d.low + (d.high-d.low)/2 }
	slices.SortStableFunc(sorted, func(a, b skew) int { return cmp.Compare(mid(a), mid(b)) })
	if len(sorted) == 2 && abs(mid(sorted[1])) < abs(mid(sorted[0])) {
		return sorted[1]
	}
	return sorted[(len(sorted)-1)/2]
}

// localClockSkew returns the smallest skew if several servers agree with each other and all differ from the local clock. Otherwise it returns
// 0.
func localClockSkew(skews []skew, norm skew) time.Duration {
	if len(skews) < 2 {
		return 0
	}
	var least time.Duration
	for _, d := range skews {
		by := d.off(0, 0)
		if abs(by) <= maxSkew || abs(d.off(norm.low, norm.high)) > maxSkew {
			return 0
		}
		if least == 0 || abs(by) < abs(least) {
			least = by
		}
	}
	return least
}

func abs(d time.Duration) time.Duration { return max(d, -d) }

// distance formats a minimum skew, rounded down.
func distance(d time.Duration) string {
	direction := "ahead of"
	if d < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("at least %v %s", abs(d).Truncate(100*time.Millisecond), direction)
}
