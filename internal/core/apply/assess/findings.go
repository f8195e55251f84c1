package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

const (
	waitingMessage   = "waiting message"
	storedMessage    = "stored message"
	processedMessage = "processed message"
	unackedMessage   = "unacknowledged message"
)

// mostNames is how many names a plan lists in one line, and how many consumers of one line it lists singly.
const mostNames = 20

// finding is what happens to one consumer.
type finding struct {
	fate
	consumer string
	amount   Amount
}

// fate is the part of a finding that all consumers of one line share.
type fate struct {
	line, cause string
	readers     string // the profiles that had the line, joined by commas
	ofGrants    bool
	effect      apply.Effect
	text        string // %s stands for the messages, if there is a noun
	noun        string
}

type findings []finding

// count adds a finding about some messages, unless there are none.
func (f *findings) count(d delivery, effect apply.Effect, n Amount, noun, text string) {
	if n.N > 0 {
		*f = append(*f, finding{d.fate(effect, noun, text), d.name, n})
	}
}

// say adds a finding without a figure.
func (f *findings) say(d delivery, effect apply.Effect, text string) {
	*f = append(*f, finding{fate: d.fate(effect, "", text), consumer: d.name})
}

// bound turns every figure into an upper bound.
func (f findings) bound() {
	for i := range f {
		f[i].amount.Bound = true
	}
}

func (d delivery) fate(effect apply.Effect, noun, text string) fate {
	f := fate{line: cmp.Or(d.group, d.name), ofGrants: d.step == nil, effect: effect, text: text, noun: noun}
	if lines := slices.Concat(d.was, d.is); len(lines) > 0 {
		f.line = lines[0].Name
	}
	f.readers = strings.Join(sorted.Set(slice.Map(d.was, func(l Line) string { return l.Profile })), ",")
	f.cause = fmt.Sprint(f.line, Reach(d.is), d.beside)
	return f
}

// items returns the findings about the consumers of a stream. Many with the same fate become one item, with the name in their line.
func (f findings) items(stream string) (items []apply.Item) {
	alike := slice.Group(f, func(one finding) fate { return one.fate })
	for _, one := range f {
		switch all := alike[one.fate]; {
		case len(all) <= mostNames:
			items = append(items, one.item(apply.KindConsumer, stream+"/"+one.consumer))
		case one == all[0]:
			for _, other := range all[1:] {
				one.amount.N += other.amount.N
				one.amount.Bound = one.amount.Bound || other.amount.Bound
			}
			item := one.item(apply.KindConsumer, stream+"/"+one.line)
			item.Measured = cmp.Or(item.Measured, item.Text) + " (" + textfmt.Count(len(all), "consumer") + ")"
			items = append(items, item)
		}
	}
	return items
}

func (f finding) item(kind, name string) apply.Item {
	item := apply.Item{Mark: apply.Look, Kind: kind, Name: name, Effect: f.effect, Text: f.text, OfGrants: f.ofGrants, Cause: f.cause, Readers: f.readers}
	if f.noun != "" {
		item.Messages = &f.amount.N
		item.Text = strings.Replace(f.text, "%s", f.noun+"s", 1)
		item.Measured = strings.Replace(f.text, "%s", f.amount.Of(f.noun), 1)
		item.Measured = strings.Replace(item.Measured, "message lose their", "message loses its", 1)
	}
	return item
}
