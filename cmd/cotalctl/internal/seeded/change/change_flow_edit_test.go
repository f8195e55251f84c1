//go:build integration

package change

import (
	"fmt"
	"slices"
	"strings"
)

// This file draws the policies of TestChangeFlow and TestJudge, and their edits.

type flowDice struct {
	*changeDice
	serial int
}

func (d *flowDice) name(prefix string) string {
	d.serial++
	return fmt.Sprint(prefix, d.serial)
}

func (d *flowDice) newStream(account string) changeStore {
	return changeStore{Name: d.name("S"), Account: account, Subjects: []string{d.name("t."), d.name("t."), d.name("t.")},
		Settings: map[string]string{"retention": changePick(d.changeDice, "limits", "limits", "interest", "workqueue")}}
}

func (d *flowDice) newLine(p flowPolicy, s changeStore) changeLine {
	l := changeLine{Op: "consume", Store: s.Name, NoCreate: d.chance(30)}
	subjects := p.holds(s)
	for _, i := range d.Perm(len(subjects))[:min(len(subjects), changePick(d.changeDice, 0, 0, 1, 1, 2))] {
		l.Filters = append(l.Filters, subjects[i])
	}
	slices.Sort(l.Filters)
	l.NoCreate = l.provided()
	return l
}

func (d *flowDice) topic() string { return changePick(d.changeDice, flowTopics...) }

func (d *flowDice) newService(p flowPolicy, s changeStore) flowService {
	name := d.name("p")
	return flowService{ID: d.serial, Name: name, Account: s.Account, Publish: d.topic(), Subscribe: d.topic(),
		Lines: []changeLine{d.newLine(p, s)}, Users: []string{"main", "spare"}[:1+d.IntN(2)]}
}

func (d *flowDice) firstPolicy() flowPolicy {
	for {
		p := flowPolicy{Accounts: []string{"one"}}
		second := ""
		if d.chance(50) {
			second = "two"
			p.Accounts = append(p.Accounts, second)
		}
		p.Streams = []changeStore{d.newStream(""), d.newStream(second)}
		p.Services = []flowService{d.newService(p, p.Streams[0]), d.newService(p, p.Streams[0]), d.newService(p, p.Streams[1])}
		if p.valid() {
			return p
		}
	}
}

// flowEdit is a copy of a policy, with the stream and the service that an edit is about.
type flowEdit struct {
	flowPolicy
	dice   *flowDice
	stream *changeStore
	svc    *flowService
}

type flowEditKind struct {
	kind   string
	chance int
	do     func(*flowEdit)
}

// flowEdits leave the policy as it is, or make it invalid, where they do not fit.
var flowEdits = []flowEditKind{
	{"rename with was", 50, func(e *flowEdit) { e.rename(e.svc.Was == "", e.svc.Name) }},
	{"rename with was, a second time", 100, func(e *flowEdit) { e.rename(e.svc.Was != "", e.svc.Was) }},
	{"rename without was", 35, func(e *flowEdit) { e.rename(true, "") }},
	{"split a stream", 55, (*flowEdit).split},
	{"merge streams", 100, (*flowEdit).merge},
	{"remove a service", 35, func(e *flowEdit) { e.dropService(e.svc.ID) }},
	{"remove a line", 60, func(e *flowEdit) { e.svc.dropLine(e.stream.Name) }},
	{"remove a stream", 25, func(e *flowEdit) { e.dropStream(e.stream.Name) }},
	{"remove an account", 50, (*flowEdit).dropAccount},
	{"set a limit", 70, (*flowEdit).limit},
	{"change the retention", 20, (*flowEdit).retention},
	{"change a filter", 90, (*flowEdit).filter},
	{"move a line", 90, (*flowEdit).moveLine},
	{"change a grant", 25, func(e *flowEdit) { e.svc.Publish, e.svc.Subscribe = e.dice.topic(), e.dice.topic() }},
	{"add a line", 90, func(e *flowEdit) { e.svc.addLine(e.dice.newLine(e.flowPolicy, *e.stream)) }},
	{"add a stream", 10, func(e *flowEdit) { e.Streams = append(e.Streams, e.dice.newStream(e.svc.Account)) }},
	{"add a service", 30, func(e *flowEdit) { e.Services = append(e.Services, e.dice.newService(e.flowPolicy, *e.stream)) }},
}

// nextPolicy draws an edit from one of some lists.
func (d *flowDice) nextPolicy(p flowPolicy, lists ...[]flowEditKind) (kind string, next flowPolicy) {
	for {
		edit := changePick(d.changeDice, changePick(d.changeDice, lists...)...)
		if !d.chance(edit.chance) {
			continue
		}
		e := &flowEdit{flowPolicy: changeCopy(p), dice: d}
		e.stream = &e.Streams[d.IntN(len(e.Streams))]
		e.svc = &e.Services[d.IntN(len(e.Services))]
		edit.do(e)
		if e.valid() && e.yaml() != p.yaml() {
			return edit.kind, e.flowPolicy
		}
	}
}

func (s *flowService) addLine(l changeLine) {
	if _, has := s.line(l.Store); !has {
		s.Lines = append(s.Lines, l)
	}
}

func (e *flowEdit) rename(fits bool, was string) {
	if fits {
		e.svc.Name = e.dice.name("p")
		e.svc.Was = was
	}
}

// split moves a subject to a new stream. Its readers follow it.
func (e *flowEdit) split() {
	if len(e.stream.Subjects) < 2 {
		return
	}
	moved := changePick(e.dice.changeDice, e.stream.Subjects...)
	part := changeCopy(*e.stream)
	part.Name = e.dice.name("S")
	part.Subjects = []string{moved}
	e.stream.Subjects = flowWithout(e.stream.Subjects, moved)
	for i := range e.Services {
		s := &e.Services[i]
		l, ok := s.line(e.stream.Name)
		if !ok || !changeMatches(moved, l.patterns()...) {
			continue
		}
		s.dropLine(l.Store)
		if len(l.Filters) != 1 {
			l.Filters = flowWithout(l.Filters, moved)
			s.addLine(l)
		}
		s.addLine(changeLine{Op: "consume", Store: part.Name, NoCreate: l.NoCreate})
	}
	e.Streams = append(e.Streams, part)
}

// merge gives the stream the subjects and the readers of another, which it removes.
func (e *flowEdit) merge() {
	other := changePick(e.dice.changeDice, e.Streams...)
	if other.Name == e.stream.Name || e.stream.Settings["mirror"] != "" || other.Account != e.stream.Account {
		return
	}
	e.stream.Subjects = append(e.stream.Subjects, other.Subjects...)
	for i, s := range e.Services {
		if l, ok := s.line(other.Name); ok {
			l.Store = e.stream.Name
			l.After = ""
			e.Services[i].addLine(l)
		}
	}
	e.dropStream(other.Name)
}

func (e *flowEdit) dropService(id int) {
	e.Services = slices.DeleteFunc(e.Services, func(s flowService) bool { return s.ID == id })
}

func (e *flowEdit) dropStream(name string) {
	e.Streams = slices.DeleteFunc(e.Streams, func(s changeStore) bool { return s.Name == name })
	for i := range e.Services {
		e.Services[i].dropLine(name)
		if e.Services[i].Keys["read"] == name {
			delete(e.Services[i].Keys, "read")
		}
	}
}

func (e *flowEdit) dropAccount() {
	e.Accounts = e.Accounts[:min(1, len(e.Accounts))]
	e.Exports = nil
	e.Streams = slices.DeleteFunc(e.Streams, func(s changeStore) bool { return s.Account != "" })
	e.Services = slices.DeleteFunc(e.Services, func(s flowService) bool { return s.Account != "" })
}

func (e *flowEdit) limit() {
	key, value, _ := strings.Cut(changePick(e.dice.changeDice, "max_msgs=2", "max_msgs=8", "max_msgs=500", "max_msgs_per_subject=1",
		"max_msgs_per_subject=4", "max_msgs_per_subject=50", "max_bytes=200", "max_bytes=1MiB", "max_age=1h", "max_age=2h"), "=")
	e.stream.Settings[key] = value
}

func (e *flowEdit) retention() {
	if other, ok := map[string]string{"limits": "interest", "interest": "limits"}[e.stream.Settings["retention"]]; ok {
		e.stream.Settings["retention"] = other
	}
}

func (e *flowEdit) filter() {
	next := e.dice.newLine(e.flowPolicy, *e.stream)
	for i, l := range e.svc.Lines {
		if l.Store == next.Store && (l.NoCreate || len(next.Filters) < 2) {
			e.svc.Lines[i].Filters = next.Filters
		}
	}
}

// moveLine hands a line to another service.
func (e *flowEdit) moveLine() {
	heir := &e.Services[e.dice.IntN(len(e.Services))]
	_, taken := heir.line(e.stream.Name)
	if l, ok := e.svc.line(e.stream.Name); ok && !taken {
		e.svc.dropLine(l.Store)
		l.Consumer = ""
		l.After = ""
		heir.addLine(l)
	}
}
