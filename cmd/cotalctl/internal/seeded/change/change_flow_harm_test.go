//go:build integration

package change

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file finds the harm of a change from what the server stores and the services get, and then compares the plan with it.

type flowOutcome struct {
	old           flowPolicy
	before, after changeState
	applied       changeState // before the services have started
	waiting, got  []flowDelivery
	plan          changeResult // of the run without --force
	refused       bool
	interrupted   bool // a message that a worker still had was delivered again
	unmet         bool // apply waits for a client
	undone        bool // two runs, of which the second reverts the first: they must do no harm, whatever their plans say
}

// flowHarm is what has happened to one message.
type flowHarm struct {
	flowDelivery
	kind  string
	names []string // the stream and the consumers whose items can mark it
}

// flowMarks has the words with which a plan can announce each harm.
var flowMarks = map[string]*regexp.Regexp{
	"lost":     regexp.MustCompile(`(deletes|deleted with|position; it has) (up to |about )?[1-9]`),
	"stranded": regexp.MustCompile(`lose their reader|loses its reader|narrower filter deletes`),
	"repeated": regexp.MustCompile(`processed messages? again|begins with`),
}

func (w *flowWorld) newOutcome() *flowOutcome {
	o := &flowOutcome{old: w.policy, before: w.state()}
	for _, s := range w.policy.Services {
		o.waiting = append(o.waiting, w.waiting(s, o.before)...)
	}
	return o
}

// missed returns the waiting messages that their service has not got.
func (o *flowOutcome) missed() []flowDelivery {
	return slices.DeleteFunc(slices.Clone(o.waiting), o.arrived)
}

// arrived reports whether the service has got the message. On a work queue any service may take its place.
func (o *flowOutcome) arrived(d flowDelivery) bool {
	return slices.ContainsFunc(o.got, func(g flowDelivery) bool {
		return g.number == d.number && (g.service == d.service || d.queued)
	})
}

func (o *flowOutcome) anyoneGot(m *flowMessage) bool {
	return slices.ContainsFunc(o.got, func(d flowDelivery) bool { return d.number == m.number })
}

func (w *flowWorld) harms(o *flowOutcome) (harms []flowHarm) {
	lost := map[int]bool{}
	for _, m := range w.stored(o.before) {
		if m.in(o.after) || o.anyoneGot(m) {
			continue
		}
		names := []string{m.stream}
		s, _ := o.before.named(m.stream)
		for _, c := range s.consumers {
			if changeAdmits(c, m.subject) {
				names = append(names, m.stream+"/"+c.Name)
			}
		}
		lost[m.number] = true
		harms = append(harms, flowHarm{flowDelivery{flowMessage: m}, "lost", names})
	}
	for _, d := range o.missed() {
		_, left := o.plan.says(d.consumer, flowLeaves)
		inherited := left && !o.undone && w.handedOver(d, o)
		if !lost[d.number] && !inherited {
			harms = append(harms, flowHarm{d, "stranded", []string{d.consumer}})
		}
	}
	for _, d := range o.got {
		if old, _ := o.old.service(d.service); d.again {
			harms = append(harms, flowHarm{d, "repeated", []string{d.consumer, d.stream + "/" + old.first()}})
		}
	}
	return harms
}

// losesPosition reports whether a consumer is gone whose successor would not know what has been processed.
func (o *flowOutcome) losesPosition() bool {
	now := o.after.settings()
	return slices.ContainsFunc(o.before, func(s changeStream) bool {
		return s.Config.Retention != server.WorkQueuePolicy && now[s.id("")] != "" &&
			slices.ContainsFunc(s.consumers, func(c *server.ConsumerInfo) bool { return c.Delivered.Consumer > 0 && now[s.id(c.Name)] == "" })
	})
}

// unsureInterest reports whether no figure says for which messages of a stream its consumers wait: two have a common subject, or one with a
// filter has unacknowledged messages.
func (o *flowOutcome) unsureInterest(stream string) bool {
	s, _ := changeFind(o.before, func(s changeStream) bool { return s.name() == stream })
	var seen []string
	for _, c := range s.consumers {
		if c.NumPending == 0 && c.NumAckPending == 0 {
			continue
		}
		filters := c.Config.FilterSubjects
		if filters == nil {
			filters = []string{cmp.Or(c.Config.FilterSubject, ">")}
		}
		if changeOverlap(seen, filters) || c.NumAckPending > 0 && filters[0] != ">" {
			return true
		}
		seen = append(seen, filters...)
	}
	return false
}

func (w *flowWorld) judge(c flowChange, o *flowOutcome) {
	w.counts["changes"]++
	w.counts["changes: "+c.kind]++
	w.counts["waiting messages that arrived"] += len(o.waiting) - len(o.missed())
	harms := w.harms(o)
	plan := o.plan
	if o.undone {
		plan = changeResult{}
	}
	for _, h := range harms {
		w.checkMark(h, plan)
	}
	for _, i := range plan.Items {
		w.checkFigures(i, o, harms)
	}
	w.checkGains(o)
	if len(harms) > 0 || o.interrupted {
		w.counts["harmful changes"]++
		if !o.refused {
			w.counts["harmful changes that needed no --force: "+c.kind]++
		}
		if c.undoes && !o.refused && slices.ContainsFunc(harms, func(h flowHarm) bool { return h.again }) {
			w.fail("an immediate revert delivers messages twice", "%s", c.kind)
		}
		return
	}
	w.counts[flowHarmless]++
	if !o.refused {
		return
	}
	why := c.kind
	if o.losesPosition() {
		why += ", which deletes a position"
	}
	w.counts[flowNeedless]++
	w.counts[flowNeedless+": "+why]++
	reason, _ := changeFind(o.plan.Items, changeItem.needsForce)
	w.target.Logf("seed %d: harmless, but refused: %s: %s: %s", w.seed, why, reason.Name, cmp.Or(reason.Measured, reason.Text))
	avoidable := func(i changeItem) bool {
		onlyBound := strings.Contains(i.Measured, "retention deletes up to") && o.unsureInterest(i.Name)
		neverRisked := strings.HasPrefix(i.Text, "the narrower filter deletes") // the manual excepts interest streams
		return i.needsForce() && !onlyBound && !neverRisked
	}
	if c.undoes && (!reason.needsForce() || slices.ContainsFunc(o.plan.Items, avoidable)) {
		w.fail("a harmless revert of a change without --force is refused: "+changeReason("error: "+reason.Text), "%s", c.kind)
	}
}

func (w *flowWorld) checkMark(h flowHarm, plan changeResult) {
	marks := slices.DeleteFunc(slices.Clone(plan.Items), func(i changeItem) bool {
		return i.Mark != "!" && !i.needsForce() || !slices.Contains(h.names, i.Name) || !flowMarks[h.kind].MatchString(i.Measured)
	})
	switch {
	case slices.ContainsFunc(marks, changeItem.needsForce):
		w.counts["messages "+h.kind+", marked as needing --force"]++
		deletes := func(i changeItem) bool {
			return i.needsForce() && strings.Contains(i.Measured, "narrower filter deletes")
		}
		h.givenUp = h.givenUp || slices.ContainsFunc(marks, deletes)
	case h.kind == "lost" && h.givenUp:
		w.counts["messages lost after the run that announced it"]++
	case len(marks) > 0 && h.kind == "lost" && len(h.processed) == 0:
		w.fail("a message that nobody has processed is lost without --force", "%d on %s, of %v", h.number, h.subject, h.names)
	case len(marks) > 0:
		w.counts["messages "+h.kind+", marked only by a note"]++
	default:
		w.counts[flowUnmarked]++
		w.fail("a message is "+h.kind+" without a mark", "%d on %s, of %v", h.number, h.subject, h.names)
	}
}

// flowFigure matches a number of messages, with the word before it and its adjective.
var flowFigure = regexp.MustCompile(`(?:(\w+) )??(up to |about )?(\d+) (\w+ )?message`)

// checkFigures compares the numbers of messages in an item with the real ones.
func (w *flowWorld) checkFigures(i changeItem, o *flowOutcome, harms []flowHarm) {
	for _, m := range flowFigure.FindAllStringSubmatch(strings.Replace(i.Measured, "nothing now", "0 messages", 1), -1) {
		verb, precision, adjective := m[1], cmp.Or(strings.TrimSpace(m[2]), "exact"), strings.TrimSpace(m[4])
		said := natstest.Must(strconv.Atoi(m[3]))(w.target)
		want, known := w.realFigure(i, verb, adjective, o, harms)
		if !known {
			continue
		}
		w.counts["figures compared: "+precision]++
		if precision == "exact" && said != want || precision == "up to" && said < want {
			w.fail("a figure is wrong: "+strings.Replace(m[0], m[3], "N", 1), "%s: %s: got %d, want %d", i.Name, i.Measured, said, want)
		}
	}
}

func (w *flowWorld) realFigure(i changeItem, verb, adjective string, o *flowOutcome, harms []flowHarm) (n int, known bool) {
	harmed := func(kind string) int {
		return flowCount(harms, func(h flowHarm) bool { return h.kind == kind && slices.Contains(h.names, i.Name) })
	}
	if words, n := w.handoverFigure(i, o); words != "" {
		w.counts["figures compared: "+strings.TrimSpace(words)]++
		return n, true
	}
	its := func(d flowDelivery) bool { return d.consumer == i.Name }
	stream, consumer, _ := strings.Cut(i.Name, "/")
	s, exists := o.before.named(stream)
	switch {
	case !exists:
		return 0, true
	case verb == "holds":
		return int(s.State.Msgs), true
	case adjective == "":
		return harmed("lost"), true
	case adjective == "processed":
		return harmed("repeated"), true
	case verb == "over": // a leftover passes over them, and no service has waited for them
		return 0, false
	case adjective == "stored":
		owner, _ := changeFind(w.policy.Services, func(s flowService) bool { return s.first() == consumer })
		_, started := w.caughtUp[owner.ID]
		return flowCount(w.gains(o), func(d flowDelivery) bool { return its(d) && o.arrived(d) }), started
	case flowMarks["stranded"].MatchString(i.Measured):
		return flowCount(o.missed(), its), true
	}
	if c, ok := s.consumer(consumer); ok && (i.Mark == "-" || len(harms) == 0) { // a leftover, which no service may read
		return int(c.NumPending) + c.NumAckPending, true
	}
	return 0, false
}

func flowCount[T any](items []T, fits func(T) bool) int {
	return len(items) - len(slices.DeleteFunc(slices.Clone(items), fits))
}

// checkRecovery checks that the revert of a removal gives the services what the removal has stranded.
func (w *flowWorld) checkRecovery(removal, revert *flowOutcome) {
	for _, d := range removal.missed() {
		s, _ := revert.old.service(d.service)
		_, returned := w.policy.service(d.service)
		if _, kept := s.line(d.stream); kept || !returned || !d.in(revert.before) {
			continue
		}
		w.counts["stranded messages looked for after a revert"]++
		if !d.processed[d.service] {
			w.fail("a message stays stranded after the revert", "%d of %s", d.number, d.consumer)
		}
	}
}
