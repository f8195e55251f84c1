package assess

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const loseReader = "%s lose their reader"

// handover is what becomes of the messages that wait for a delivery, and that it loses.
type handover struct {
	heirs   []gain
	taken   []subject.Pattern // the subjects for which an heir is sure to get them all
	taker   *gain             // the first such heir, if that is news: it has another profile or stream
	mayTake bool              // an heir may get some of the others
}

// stranded is about the messages that a delivery was owed, and does not get.
func (b *backlog) stranded(d delivery) {
	kept, loses := b.keeps(d)
	switch {
	case loses && d.consumer == nil:
		b.strandedUnmade(d, kept)
	case loses:
		b.strandedWaiting(d, kept)
	}
	losesUser := len(d.is) > 0 && b.before.used[d.name] && !b.after.used[d.name] && b.change.Next.Users != nil
	if losesUser && d.consumer != nil {
		b.found.count(d, apply.Note, b.unread(d.consumer.ConsumerInfo, nil), waitingMessage, loseReader+" until it has a user again")
	}
}

// strandedWaiting is about a consumer that keeps only some filters, or none.
func (b *backlog) strandedWaiting(d delivery, kept []subject.Pattern) {
	c := d.consumer.ConsumerInfo
	h := b.handOver(d, kept, c.Processed())
	if b.holderHasTwin(d, h.heirs) {
		return
	}
	lost := b.unread(c, kept)
	comeAgain := kept != nil && c.Pending == 0 && b.retention() == limits // unacknowledged ones do, under any filter
	if comeAgain {
		return
	}
	rest := b.unread(c, slices.Concat(kept, h.taken))
	h.report(b, d, lost, rest, "")
	if b.isCopiedQueue() && h.taker != nil && h.taker.on == b { // two consumers of a queue cannot share a subject
		lost.Bound = true
		b.found.count(d, b.inFlight(), lost, waitingMessage,
			"the queue deletes %s if its copy acknowledges them just when they change hands; let the workers finish them first")
	}
	rest.Bound = rest.Bound || h.mayTake || kept != nil && c.Unacked > 0
	if kept == nil {
		b.withoutLine(d, h, rest)
	} else {
		b.withoutSubjects(d, rest)
	}
}

// withoutLine words the loss of a consumer that nobody reads any more.
func (b *backlog) withoutLine(d delivery, h handover, lost Amount) {
	text := loseReader
	lost.Bound = lost.Bound || d.was[0].ofHolders() && len(b.after.naming(d.name)) > 0
	at := slices.IndexFunc(h.heirs, func(g gain) bool { return g.ofHolders() && g.how != stays && b.isMeant(g, d, nil) })
	if at >= 0 {
		b.found.say(d, apply.Note, "stays, and a new credential reads nothing until its holder is provisioned again and has "+h.heirs[at].Name)
		if b.retention() != workQueue && h.heirs[at].renames(d.was[0]) {
			text += " until the holder is provisioned again"
		}
	}
	b.found.count(d, b.ofLeaving(d), lost, waitingMessage, text+b.mayDrop())
}

// mayDrop ends a finding about the messages that lose their reader.
func (b *backlog) mayDrop() string {
	if b.isCopiedQueue() {
		return "; a copied queue can delete those for which it has no consumer"
	}
	return ""
}

// isCopiedQueue reports whether the stream is a work queue that a source or mirror reads after the run.
func (b *backlog) isCopiedQueue() bool { return b.retention() == workQueue && b.copier != nil }

// withoutSubjects words the loss of a consumer with narrower filters. A client may choose to finish its backlog first.
func (b *backlog) withoutSubjects(d delivery, lost Amount) {
	deletes := b.dropsUnwanted()
	effect := harmIf((d.step != nil || deletes || b.isCopiedQueue()) && !b.restores(d.consumer.ConsumerInfo, deletes))
	switch {
	case d.consumer.Left && deletes:
		lost.Bound = true // another consumer may want some
		b.found.count(d, effect, lost, "message", "the new filter deletes %s from the time without a reader")
	case d.consumer.Left:
		b.found.count(d, apply.Note, lost, storedMessage, "the new filter passes over %s from the time without a reader")
	case deletes:
		b.found.count(d, effect, lost, waitingMessage, "the narrower filter deletes %s, unless another consumer wants them")
	default:
		b.found.count(d, effect, lost, waitingMessage, "with the narrower filter, "+loseReader+b.mayDrop())
	}
}

// dropsUnwanted reports whether the stream deletes a message as soon as no consumer waits for it.
func (b *backlog) dropsUnwanted() bool { return b.retention() == interest }

// strandedUnmade is about a line that ends or loses subjects before anybody has created its consumer.
func (b *backlog) strandedUnmade(d delivery, kept []subject.Pattern) {
	const unmade = "does not exist yet: "
	d.step = nil // the grants do it
	h := b.handOver(d, kept, 0)
	rest := b.stored(Reach(d.was), slices.Concat(kept, h.taken))
	lost := b.stored(Reach(d.was), kept)
	if b.hasVanished() {
		lost = b.arrivals(Reach(d.was))
	}
	h.report(b, d, lost, rest, unmade)
	rest.Bound = rest.Bound || h.mayTake
	if kept != nil {
		b.found.count(d, apply.Note, rest, waitingMessage, unmade+"with the narrower filter, "+loseReader)
		return
	}
	wasUsed := b.retention() == workQueue || slices.ContainsFunc(d.was, b.moves) // otherwise nobody may have needed the line
	b.found.count(d, harmIf(wasUsed && !b.asBefore()), rest, waitingMessage, unmade+loseReader)
}

// moves reports whether the profile of a removed line gets another one.
func (b *backlog) moves(line Line) bool {
	return slices.ContainsFunc(b.change.Next.Statements, func(s contract.Statement) bool {
		return s.Name == line.Profile && s.Key == "consume" && !slices.Contains(b.change.Old.Statements, s)
	})
}

// ofLeaving is the effect of giving up the position of a consumer.
func (b *backlog) ofLeaving(d delivery) apply.Effect {
	return harmIf(b.isUsed(d) && !b.restores(d.consumer.ConsumerInfo, false))
}

// isUsed is false if the line of a consumer may only have protected another program's durable.
func (b *backlog) isUsed(d delivery) bool { return d.consumer.Ours || b.before.used[d.name] }

// handOver finds the heirs of the messages after a position, on the subjects that a delivery does not keep. A line that has read the
// stream beside it, and does not change, has other work.
func (b *backlog) handOver(d delivery, kept []subject.Pattern, position uint64) handover {
	lost := portion{subjects: d.filters(), except: kept, after: position, through: unbounded}
	others := slice.Filter(b.ownLines(d), func(g gain) bool { return g.on != b || !g.Names(d.name) && g.how != stays })
	h := handover{heirs: append(others, b.takers(d, lost.subjects)...)}
	for _, g := range h.heirs {
		sure := b.surelyGets(g, d, lost)
		if !b.isMeant(g, d, kept) {
			sure = nil
		}
		if subject.AnyOverlap(sure, lost.subjects) {
			h.taken = append(h.taken, sure...)
			if isNews := g.on != b || !d.isReadBy(g.Profile); isNews && h.taker == nil {
				h.taker = &g
			}
			continue
		}
		hasCopies := func(f fork) bool { return f.shared(lost.subjects, g.Reach()) != nil }
		mayHaveHad := d.isReadBy(g.Profile) && g.how != begins && slices.ContainsFunc(forks(b, g.on), hasCopies)
		h.mayTake = h.mayTake || mayHaveHad || b.reaches(g, lost).N > 0
	}
	return h
}

// report names what an heir takes over: the messages that are lost, apart from a rest.
func (h handover) report(b *backlog, d delivery, lost, rest Amount, prefix string) {
	if h.taker == nil {
		return
	}
	taken := Amount{N: lost.N - min(lost.N, rest.N), Bound: lost.Bound || rest.Bound}
	if taken.Bound && d.consumer != nil {
		taken.N = min(lost.N, b.stored(subject.Common(d.filters(), h.taken...), nil).N)
	}
	heir := "another consumer"
	switch {
	case h.taker.on != b:
		heir = h.taker.label(b)
	case h.taker.how == begins:
		heir = "a new consumer"
	}
	b.found.count(d, apply.Note, taken, waitingMessage, prefix+"leaves %s to "+heir)
}

// isMeant reports whether a line is plainly meant to do the work of a delivery. Otherwise it may be that of an unrelated service, which
// happens to begin in the same change.
func (b *backlog) isMeant(g gain, d delivery, kept []subject.Pattern) bool {
	isGone := func(l Line) bool { return b.change.Next.Profiles[l.Profile] == nil }
	renamed := slices.ContainsFunc(d.was, isGone) && b.change.isNewProfile(g.Profile)
	splits := kept != nil && !subject.AnyOverlap(g.Reach(), kept)
	return d.isReadBy(g.Profile) || renamed || splits || d.consumer == nil || g.on == b && b.retention() == workQueue
}

// surelyGets returns the subjects on which a line gets, or has had, each message of a portion of the stream.
func (b *backlog) surelyGets(g gain, d delivery, lost portion) []subject.Pattern {
	way, hasAll := g.on.hasAllOf(b, lost.after)
	startsInTime := func(position uint64) bool {
		skipped := lost
		skipped.subjects = subject.Common(lost.subjects, g.Reach()...)
		skipped.through = position
		return position == 0 || way.keepsSequences() && b.count(skipped).N == 0
	}
	comesLate := g.on == b && !g.Standing && (b.dropsUnwanted() && len(d.is) > 0 || b.isCopiedQueue())
	neverMade := g.Standing && b.change.Moment != Done && g.on.step(g.Name) == nil
	switch {
	case !hasAll || !g.on.ConsumersKnown || !g.takesOver():
	case g.consumer == nil && !comesLate && !neverMade && startsInTime(g.on.startOf(g.Line)):
		return g.Reach()
	case g.how == rewinds:
		return g.Reach()
	case g.consumer == nil, g.how != resumes && !d.isReadBy(g.Profile):
	case g.on.hasSkippedNone(g.consumer.ConsumerInfo) || g.consumer.StartsLate() && startsInTime(g.consumer.Start()-1):
		return subject.Common(g.consumer.Config.Filters(), g.Reach()...)
	}
	return nil
}

// hasSkippedNone reports whether a consumer has delivered or awaits as many messages as its filters select.
func (b *backlog) hasSkippedNone(c *jsplan.ConsumerInfo) bool {
	return c.Delivered.Count+c.Pending >= b.stored(c.Config.Filters(), nil).N
}
