package target

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// widened is about the stored messages of the subjects that apply adds to a consumer.
func (b *backlog) widened(d *provision.Durable) []apply.Item {
	c := d.Actual
	if !d.Rewinds {
		return b.passedOver(c, d.Declared.Filters(), c.Config.Filters())
	}
	b.rewound = append(b.rewound, d.Declared.Filters()...)
	older := b.stored(d.Declared.Filters(), c.Config.Filters())
	if older.N == 0 {
		return nil
	}
	again := provision.Amount{N: c.Unacked, Bound: true}
	if mayHaveGivenUp := c.Waiting(b.store) > c.Pending+c.Unacked; mayHaveGivenUp {
		own := b.stored(c.Config.Filters(), nil).N
		again.N = own - min(own, c.Pending)
	}
	const goesBack = "goes back for %s of its new subjects; one that is unacknowledged at that moment comes again"
	items := b.item(c.Name, apply.Note, older, storedMessage, goesBack)
	return append(items, b.item(c.Name, b.inFlight(), again, unackedMessage, "going back delivers %s again")...)
}

// inFlight is the effect of repeating unacknowledged messages. Those come and go, so they must not stop a run that has begun.
func (b backlog) inFlight() apply.Effect {
	if b.compared {
		return apply.Note
	}
	return apply.Deletes
}

// handedOver is about the messages of a consumer that another one goes back for. kept are the filters that stay with the first.
func (b backlog) handedOver(c *provision.ConsumerInfo, kept []subject.Pattern) []apply.Item {
	taken := b.unread(c, kept)
	rest := b.unread(c, slices.Concat(kept, b.rewound))
	taken.N -= min(taken.N, rest.N)
	taken.Bound = taken.Bound || rest.Bound
	items := b.item(c.Name, apply.Note, taken, waitingMessage, "leaves %s to another consumer")
	return append(items, b.twice(c, taken)...)
}

// twice is about the messages that move to another consumer while a worker may be processing them.
func (b backlog) twice(c *provision.ConsumerInfo, moved provision.Amount) []apply.Item {
	held := provision.Amount{N: min(moved.N, c.Unacked), Bound: true}
	return b.item(c.Name, b.inFlight(), held, unackedMessage, "the other consumer gets %s again")
}

// passedOver is about a consumer that keeps its position when its filters grow.
func (b backlog) passedOver(c *provision.ConsumerInfo, filters, earlier []subject.Pattern) []apply.Item {
	older := b.stored(filters, earlier)
	older.Bound = true // a server does not tell how far an empty pull has moved it
	const format = "keeps its position, and so passes over %s of its new subjects"
	if b.retention() == "workqueue" {
		const lost = format + ", which the server may delete; to get them, give the consumer a new name in this change"
		return b.item(c.Name, apply.Deletes, older, storedMessage, lost)
	}
	return b.item(c.Name, apply.Note, older, storedMessage, format)
}
