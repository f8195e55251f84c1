package assess

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/renaming"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// crowdedOut is about the messages that a stream deletes to make room for the copies. No server tells exactly what a paused or waiting source
// has missed, so the figure counts all of its origin, and consent is needed only for what it seems to have missed.
func (b *backlog) crowdedOut(found *findings) {
	loads := b.loads()
	b.filled(found, loads)
	most := b.displaced(loads)
	if most == 0 {
		return
	}
	likely := b.displaced(slice.Map(loads, load.missed))
	cause := delivery{beside: fmt.Sprint(b.Next()["sources"]), step: ofStore}
	found.count(cause, harmIf(likely > 0), Amount{N: most, Bound: true}, "message", "to make room for the new copies, it deletes %s")
}

// filled is about a stream with discard: new, which deletes nothing for new copies. Once it is full, it refuses them and its own publishers.
func (b *backlog) filled(found *findings, loads []load) {
	if b.Next()["discard"] != "new" {
		return
	}
	var arriving, bytes uint64
	for _, l := range slice.Filter(loads, func(l load) bool { return l.links[0].begins() }) {
		if l = l.missed(); l.messages > 0 {
			arriving += l.messages
			bytes += l.bytes
		}
	}
	if arriving == 0 {
		return
	}
	reaches := func(limit string, total uint64) bool {
		most := resources.Number(b.Next()[limit])
		return most > 0 && total >= uint64(most)
	}
	cause := delivery{beside: fmt.Sprint(b.Next()["sources"]), step: ofStore}
	switch {
	case reaches("max_msgs", b.Messages+arriving) || reaches("max_bytes", b.Bytes+bytes):
		staysFull := b.retention() == limits // readers make no room
		hasPublishers := len(b.Actual.Patterns("subjects")) > 0 && len(b.Next().Patterns("subjects")) > 0
		found.say(cause, harmIf(staysFull && hasPublishers), "the new copies can fill it, and it then refuses messages and stops copying until it has room")
	case b.allows(refusesPerSubject):
		found.say(cause, apply.Note, "stops copying at the first message whose subject has reached its max_msgs_per_subject")
	}
}

// load is what a route brings in this run.
type load struct {
	route
	messages, bytes uint64
	isNewer         bool // than all stored messages of its subjects. A limit for each subject exists to let it replace those.
}

// loads counts what is stored in the origins. It leaves out a route that brings only new messages, or those of a nearer origin.
func (b *backlog) loads() (all []load) {
	for _, r := range b.origins() {
		var n uint64
		switch {
		case len(r.links) == 0:
		case r.links[0].begins():
			n = r.brought(r.backward(everything)).N
		case r.links[0].isReleased() && r.is():
			n = r.origin.stored(r.backward(everything), nil).N
		}
		if n > 0 {
			all = append(all, load{route: r, messages: n, bytes: r.origin.Bytes + n*sourceHeader})
		}
	}
	return all
}

// missed leaves out what the route has brought before, if that can be counted.
func (l load) missed() load {
	first := l.links[0]
	goesOn := first.resumes() || first.isReleased()
	if !goesOn || !l.all(link.hasOwnSubjects) {
		return l
	}
	messages, bytes := first.missed()
	return load{l.route, messages, bytes, !first.to.Alters(refusesPerSubject)}
}

// displaced counts the stored messages that the stream's limits delete for some loads.
func (b *backlog) displaced(loads []load) uint64 {
	var arriving, bytes, lost uint64
	exposed := b.Messages // a reader of the stream is also owed the copies that have waited for room
	for _, l := range loads {
		if l.messages == 0 {
			continue
		}
		if l.links[0].isReleased() {
			exposed += l.messages
		}
		arriving += l.messages
		bytes += l.bytes
		if resources.Number(b.Next()["max_msgs_per_subject"]) > 0 && !b.allows(refusesPerSubject) && !l.isNewer {
			lost += min(l.messages, b.onSubjectsOf(l.route))
		}
	}
	excess := func(limit string, total uint64) uint64 {
		most := resources.Number(b.Next()[limit])
		if arriving == 0 || most <= 0 || b.Next()["discard"] == "new" {
			return 0
		}
		return total - min(total, uint64(most))
	}
	if excess("max_bytes", b.Bytes+bytes) > 0 {
		return exposed
	}
	return min(exposed, lost+excess("max_msgs", b.Messages+arriving))
}

// onSubjectsOf counts the stored messages that have a subject in common with those that a route brings.
func (b *backlog) onSubjectsOf(r route) uint64 {
	explained, unexplained := r.origin.storedSubjects(b.subjects() != nil)
	return b.stored(r.forwardEach(slices.Concat(explained, unexplained)), nil).N
}

// sourceHeader is a generous estimate, in bytes, of the header that a server adds to a message from a source.
const sourceHeader = 150

// merged is about a new transform that gives several subjects one name. They then share the stream's limit for each subject.
func (b *backlog) merged(found *findings) {
	if b.Actual == nil || resources.Number(b.Next()["max_msgs_per_subject"]) <= 0 {
		return
	}
	for _, r := range b.origins() {
		joinsOthers := slices.ContainsFunc([]string{contract.KeyTransform, "subjects", "sources"}, r.origin.Alters)
		isNews := joinsOthers || !r.was() || b.Alters("max_msgs_per_subject")
		if isNews && r.is() && r.origin.mergesSubjects() {
			found.say(delivery{step: ofStore}, apply.Note, "the subject_transform of "+r.origin.Label+
				" gives several subjects one name, so under max_msgs_per_subject a new message can delete an unread one of another subject")
		}
	}
}

func (b *backlog) mergesSubjects() bool {
	t := routesOf(b.Next()).Transform
	if t == nil {
		return false
	}
	rename := renaming.Transform(t.Source, t.Destination)
	arriving := b.Next().Patterns("subjects")
	for _, k := range slice.Filter(b.links, func(k link) bool { return k.is && k.kind != republish }) {
		arriving = append(arriving, k.from.mayHold()...)
	}
	return slices.ContainsFunc(arriving, func(p subject.Pattern) bool {
		name, _ := rename.Apply(p)
		if name == "" {
			return false
		}
		meetsUnrenamed := resources.Uncovered(subject.Common(arriving, name), []subject.Pattern{rename.From}) != ""
		return renaming.DropsWildcard(rename) || meetsUnrenamed
	})
}
