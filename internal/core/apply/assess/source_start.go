package assess

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// This file says where a server begins a source that a stream gets. It goes on after the last copy from that source which the stream still
// holds. Without one, it begins with the origin's oldest message, or at the time of the stream's last message if that has removed its first.

// mayStartLate reports whether a source that the stream gets may leave out what is older than the stream's last message.
func (k link) mayStartLate() bool { return k.kind == source && k.is && !k.was && k.to.First > 1 }

// startsLate reports whether it does for sure.
func (k link) startsLate() bool { return k.mayStartLate() && (!k.returns || k.to.Messages == 0) }

// withReturns marks the sources that return. One that may copy its messages again becomes two links, a former one and a new one.
func withReturns(links []link) (all []link) {
	for _, k := range links {
		k.returns = k.kind == source && k.hasCopied && !k.was && k.is
		if k.returns && k.mayLackLastCopy() {
			former := k
			former.is = false
			all = append(all, former)
			k.hasCopied = false
		}
		all = append(all, k)
	}
	return all
}

// mayLackLastCopy reports whether the stream may have deleted the last copy from a source, and kept older messages. A limit for each subject
// deletes that copy only when a message of its subject comes by another way.
func (k link) mayLackLastCopy() bool {
	to := k.to
	if to.Gaps == 0 {
		return false
	}
	limitsSubjects := to.Actual["retention"] == limits && resources.Number(to.Actual["max_msgs_per_subject"]) > 0
	if !limitsSubjects || to.Actual["allow_msg_ttl"] == true || to.transforms != nil {
		return true
	}
	others := to.Actual.Patterns("subjects")
	for _, other := range slice.Filter(to.links, func(other link) bool { return !other.equals(k) }) {
		others = slices.Concat(others, other.subjects())
	}
	return subject.AnyOverlap(k.subjects(), others)
}

// subjects returns patterns for all that a link can bring.
func (k link) subjects() []subject.Pattern {
	held := everything
	if len(k.from.links) == 0 && k.from.transforms == nil {
		held = nil
		for _, config := range k.from.pastSettings() {
			held = append(held, config.Patterns("subjects")...)
		}
	}
	if k.selects != nil {
		return renamed(held, k.selects)
	}
	return held
}
