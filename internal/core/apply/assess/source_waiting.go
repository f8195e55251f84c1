package assess

import (
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// A source or mirror waits while its stream refuses the next copy. This file says whether one may be waiting, and with how many messages.

const refusesPerSubject = "discard_new_per_subject"

// isReleased reports whether the run lifts a setting by which the stream may be refusing the next copy. All that waits behind it then arrives.
func (k link) isReleased() bool {
	if k.kind == republish || !k.was || !k.is {
		return false
	}
	admitsLarger := lowers(resources.Change{Old: k.to.Next()[messageSize], New: k.to.Actual[messageSize]})
	getsRoom := slices.ContainsFunc(k.limitsWithoutRoom(), k.to.Alters)
	admitsRollup := k.to.allows(rollups) && k.mayRefuseRollup(k.to.Actual)
	return getsRoom || admitsRollup || admitsLarger && k.mayWaitAtLarge()
}

// limit returns a limit of the receiving stream before the run, or 0.
func (k link) limit(setting string) uint64 {
	return uint64(max(0, resources.Number(k.to.Actual[setting])))
}

// limitsWithoutRoom returns the settings by which the stream may have no room for the next copy.
func (k link) limitsWithoutRoom() (settings []string) {
	isFull := k.limit("max_msgs") > 0 && k.to.Messages >= k.limit("max_msgs")
	mayLackSpace := k.limit("max_bytes") > 0 && k.to.Bytes+k.from.Bytes+sourceHeader > k.limit("max_bytes")
	if k.to.Actual["discard"] == "new" && (isFull || mayLackSpace) {
		settings = append(settings, "discard", "max_msgs", "max_bytes")
	}
	if k.to.Actual[refusesPerSubject] == true {
		settings = append(settings, refusesPerSubject, "max_msgs_per_subject")
	}
	return settings
}

// lag returns what the server reports for a link that may be waiting. That leaves out the newest messages until the link has tried again.
func (k link) lag() uint64 {
	lag := k.to.Lags[k.from.Stream]
	if k.to.Now.Sub(k.from.Newest) > RetryInterval {
		return lag
	}
	later, known := k.to.ask(Question{Place: k.to.Place, About: LagsAfterRetry}).Lags[k.from.Stream]
	if !known {
		return k.from.Messages
	}
	return max(lag, later)
}

// RetryInterval is ample time for a waiting source or mirror to try again, which it does every two seconds.
const RetryInterval = 4 * time.Second

// mayWaitAtLarge reports whether the next copy may be above max_msg_size. Without a lag, that is one of the last two that the link takes.
func (k link) mayWaitAtLarge() bool {
	fits := func(size uint64) bool {
		return size > 0 && size+k.headerWithoutSubject() <= k.limit(messageSize)
	}
	if k.limit(messageSize) == 0 || k.from.Messages == 0 || fits(k.from.Bytes) {
		return false
	}
	var largest uint64
	if k.selects == nil {
		largest = k.from.ask(Question{Place: k.from.Place, About: LargerOfLastTwo, Through: k.from.Last}).Size
	}
	return !fits(largest) || k.lag() > 0
}

// uncopied counts the messages of the origin that a source has yet to copy.
func (k link) uncopied() Amount {
	const beyondLag = 2 // see [jsplan.Store]
	if k.to.isLost() {
		return Amount{N: k.from.Messages, Bound: true}
	}
	lag := k.to.Lags[k.from.Stream]
	mayWait := k.limitsWithoutRoom() != nil || k.mayRefuseRollup(k.to.Actual) || k.mayWaitAtLarge()
	if mayWait {
		lag = k.lag()
	}
	n := min(lag+beyondLag, k.from.Messages)
	switch {
	case lag > 0:
	case !mayWait:
		n = 0
	case k.hasOwnSubjects():
		missed, _ := k.missed()
		n = min(n, missed)
	}
	return Amount{N: n, Bound: true}
}

// isOnlyFeed reports whether each sequence of the stream is a copy of this link.
func (k link) isOnlyFeed() bool {
	return k.was && len(k.to.links) == 1 && k.to.pastSubjects() == nil && k.to.Last <= k.from.Last
}

// missed returns what a link with its own subjects has yet to copy. It has passed one sequence for each copy in the stream, unless it has
// once copied some twice. A copy that is older than the origin is from an earlier stream, and so tells nothing.
func (k link) missed() (messages, bytes uint64) {
	var copies uint64
	if n := k.to.stored(k.from.mayHold(), nil); !n.Bound && !k.from.Created.After(k.to.Oldest) {
		copies = n.N
	}
	passed := copies
	if k.isOnlyFeed() && copies == k.to.Messages {
		passed = k.to.Last // with those that it has deleted
	}
	messages = min(k.from.Messages, k.from.Last-min(k.from.Last, passed))
	if copies == k.to.Messages && k.from.hasRemovedNone() { // in the end the stream has at most what the origin has
		all := k.from.Bytes + k.from.Messages*sourceHeader
		return messages, all - min(all, k.to.Bytes)
	}
	return messages, k.from.Bytes + messages*sourceHeader
}

// leftBehind is about a source that is removed before it has caught up. An origin with interest retention kept those messages for it.
func (b *backlog) leftBehind(found *findings, k link) {
	goesOn := func(other link) bool { return other.is && other.joinsAs(k) }
	wouldRefill := b.isLost() && k.hasCopied
	wouldCopy := k.kind == source && (k.was || wouldRefill)
	if !wouldCopy || b.Deleted || k.from.Deleted || slices.ContainsFunc(b.links, goesOn) {
		return
	}
	originDeletes := k.was && k.from.retention() == interest
	text := "has yet to copy %s from " + k.from.Label + ", and never will"
	if originDeletes {
		text += "; " + k.from.Label + " deletes those for which no other consumer waits"
	}
	found.count(delivery{beside: k.from.Label, step: ofStore}, harmIf(originDeletes), k.uncopied(), "message", text)
}
