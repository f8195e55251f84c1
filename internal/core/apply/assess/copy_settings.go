package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// A copy keeps the publisher's headers, and the stream that stores it acts on them by its own settings. This file is about those settings,
// and about the mirror that answers for its origin.

const (
	rollups  = "allow_rollup_hdrs"
	counters = "allow_msg_counter"
)

func (b *backlog) allows(setting string) bool { return b.Next()[setting] == true }

// ofHeaders is about the sources that the stream gets, and those whose headers it begins to act on.
func (b *backlog) ofHeaders(found *findings) {
	say := func(text string) { found.say(delivery{step: ofStore}, apply.Note, text) }
	sources := slice.Filter(b.links, func(k link) bool { return k.kind == source && k.is })
	isNew := func(k link) bool { return !k.was && !k.returns }
	for _, k := range sources {
		if b.allows(rollups) && k.mayCarryRollups() && (isNew(k) || b.Alters(rollups) || k.from.Alters(rollups)) {
			say("a message of " + k.from.Label + " with the header Nats-Rollup deletes messages here too")
		}
		if b.allows(counters) && !k.from.allows(counters) && !k.was {
			say("stops copying from " + k.from.Label + " at the first message that is no increment")
		}
	}
	if resources.Number(b.Next()["duplicate_window"]) > 0 && slices.ContainsFunc(sources, isNew) && b.joinsPublishers(sources) {
		say("drops a message whose Nats-Msg-Id it has had from another origin within its duplicate_window")
	}
	b.rolledUp(found)
}

// joinsPublishers reports whether the stream gets messages of publishers that have had no stream in common, and so no set of ids either.
func (b *backlog) joinsPublishers(sources []link) bool {
	own := b.Next().Patterns("subjects")
	return len(sources) > 1 || resources.Uncovered(own, sources[0].from.mayHold()) != ""
}

// mayCarryRollups reports whether a publisher can send a rollup into the origin, or into a stream that it copies.
func (k link) mayCarryRollups() bool {
	return slices.ContainsFunc(k.from.origins(), func(r route) bool { return r.origin.allows(rollups) })
}

// rolledUp is about the stored rollups that a new source brings. One for a whole stream is the first message of an origin that acts on it.
func (b *backlog) rolledUp(found *findings) {
	if !b.allows(rollups) || b.Messages == 0 {
		return
	}
	for _, r := range b.origins() {
		if r.load().messages == 0 || !r.links[0].mayCarryRollups() {
			continue
		}
		var lost uint64
		switch load := r.missedLoad(); {
		case load.messages == 0:
		case !r.origin.allows(rollups), !r.origin.ask(Question{Place: r.origin.Place, About: RollsUp}).None:
			lost = b.Messages
		case !load.isNewer:
			lost = b.onSubjectsOf(r)
		}
		cause := delivery{beside: fmt.Sprint(b.Next()["sources"]), step: ofStore}
		found.count(cause, apply.Deletes, Amount{N: lost, Bound: true}, "message", "if "+r.origin.Label+" holds a rollup, that deletes %s")
	}
}

// answersForOrigin is about a mirror that keeps less than its origin. A server lets it answer direct gets in turns with an origin that
// allows them, whatever mirror_direct says.
func (b *backlog) answersForOrigin() (items []apply.Item) {
	for _, k := range slice.Filter(b.links, func(k link) bool { return k.kind == mirror && k.is && k.from.allows("allow_direct") }) {
		keepsLess := b.retention() != limits
		isNews := !k.was || b.Alters("retention") || k.from.Alters("allow_direct")
		for _, setting := range jsmodel.Stream {
			if setting.Drops && k.lowers(setting.Key) {
				keepsLess = true
				isNews = isNews || b.Alters(setting.Key) || k.from.Alters(setting.Key)
			}
		}
		if !keepsLess || !isNews {
			continue
		}
		item := b.item(false, resources.Change{Field: "mirror", New: k.from.Label},
			"answers some of the direct gets for "+k.from.Label+", and those fail for a message that it has not kept; a source would answer none")
		if profiles := k.from.directReaders(); profiles != nil {
			item.Stops = strings.Join(profiles, ",")
			item.Measured = item.Text + "; that concerns " + textfmt.Some(profiles, mostNames)
		}
		items = append(items, item)
	}
	return items
}

// directReaders returns the profiles that may get single messages of the stream after the run.
func (b *backlog) directReaders() (profiles []string) {
	next := b.change.Next
	for _, st := range next.Shape.Named(b.Stream) {
		if next.account(st.Account) != b.Account {
			continue
		}
		for _, p := range apply.Profiles(next.Contract) {
			for row := range next.RowsOf(p.Name) {
				if row.Op.Resource == st.ID && !row.Deny && getsDirectly(&row.Op) {
					profiles = slice.AppendNew(profiles, p.Name)
				}
			}
		}
	}
	return profiles
}

func getsDirectly(op *contract.Op) bool {
	const verb = "direct-get"
	return op.How == verb || slices.Contains(op.Verbs, verb) || op.Kind == contract.OpKV && slices.Contains(op.Verbs, "get")
}
