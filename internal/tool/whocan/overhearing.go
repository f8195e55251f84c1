package whocan

import (
	"cmp"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// overhears adds the ways to see what other clients read from a stream.
func (p *wayFinder) overhears(t *target) {
	for g := range p.May.Allows(subject.Pub) {
		for _, u := range p.uses(g, jsmodel.Acknowledges, t.stream) {
			if t.whole || !p.pinned(t, g, u.Consumer) {
				p.add(viaConsumer, "ask a consumer for its next message with an acknowledgement", g, "")
			}
		}
	}
	for g := range p.May.Allows(subject.Sub) {
		const inboxes = subject.Inbox + ".*.*"
		switch {
		case p.receives(t, g, inboxes) && subject.Covers(p.May.Admits(g), inboxes):
			p.add(viaInbox, "overhear what readers receive on _INBOX.>", g, "")
		case p.overhearsCopies(t, g):
			p.add(viaInbox, "overhear what a mirror or source fetches", g, "")
		case p.overhearsPush(t, g):
			p.add(viaInbox, "receive what a push consumer delivers, although its deliver subject is denied", g, "")
		}
	}
}

// receives reports whether a subscribe grant gets the messages of a target that a consumer delivers to some subjects. The server compares
// the denies with a message's stored subject, so a wildcard gets around a deny of where it is delivered.
func (p *wayFinder) receives(t *target, g subject.Grant, delivered subject.Pattern) bool {
	if !subject.Overlaps(g.Wide(), delivered) {
		return false
	}
	denies := p.May.Denied(subject.Allow(subject.Sub, ">"))
	passes := slices.ContainsFunc(t.parts, func(part subject.Pattern) bool { return !subject.CoveredBy(part, denies) })
	wildcard := slices.ContainsFunc([]subject.Pattern{g.Pattern, g.Wide()}, func(sub subject.Pattern) bool {
		return subject.Overlaps(sub, delivered) && p.May.CanSubscribe(string(sub), g.Queue).Allowed
	})
	return wildcard && passes || p.May.CanReach(g, delivered)
}

// overhearsPush reports whether a subscribe grant gets around a deny of the deliver subject of a declared consumer.
func (p *wayFinder) overhearsPush(t *target, g subject.Grant) bool {
	s := p.streams[travel.Place{Account: p.Account, Stream: t.stream}]
	return s != nil && slices.ContainsFunc(s.Consumers, func(c inventory.Consumer) bool {
		to := inventory.Pattern(c.Deliver)
		return c.Deliver != "" && p.receives(t, g, to) && !p.May.CanReach(g, to) && subject.AnyOverlap(t.parts, slice.Map(c.Filters, inventory.Pattern))
	})
}

// overhearsCopies reports whether a subscribe grant receives what a stream copies from the target, or the target from another stream.
func (p *wayFinder) overhearsCopies(t *target, g subject.Grant) bool {
	mirrors := p.receives(t, g, jsmodel.MirrorDeliveries)
	sources := p.receives(t, g, jsmodel.SourceDeliveries)
	if !mirrors && !sources {
		return false
	}
	for _, s := range p.streams {
		ofTarget := func(from *server.StreamSource) bool {
			return from != nil && s.Account == p.Account && (from.Name == t.stream || s.Stream == t.stream)
		}
		if mirrors && ofTarget(s.Config.Mirror) || sources && slices.ContainsFunc(s.Config.Sources, ofTarget) {
			return true
		}
	}
	return false
}

// overhearsServers adds the ways to see stored messages in the traffic of the servers themselves. The answers of the API pass the system
// account, and the account that exports it. Replication passes the system account, or with cluster_traffic the stream's own.
func (x *search) overhearsServers(p *wayFinder) {
	t := x.target
	stored := t.stream != "" || len(t.copies) > 0
	if !stored || !x.jetStream || p.Path() != nil {
		return
	}
	a := cmp.Or(p.user.Account, &inventory.Account{})
	system := a.System || p.Account == contract.SystemAccount && p.user.Account == nil
	near := t.near[p.Account] || x.holds(t, p.Account)
	exportsAPI := slices.ContainsFunc(a.Exports, func(e inventory.Export) bool { return subject.Overlaps(e.Subject, subject.API+">") })
	var carriers []subject.Pattern
	if system || near && exportsAPI {
		carriers = append(carriers, "_R_.*.*")
	}
	if system || near && a.OwnTraffic {
		carriers = append(carriers, "$NRG.AE.*", "$JSC.R.>")
	}
	for g := range p.May.Allows(subject.Sub) {
		if _, ok := p.May.ReachesAny(g, carriers...); ok {
			p.add(viaInbox, "overhear the servers' answers to readers, or their replication", g, "")
		}
	}
}
