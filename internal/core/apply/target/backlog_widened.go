package target

import (
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// widened is about the stored messages of the subjects that apply adds to a consumer. It decides whether the consumer goes back for them.
func (b *backlog) widened(d *provision.Durable) []apply.Item {
	c := d.Actual
	older := b.stored(d.Declared.Filters(), c.Config.Filters())
	d.Rewinds = d.Rewinds || d.CanRewind && older.N > 0
	if !d.Rewinds {
		return b.passedOver(c, d.Declared.Filters(), c.Config.Filters())
	}
	b.rewound = append(b.rewound, d.Declared.Filters()...)
	again := provision.Amount{N: c.Unacked, Bound: true}
	if mayHaveGivenUp := c.Waiting(b.store) > c.Pending+c.Unacked; mayHaveGivenUp {
		own := b.stored(c.Config.Filters(), nil).N
		again.N = own - min(own, c.Pending)
	}
	const goesBack = "goes back for %s of its new subjects; one that is unacknowledged at that moment comes again"
	items := b.item(c.Name, apply.Note, older, storedMessage, goesBack)
	return append(items, b.item(c.Name, apply.Deletes, again, "unacknowledged message", "going back delivers %s again")...)
}

// passedOver is about a consumer that keeps its position when its filters grow.
func (b backlog) passedOver(c *provision.ConsumerInfo, filters, earlier []subject.Pattern) []apply.Item {
	if c.Delivered.Seq == 0 {
		return nil
	}
	older := b.stored(filters, earlier)
	older.Bound = true // some may lie ahead of it
	format := "keeps its position, and so passes over %s of its new subjects"
	if b.retention() == "workqueue" {
		format += "; to get those too, give the consumer a new name"
	}
	return b.item(c.Name, apply.Note, older, storedMessage, format)
}
