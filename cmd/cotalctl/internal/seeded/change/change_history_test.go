//go:build integration

package change

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file has the steps of a history as plain data, and draws them.

// changeStep has exactly one field set. A step that does not fit the state of the server does nothing, so any step can be deleted.
type changeStep struct {
	Apply    *changeApply
	Open     *changeOpen
	Mint     *changeMint
	Stranger *changeStranger
	Publish  bool // store a message on every subject
}

type changeApply struct {
	Policy  changePolicy
	Retries []string // what the operator tries, in this order, while apply exits with 3
}

// The retries. Each but the first two adds a flag, which then stays.
const (
	changeAgain           = "again"
	changeDeleteByHand    = "delete by hand"
	changeForce           = "--force"
	changeForceOnly       = "--force-only"
	changeAdopt           = "--adopt"
	changeDeleteConsumers = "--delete-consumers"
)

// changeOpen makes the users of a profile use a line: they subscribe, or create a consumer.
type changeOpen struct {
	Profile string
	Line    changeLine
	Style   changeStyle
}

type changeStyle struct{ Push, Durable bool }

// changeMint makes a credential that the policy does not list.
type changeMint struct {
	Profile   string
	Values    changeValues
	Elsewhere bool // with --nsc, it is signed in another copy of the store
}

// changeStranger is a stream, or a consumer if Consumer is set, that is made outside the policy.
type changeStranger struct {
	Account  int // index among the accounts of the server
	Stream   string
	Consumer string
	Filter   string // the stream's subject, or the consumer's filter
	Style    changeStyle
	Tuned    bool // with settings that are not the defaults
}

func (s changeStyle) String() string {
	switch {
	case s.Push && s.Durable:
		return "push durable"
	case s.Durable:
		return "pull durable"
	case s.Push:
		return "watcher"
	}
	return "temporary pull consumer"
}

// activity draws what clients and the stranger do between two runs of apply.
func (d *changeDice) activity(p changePolicy) (steps []changeStep) {
	for d.chance(45) {
		steps = append(steps, changeStep{Stranger: d.stranger(p)})
	}
	for _, f := range p.Profiles {
		if d.chance(12) {
			steps = append(steps, changeStep{Mint: &changeMint{Profile: f.Name, Values: d.values()}})
		}
		lines := f.Lines
		if f.Admin {
			lines = []changeLine{d.line(p, f)}
		}
		for _, l := range lines {
			if (l.Op == "subscribe" || l.reads() && !l.provided()) && d.chance(40) {
				steps = append(steps, changeStep{Open: &changeOpen{f.Name, l, d.style(l)}})
			}
		}
	}
	if d.chance(70) {
		steps = append(steps, changeStep{Publish: true})
	}
	return steps
}

// subscribers draws subscriptions to a whole line or to one of its subjects, which a narrower line may still allow.
func (d *changeDice) subscribers(p changePolicy) (steps []changeStep) {
	for _, f := range p.Profiles {
		subjects := slices.DeleteFunc(slices.Clone(changeSubjects), func(subject string) bool { return !f.anyHolder().maySubscribe(subject) })
		for _, l := range f.Lines {
			if l.Op == "subscribe" {
				subjects = append(subjects, l.Filters...)
			}
		}
		if len(subjects) > 0 && d.chance(50) {
			line := changeLine{Op: "subscribe", Filters: []string{changePick(d, subjects...)}}
			steps = append(steps, changeStep{Open: &changeOpen{Profile: f.Name, Line: line}})
		}
	}
	return steps
}

func (d *changeDice) style(l changeLine) changeStyle {
	switch l.Op {
	case "consume":
		return changeStyle{Push: d.chance(30), Durable: true}
	case "read":
		return changeStyle{Push: d.chance(35), Durable: d.chance(10)}
	}
	return changeStyle{Push: true}
}

func (d *changeDice) stranger(p changePolicy) *changeStranger {
	s := &changeStranger{Account: changePick(d, 0, 0, 0, 1), Stream: changePick(d, "B", "C", "C", "KV_l"), Tuned: d.chance(50)}
	makesStream := d.chance(30)
	if !makesStream && len(p.Stores) > 0 && d.chance(85) {
		s.Stream = changePick(d, p.Stores...).stream()
	}
	root := strings.ToLower(s.Stream)
	if bucket, ok := strings.CutPrefix(s.Stream, "KV_"); ok {
		root = "$KV." + bucket
	}
	if s.Filter = root + ".>"; !makesStream {
		s.Consumer, s.Filter = changePick(d, "w", "w", "z", "p", "q", "ops"), changePick(d, "", root+".x.>", root+".y.>")
		s.Style = changeStyle{Push: d.chance(30), Durable: d.chance(75)}
	}
	return s
}

func (d *changeDice) apply(p changePolicy) changeStep {
	a := &changeApply{Policy: p}
	if d.chance(40) {
		a.Retries = []string{changeAgain}
	}
	more := []string{changeForce, changeAdopt, changeDeleteConsumers, changeDeleteByHand}
	d.Shuffle(len(more), func(i, j int) { more[i], more[j] = more[j], more[i] })
	a.Retries = append(a.Retries, slices.DeleteFunc(more, func(string) bool { return d.chance(20) })...)
	return changeStep{Apply: a}
}

func (o changeOpen) String() string {
	if o.Line.Op == "subscribe" {
		return fmt.Sprintf("the users of %s subscribe to %s", o.Profile, o.Line.yaml())
	}
	return fmt.Sprintf("the users of %s open a %s for %s %s", o.Profile, o.Style, o.Line.Op, o.Line.yaml())
}

func (s changeStranger) String() string {
	text := fmt.Sprintf("stream %s on %s", s.Stream, s.Filter)
	if s.Consumer != "" {
		text = fmt.Sprintf("%s %s/%s with filter %q", s.Style, s.Stream, s.Consumer, s.Filter)
	}
	if s.Tuned {
		text += " and its own settings"
	}
	return fmt.Sprintf("the stranger makes the %s in server account %d", text, s.Account)
}

func (v changeValues) pairs() (out []string) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		out = append(out, name+"="+strings.Join(v[name], ","))
	}
	return out
}

// changeDiff shows a policy on indented lines. It marks the lines that an edit adds, and puts those that it removes at the end.
func changeDiff(before, after string) (text string) {
	old, now := slices.Collect(strings.Lines(before)), slices.Collect(strings.Lines(after))
	add := func(mark, line string) { text += "\n    " + mark + " " + strings.TrimSuffix(line, "\n") }
	for _, line := range now {
		if before == "" || slices.Contains(old, line) {
			add("   ", line)
		} else {
			add("new", line)
		}
	}
	for _, line := range old {
		if !slices.Contains(now, line) {
			add("was", line)
		}
	}
	return text
}
