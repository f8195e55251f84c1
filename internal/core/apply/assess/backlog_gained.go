package assess

import (
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// gained is about the stored messages that a delivery did not have before.
func (b *backlog) gained(d delivery) {
	switch {
	case d.consumer == nil:
		b.begins(d)
	case d.step != nil && d.step.Widens:
		b.widened(d)
	case b.change.clientDecides(d):
		earlier := append(Reach(d.was), d.consumer.Config.Filters()...)
		b.passedOver(d, Reach(d.is), earlier)
		if b.retention() == workQueue && resources.Uncovered(Reach(d.is), earlier) != "" {
			b.found.say(d, apply.Note, "it can lose messages of its new subjects until its client sets the filter; with create: false, apply does that now")
		}
	}
}

// begins is about a consumer that has yet to be created.
func (b *backlog) begins(d delivery) {
	if len(d.is) == 0 || !d.is[0].takesOver() || b.change.Old == nil {
		return
	}
	line := d.is[0]
	switch {
	case len(d.was) > 0 && d.was[0].Standing && d.step != nil && b.retention() != workQueue:
		b.found.count(d, apply.Note, b.stored(line.Reach(), nil), storedMessage, "is created anew, and begins with %s, processed or not")
	case len(d.was) == 0 && (d.step != nil || !line.Standing):
		comesLate := b.retention() == interest && !line.Standing
		stored := b.stored(line.Reach(), nil)
		stored.Bound = stored.Bound || comesLate
		b.found.count(d, apply.Note, stored, storedMessage, "is new, and begins with %s")
		if comesLate {
			b.found.say(d, apply.Note, "the stream keeps no message for it until its client creates it; with create: false, apply does that now")
		}
	}
}

// widened is about the subjects that a step adds to a consumer.
func (b *backlog) widened(d delivery) {
	c := d.consumer
	was := c.Config.Filters()
	is := d.step.Declared.Filters()
	if d.step.Ownership == jsplan.Adopted {
		b.found.say(d, apply.Widens, "its present readers would also get "+string(resources.Uncovered(is, was)))
	}
	if !d.step.Rewinds {
		b.passedOver(d, is, was)
		return
	}
	older := b.stored(is, was)
	if older.N == 0 {
		return
	}
	again := Amount{N: c.Unacked, Bound: true}
	if mayHaveGivenUp := c.Waiting(b.Store.Store) > c.Pending+c.Unacked; mayHaveGivenUp {
		own := b.stored(was, nil).N
		again.N = own - min(own, c.Pending)
	}
	b.found.count(d, apply.Note, older, storedMessage, "goes back for %s of its new subjects; one that is unacknowledged at that moment comes again")
	b.found.count(d, b.inFlight(), again, unackedMessage, "going back delivers %s again")
}

// passedOver is about a consumer that keeps its position when its filters grow.
func (b *backlog) passedOver(d delivery, filters, earlier []subject.Pattern) {
	older := b.stored(filters, earlier)
	older.Bound = true // a server does not tell how far an empty pull has moved it
	text := "keeps its position, and so passes over %s of its new subjects"
	if b.retention() == workQueue {
		text += ", which the server may delete; to get them, give the consumer a new name in this change"
	}
	b.found.count(d, harmIf(b.retention() == workQueue), older, storedMessage, text)
}
