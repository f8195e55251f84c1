package assess

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const (
	loseReader   = "%s lose their reader"
	leavesToHeir = "leaves %s to a new consumer"
)

// lost is about the messages that a delivery had, and has no longer.
func (b *backlog) lost(d delivery) {
	switch c := d.consumer; {
	case c == nil:
		b.lostBeforeMade(d)
		return
	case b.change.ends(b.Place, d):
		b.abandoned(d)
		b.handedOver(d, nil)
	case d.step != nil && d.step.Narrows:
		b.narrowed(d, d.step.Declared.Filters(), apply.Deletes)
		b.handedOver(d, d.step.Declared.Filters())
	case b.change.clientDecides(d):
		b.narrowed(d, Reach(d.is), harmIf(b.retention() == interest))
	case len(d.is) > 0 && d.is[0].ofHolders():
		b.outdated(d)
	}
	b.replayed(d)
	losesUser := len(d.is) > 0 && b.usedBefore[d.name] && !b.usedAfter[d.name] && b.change.Next.Users != nil
	if losesUser {
		b.found.count(d, apply.Note, b.unread(d.consumer.ConsumerInfo, nil), waitingMessage, loseReader+" until it has a user again")
	}
	if d.step != nil {
		for _, change := range resources.Diff(d.consumer.Config, d.step.Next) {
			b.retuned(d, change)
		}
	}
}

// retuned is about a new setting of a consumer, whether this run sets it or the next provisioning of its holder.
func (b *backlog) retuned(d delivery, change resources.Change) {
	d.beside += change.String()
	switch c := d.consumer; {
	case !lowers(change):
	case change.Field == "max_deliver":
		b.found.count(d, apply.Deletes, Amount{c.Unacked, true}, unackedMessage, "with the lower max_deliver it can give up on %s")
	case change.Field == "inactive_threshold" && b.retention() == interest && c.Pending+c.Unacked > 0:
		const text = "with the lower inactive_threshold the server deletes it once it is idle, and that deletes %s"
		b.found.count(d, apply.Deletes, Amount{c.Waiting(b.Store.Store), true}, waitingMessage, text)
	case change.Field == "inactive_threshold":
		used := b.Messages > 0 && c.Delivered.Count+c.Pending > 0
		b.found.say(d, harmIf(used), "with the lower inactive_threshold the server deletes it once it is idle, and its reader loses its position")
	}
}

func lowers(limit resources.Change) bool {
	was := resources.Number(limit.Old)
	is := resources.Number(limit.New)
	return is > 0 && (was <= 0 || is < was)
}

// lostBeforeMade is about lines that end or lose subjects before anybody has created their consumer.
func (b *backlog) lostBeforeMade(d delivery) {
	const unmade = "does not exist yet: "
	d.step = nil // the grants do it
	if len(d.is) > 0 {
		lost := b.stored(Reach(d.was), Reach(d.is))
		lost.Bound = true // another consumer may take some over
		b.found.count(d, apply.Note, lost, waitingMessage, unmade+"with the narrower filter, "+loseReader)
	}
	if !b.change.ends(b.Place, d) {
		return
	}
	queue := b.retention() == workQueue
	heirs := b.added
	if queue {
		heirs = slice.Filter(b.after, func(l Line) bool { return l.Name != d.name })
	}
	needed := queue || slices.ContainsFunc(d.was, b.moves) // otherwise nobody may have used the line
	lost := b.stored(Reach(d.was), Reach(heirs))
	b.found.count(d, harmIf(needed && !b.asBefore()), lost, waitingMessage, unmade+loseReader)
	if lost.N == 0 && !queue {
		b.found.count(d, apply.Note, b.stored(Reach(d.was), nil), waitingMessage, unmade+leavesToHeir)
	}
}

// moves reports whether the profile of a removed line gets another one.
func (b *backlog) moves(line Line) bool {
	return slices.ContainsFunc(b.change.Next.Statements, func(s contract.Statement) bool {
		return s.Name == line.Profile && s.Key == "consume" && !slices.Contains(b.change.Old.Statements, s)
	})
}

// abandoned is about a consumer that loses its readers.
func (b *backlog) abandoned(d delivery) {
	c := d.consumer.ConsumerInfo
	heirs := b.heirs(d)
	if len(heirs) > 0 && heirs[0].ofHolders() && b.hasTwin(c, heirs[0]) {
		return
	}
	stranded := b.unread(c, append(Reach(slice.Filter(heirs, Line.takesOver)), b.rewound...))
	stranded.Bound = stranded.Bound || b.mayBeTaken(d) || d.was[0].ofHolders() && len(heirs)+len(naming(b.after, d.name)) > 0
	text := loseReader
	if b.retention() != workQueue && slices.ContainsFunc(heirs, func(heir Line) bool { return heir.ofHolders() && heir.renames(d.was[0]) }) {
		text += " until the holder is provisioned again"
	}
	b.found.count(d, b.ofLeaving(d), stranded, waitingMessage, text)
	if len(heirs) == 0 {
		return
	}
	heir := heirs[0]
	if heir.ofHolders() {
		b.found.say(d, apply.Note, "stays, and a new credential reads nothing until its holder is provisioned again and has "+heir.Name)
	}
	if b.retention() == workQueue {
		b.twice(d, b.stored(Reach(heirs), nil))
	}
}

// ofLeaving is the effect of giving up the position of a consumer.
func (b *backlog) ofLeaving(d delivery) apply.Effect {
	used := d.consumer.Ours || b.usedBefore[d.name] // otherwise the line may only have protected another program's durable
	return harmIf(used && !b.restores(d.consumer.ConsumerInfo, false))
}

// heirs returns the new lines that take the place of a delivery which ends.
func (b *backlog) heirs(d delivery) []Line {
	return slice.Filter(b.added, func(heir Line) bool { return b.inherits(heir, d) })
}

// mayBeTaken reports whether another worker of a work queue gets subjects of a consumer, and so the messages that lie ahead of it.
func (b *backlog) mayBeTaken(d delivery) bool {
	return b.retention() == workQueue && slices.ContainsFunc(b.after, func(l Line) bool {
		return !l.Names(d.name) && b.made[l.Name] != nil && subject.AnyOverlap(l.Reach(), d.consumer.Config.Filters())
	})
}

// inherits reports whether a new line takes the place of a delivery.
func (b *backlog) inherits(heir Line, d delivery) bool {
	replaces := func(line Line) bool {
		renamed := b.change.Next.Profiles[line.Profile] == nil && b.change.Old.Profiles[heir.Profile] == nil
		return renamed || line.Profile == heir.Profile
	}
	return subject.AnyOverlap(heir.Reach(), d.consumer.Config.Filters()) && (b.retention() == workQueue || slices.ContainsFunc(d.was, replaces))
}

// narrowed is about a consumer that gets other filters. A new consumer for just the other subjects takes their messages over.
func (b *backlog) narrowed(d delivery, filters []subject.Pattern, effect apply.Effect) {
	c := d.consumer.ConsumerInfo
	lost := b.unread(c, filters)
	onlyUnacked := c.Pending == 0 && b.retention() == limits // those come again under any filter
	if lost.N == 0 || onlyUnacked || lost.Bound && !b.mayWait(c, filters) {
		return
	}
	deletes := b.retention() == interest
	if b.restores(c, deletes) {
		effect = apply.Note
	}
	heirs := slice.Filter(b.added, func(l Line) bool { return b.comesInTime(l) && !subject.AnyOverlap(l.Reach(), filters) })
	rest := b.unread(c, slices.Concat(Reach(heirs), b.rewound, filters))
	rest.Bound = rest.Bound || c.Unacked > 0 || b.mayBeTaken(d)
	switch {
	case d.consumer.Left && deletes:
		lost.Bound = true // another consumer may want some
		b.found.count(d, effect, lost, "message", "the new filter deletes %s from the time without a reader")
	case d.consumer.Left:
		b.found.count(d, apply.Note, lost, storedMessage, "the new filter passes over %s from the time without a reader")
	case rest.N == 0 && len(heirs) > 0:
		b.found.count(d, apply.Note, lost, waitingMessage, leavesToHeir)
		if b.retention() == workQueue {
			b.twice(d, lost)
		}
	case deletes:
		b.found.count(d, effect, rest, waitingMessage, "the narrower filter deletes %s, unless another consumer wants them")
	default:
		b.found.count(d, effect, rest, waitingMessage, "with the narrower filter, "+loseReader)
	}
}

// comesInTime reports whether the consumer of a new line gets all stored messages of its subjects.
func (b *backlog) comesInTime(line Line) bool {
	if !b.ConsumersKnown || !b.change.Edited {
		return false
	}
	if made := b.made[line.Name]; made != nil {
		return made.Pending >= b.stored(line.Reach(), nil).N
	}
	return b.Steps[line.Name] != nil || b.retention() != interest
}

// handedOver is about the messages of a consumer that another one goes back for. kept are the filters that stay with the first.
func (b *backlog) handedOver(d delivery, kept []subject.Pattern) {
	taken := b.unread(d.consumer.ConsumerInfo, kept)
	rest := b.unread(d.consumer.ConsumerInfo, slices.Concat(kept, b.rewound))
	taken.N -= min(taken.N, rest.N)
	taken.Bound = taken.Bound || rest.Bound
	b.found.count(d, apply.Note, taken, waitingMessage, "leaves %s to another consumer")
	b.twice(d, taken)
}

// twice is about the messages that move to another consumer while a worker may be processing them.
func (b *backlog) twice(d delivery, moved Amount) {
	held := Amount{N: min(moved.N, d.consumer.Unacked), Bound: true}
	b.found.count(d, b.inFlight(), held, unackedMessage, "the other consumer gets %s again")
}

// inFlight is the effect of repeating unacknowledged messages. Those come and go, so they must not stop a run that has begun.
func (b *backlog) inFlight() apply.Effect { return harmIf(b.change.Moment == Planned) }

// outdated is about a holder's consumer whose declaration changes.
func (b *backlog) outdated(d delivery) {
	differing := func(v *Version) map[string]resources.Change {
		changes := map[string]resources.Change{}
		for _, declared := range v.recognize(b.Place, d.name) {
			for _, change := range declared.Diff(d.consumer.Config) {
				changes[change.Field] = change
			}
		}
		return changes
	}
	if !b.change.Edited {
		return
	}
	known := differing(b.change.Old)
	for _, change := range sorted.Values(differing(b.change.Next)) {
		switch field := change.Field; {
		case reflect.DeepEqual(known[field], change):
		case jsplan.Mutable(field):
			b.found.say(d, apply.Note, "keeps its old "+field+" until its holder is provisioned again")
			b.retuned(d, change)
		default:
			b.found.say(d, apply.Note, "keeps its old "+field+" and goes on delivering by that, and provisioning fails for whoever uses it")
		}
	}
}

// displaced is about the stores of a contract that get another name or account. Their rows follow, and find an empty store.
func (c *Change) displaced() (items []apply.Item) {
	if c.Next.Policy {
		return nil
	}
	was := c.Old.Places()
	is := c.Next.Places()
	for _, id := range sorted.Keys(is) {
		old := slice.Find(c.Stores, func(s *Store) bool { return s.Place == was[id] })
		if old == nil || old.Messages == 0 || is[id] == was[id] {
			continue
		}
		_, successor := apply.StoreName(is[id].Stream)
		f := fate{ofGrants: true, effect: apply.Deletes, noun: storedMessage, cause: fmt.Sprint(is[id]),
			text: loseReader + ": new credentials use " + successor + " in account " + is[id].Account + ", and messages do not move"}
		items = append(items, finding{fate: f, amount: Amount{N: old.Messages}}.item(apply.StoreName(old.Label)))
	}
	return items
}
