//go:build integration

package change

import (
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// This file checks what becomes of the stored messages of the subjects that a consumer gains.

// The words of the plan for a consumer that gains or hands over subjects.
const (
	flowGoesBack   = "goes back for"
	flowInterrupts = "going back delivers"
	flowPassesOver = "and so passes over"
	flowShares     = "the other consumer gets"
	flowLeaves     = "leaves "
)

func (s changeState) isQueue(stream string) bool {
	one, ok := s.named(stream)
	return ok && one.Config.Retention == server.WorkQueuePolicy
}

// consumer looks up STREAM/NAME.
func (s changeState) consumer(id string) (*server.ConsumerInfo, bool) {
	stream, name, _ := strings.Cut(id, "/")
	one, _ := s.named(stream)
	return one.consumer(name)
}

func (d flowDelivery) same(other flowDelivery) bool {
	return d.number == other.number && d.consumer == other.consumer
}

// ahead reports whether the consumer has yet to reach the message.
func (d flowDelivery) ahead(state changeState) bool {
	c, ok := state.consumer(d.consumer)
	return !ok || d.seq > c.Delivered.Stream
}

// pending is ahead for a consumer that selects the message. An empty pull moves a consumer on, and only its count shows that.
func (w *flowWorld) pending(d flowDelivery, state changeState) bool {
	c, ok := state.consumer(d.consumer)
	later := func(m *flowMessage) bool { return m.stream == d.stream && m.seq > d.seq && changeAdmits(c, m.subject) }
	return !ok || flowCount(w.stored(state), later) < int(c.NumPending)
}

// gotTwice reports whether two workers of a work queue have processed a message.
func (o *flowOutcome) gotTwice(d flowDelivery) bool {
	return d.queued && flowCount(o.got, func(g flowDelivery) bool { return g.number == d.number }) > 1
}

// gains returns the messages from before a change that a line selects now, and that its consumer did not select.
func (w *flowWorld) gains(o *flowOutcome) (out []flowDelivery) {
	for _, m := range w.stored(o.before) {
		for _, s := range w.policy.Services {
			d := s.delivery(m)
			c, existed := o.before.consumer(d.consumer)
			now, stays := o.applied.consumer(d.consumer)
			had := existed && stays && now.Created.Equal(c.Created) && changeAdmits(c, m.subject)
			if s.reads(m.stream, m.subject) && !had {
				out = append(out, d)
			}
		}
	}
	return out
}

// mustFetch reports whether the consumer is one that apply provides on a work queue.
func (w *flowWorld) mustFetch(d flowDelivery) bool {
	s, _ := w.policy.service(d.service)
	l, _ := s.line(d.stream)
	return l.provided() && d.queued
}

// passedOver returns the gains that a started service has never got, except those that are lost.
func (w *flowWorld) passedOver(o *flowOutcome) []flowDelivery {
	return slices.DeleteFunc(w.gains(o), func(d flowDelivery) bool {
		_, started := w.caughtUp[d.service]
		_, existed := o.before.consumer(d.consumer)
		gone := !d.in(o.after) && (!existed || !o.anyoneGot(d.flowMessage))
		return !started || gone || d.processed[d.service] || o.arrived(d)
	})
}

func (w *flowWorld) checkGains(o *flowOutcome) {
	for _, d := range w.gains(o) {
		if !d.ahead(o.before) && slices.ContainsFunc(o.got, d.same) {
			w.counts["older messages that a consumer went back for"]++
		}
	}
	for _, d := range w.passedOver(o) {
		_, said := o.plan.says(d.consumer, flowPassesOver)
		switch {
		case w.mustFetch(d):
			w.fail("a worker does not get an older message of its new subject", "%d on %s, of %s", d.number, d.subject, d.consumer)
		case !said:
			w.counts[flowUnmarked]++
			w.fail("a message is passed over without a mark", "%d on %s, of %s", d.number, d.subject, d.consumer)
		default:
			w.counts["messages passed over, marked by a note"]++
		}
	}
}

func (r changeResult) says(name, words string) (changeItem, bool) {
	return changeFind(r.Items, func(i changeItem) bool { return i.Name == name && strings.Contains(i.Measured, words) })
}

// checkJobs looks for the messages that came again while a worker had them. If their own consumer does that, it must have needed --force.
func (w *flowWorld) checkJobs(o *flowOutcome) {
	o.interrupted = slices.ContainsFunc(o.got, o.gotTwice)
	state := w.state()
	for _, j := range w.jobs {
		old, existed := o.before.consumer(j.consumer)
		now, exists := state.consumer(j.consumer)
		stayed := existed && exists && now.Created.Before(j.since)
		switch {
		case !o.anyoneGot(j.flowMessage):
		case !stayed || !slices.ContainsFunc(o.got, j.same):
			o.interrupted = true
			w.counts["unacknowledged messages that another consumer delivered"]++
		case time.Since(j.since) < old.Config.AckWait-time.Second:
			o.interrupted = true
			w.counts["unacknowledged messages that their consumer delivered again"]++
			if mark, _ := o.plan.says(j.consumer, flowInterrupts); !mark.needsForce() {
				w.fail("an unacknowledged message comes again without --force", "%d of %s", j.number, j.consumer)
			}
		}
	}
}

// handoverFigure returns the words of an item about subjects that change hands, and its real number. For any other item, words is "".
func (w *flowWorld) handoverFigure(i changeItem, o *flowOutcome) (words string, n int) {
	words, _ = changeFind([]string{flowGoesBack, flowInterrupts, flowPassesOver, flowShares, flowLeaves},
		func(words string) bool { return strings.Contains(i.Measured, words) })
	its := func(d flowDelivery) bool { return d.consumer == i.Name }
	switch words {
	case flowGoesBack:
		n = flowCount(w.gains(o), func(d flowDelivery) bool { return its(d) && o.arrived(d) })
	case flowInterrupts:
		n = flowCount(o.got, func(d flowDelivery) bool { return its(d) && d.retried })
	case flowPassesOver:
		n = flowCount(w.passedOver(o), its)
	case flowShares:
		n = flowCount(o.waiting, func(d flowDelivery) bool { return its(d) && (o.gotTwice(d) || w.inProgress(d) && w.handedOver(d, o)) })
	case flowLeaves:
		n = flowCount(o.waiting, func(d flowDelivery) bool {
			renamed := func(g flowDelivery) bool { return g.number == d.number && g.service == d.service && !its(g) }
			return its(d) && (w.handedOver(d, o) || slices.ContainsFunc(o.got, renamed))
		})
	}
	return words, n
}

// handedOver reports whether a waiting message has left its service's line, and somebody has got it.
func (w *flowWorld) handedOver(d flowDelivery, o *flowOutcome) bool {
	s, _ := w.policy.service(d.service)
	return !s.reads(d.stream, d.subject) && o.anyoneGot(d.flowMessage)
}
