//go:build integration

package change

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// This file has the histories of TestChangeFlow in which workers hand subjects to each other, in the middle of their backlog.

// flowHandovers change which consumer has which subjects of one stream.
var flowHandovers = []flowEditKind{
	{"move a subject", 100, (*flowEdit).moveSubject},
	{"split a worker", 60, (*flowEdit).splitWorker},
	{"merge workers", 60, (*flowEdit).mergeWorkers},
	{"add a subject to a line", 100, (*flowEdit).addSubject},
}

// workersPolicy has a work queue and another stream. Each has two workers, and a subject that nobody reads.
func (d *flowDice) workersPolicy() flowPolicy {
	p := flowPolicy{Accounts: []string{"one"}, Streams: []changeStore{d.newStream(""), d.newStream("")}}
	p.Streams[0].Settings["retention"] = "workqueue"
	p.Streams[1].Settings["retention"] = changePick(d.changeDice, "limits", "interest")
	p.Services = []flowService{d.newService(p.Streams[0]), d.newService(p.Streams[0]), d.newService(p.Streams[0])}
	for i := range p.Services {
		p.Services[i].Lines = nil
	}
	for i := range p.Streams {
		s := &p.Streams[i]
		s.Subjects = append(s.Subjects, d.name("t."))
		p.Services[i].setSubjects(s.Name, s.Subjects[:2], true)
		p.Services[i+1].setSubjects(s.Name, s.Subjects[2:3], d.chance(70))
	}
	return p
}

func (s *flowService) setSubjects(stream string, subjects []string, provided bool) {
	s.dropLine(stream)
	s.addLine(changeLine{Op: "consume", Store: stream, Filters: slices.Compact(slices.Sorted(slices.Values(subjects))),
		NoCreate: provided || len(subjects) > 1})
}

func (e *flowEdit) subjectsOf(s *flowService) []string {
	return slices.DeleteFunc(slices.Clone(e.stream.Subjects), func(subject string) bool { return !s.reads(e.stream.Name, subject) })
}

func (e *flowEdit) give(s *flowService, subjects ...string) {
	l, _ := s.line(e.stream.Name)
	s.setSubjects(e.stream.Name, append(e.subjectsOf(s), subjects...), l.provided())
}

// takeSubject removes one of the service's subjects, unless it is the last.
func (e *flowEdit) takeSubject() (subject string, ok bool) {
	subjects := e.subjectsOf(e.svc)
	if len(subjects) < 2 {
		return "", false
	}
	subject = changePick(e.dice.changeDice, subjects...)
	l, _ := e.svc.line(e.stream.Name)
	e.svc.setSubjects(e.stream.Name, flowWithout(subjects, subject), l.provided())
	return subject, true
}

// colleague draws another reader of the stream. It returns nil if there is none.
func (e *flowEdit) colleague() *flowService {
	for _, i := range e.dice.Perm(len(e.Services)) {
		if other := &e.Services[i]; other != e.svc && len(e.subjectsOf(other)) > 0 {
			return other
		}
	}
	return nil
}

func (e *flowEdit) moveSubject() {
	heir := e.colleague()
	if heir == nil {
		return
	}
	if subject, ok := e.takeSubject(); ok {
		e.give(heir, subject)
	}
}

func (e *flowEdit) splitWorker() {
	if subject, ok := e.takeSubject(); ok {
		heir := e.dice.newService(*e.stream)
		heir.setSubjects(e.stream.Name, []string{subject}, e.dice.chance(70))
		e.Services = append(e.Services, heir)
	}
}

func (e *flowEdit) mergeWorkers() {
	heir := e.colleague()
	subjects := e.subjectsOf(e.svc)
	if heir == nil || len(subjects) == 0 {
		return
	}
	e.give(heir, subjects...)
	e.svc.dropLine(e.stream.Name)
	if len(e.svc.Lines) == 0 {
		e.dropService(e.svc.ID)
	}
}

func (e *flowEdit) addSubject() {
	has := e.subjectsOf(e.svc)
	if others := flowWithout(e.stream.Subjects, has...); len(has) > 0 && len(others) > 0 {
		e.give(e.svc, changePick(e.dice.changeDice, others...))
	}
}

// flowJob is a message that a worker has got, and has neither acknowledged nor given back.
type flowJob struct {
	flowDelivery
	raw     *nats.Msg
	account string
	since   time.Time
}

func (w *flowWorld) inProgress(d flowDelivery) bool { return slices.ContainsFunc(w.jobs, d.isJob) }

func (d flowDelivery) isJob(j flowJob) bool { return d.same(j.flowDelivery) }

// workPartly processes some of the messages that wait on each line. On a work queue, the last one may stay unacknowledged.
func (w *flowWorld) workPartly(s flowService) {
	c := w.connection(s)
	state := w.state()
	for _, l := range s.Lines {
		ready := flowCount(w.waiting(s, state), func(d flowDelivery) bool { return d.stream == l.Store && !w.inProgress(d) })
		if ready == 0 {
			continue
		}
		for left := 1 + w.dice.IntN(ready); left > 0; left-- {
			raw := c.pullOne(l.Store, s.first())
			if raw == nil {
				w.stop("a worker does not get a waiting message", "%s, from %s", s.Name, l.Store)
			}
			d := w.take(s, raw)
			if left == 1 && d.queued && w.dice.chance(40) {
				w.note("%s leaves %d unacknowledged", s.Name, d.number)
				w.counts["messages left unacknowledged"]++
				w.jobs = append(w.jobs, flowJob{d, raw, c.account, time.Now()})
				break
			}
			w.note("%s processes only %d", s.Name, d.number)
			d.process()
			flowAcknowledge(c, []*nats.Msg{raw}, "+ACK")
		}
	}
}

// timeOutJobs does at once what the end of ack_wait would do.
func (w *flowWorld) timeOutJobs() {
	for _, j := range w.jobs {
		w.note("%d times out at %s", j.number, j.consumer)
		flowAcknowledge(w.outsider(j.account), []*nats.Msg{j.raw}, "-NAK")
	}
	w.jobs = nil
}

// flowOverlap matches the refusal of a filter that another consumer of a work queue still has, and the name of that one.
var flowOverlap = regexp.MustCompile(`overlaps that of (\w+); --delete-consumers`)

// clientInTheWay reports whether a run asks for --delete-consumers. A revert must not need that for a consumer that apply has widened.
func (w *flowWorld) clientInTheWay(c flowChange, r changeResult) bool {
	i, found := changeFind(r.Items, func(i changeItem) bool { return flowOverlap.MatchString(i.Text) })
	if !found {
		return false
	}
	w.counts["changes that need --delete-consumers"]++
	stream, _, _ := strings.Cut(i.Name, "/")
	name := flowOverlap.FindStringSubmatch(i.Text)[1]
	s, _ := changeFind(w.policy.Services, func(s flowService) bool { return s.first() == name })
	if l, _ := s.line(stream); l.provided() && c.next.yaml() == w.previous.yaml() {
		w.fail("a revert is refused because of a consumer that apply has widened", "%s/%s", stream, name)
	}
	return true
}

// noteWarnings records the unacknowledged messages of the consumers that need --force because something comes again.
func (w *flowWorld) noteWarnings(plan changeResult) {
	for _, m := range w.messages {
		for _, s := range w.policy.Services {
			warns := func(i changeItem) bool {
				return i.Name == s.delivery(m).consumer && i.needsForce() && flowTwice.MatchString(i.Text)
			}
			m.mayRepeat = m.mayRepeat || m.taken[s.ID] && slices.ContainsFunc(plan.Items, warns)
		}
	}
}

var flowTwice = regexp.MustCompile(`again|twice`)

// revertMidway lets the services read a part of what they have after a change, and then reverts it.
func (w *flowWorld) revertMidway(c flowChange, o *flowOutcome) {
	w.counts["reverted in the middle of a backlog: "+c.kind]++
	w.jobs = slices.DeleteFunc(w.jobs, func(j flowJob) bool {
		_, takenBack := o.plan.says(j.consumer, flowInterrupts)
		return takenBack
	})
	w.bindAll(w.policy.Services)
	state := w.state()
	for _, d := range w.gains(o) {
		d.due[d.service] = w.mustFetch(d) || w.pending(d, state)
	}
	for _, s := range w.policy.Services {
		if w.dice.chance(75) {
			w.workPartly(s)
		}
	}
	w.change(w.revert("in the middle of a backlog", false))
}
