package reference

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// naming formats names of one kind, such as "Profile". Use [links] if the page has a heading for each name, and [plain] otherwise.
type naming func(kind string, names []string) string

func plain(_ string, names []string) string { return strings.Join(names, ", ") }

// phrases collects the parts of an invariant's summary.
type phrases []string

// add appends a formatted phrase, unless text is empty.
func (p *phrases) add(format, text string) {
	if text != "" {
		*p = append(*p, fmt.Sprintf(format, text))
	}
}

// about summarizes an invariant without its profiles: first the subjects, then the requirements.
func about(i *contract.Invariant, names naming) []string {
	var out phrases
	out.add("%s", codes(templates(i.Families)))
	out.add("verb %s", codes(i.AllVerbs()))
	out.add("on %s", names("Resource", i.On))
	for _, action := range sorted.Keys(i.Owners) {
		out.add(code(action)+" by %s", names("Profile", i.Owners[action]))
	}
	for _, at := range slices.Sorted(maps.Keys(i.Tokens)) {
		out.add("token %s", fmt.Sprintf("%d is %s", at, code(i.Tokens[at])))
	}
	pinned := i.Pinned
	if i.Token > 0 && len(pinned) == 0 {
		pinned = []int{i.Token}
	}
	for _, at := range pinned {
		out.add("token %s", fmt.Sprint(at))
	}
	out.add("queue %s", code(i.Queue.String()))
	out.add("class %s", code(i.Class))
	out.add("%s", i.Direction)
	out.within(i, names)
	out.between(i.Between, names)
	out.limits(i)
	return out
}

// within adds the bounds of a confined invariant.
func (p *phrases) within(i *contract.Invariant, names naming) {
	for _, b := range i.Within {
		if len(b.Verbs) > 0 {
			p.add("within verb %s", codes(b.Verbs))
			p.add("on %s", names("Resource", b.On))
			continue
		}
		text := code(b.Family.String())
		if !b.Queue.IsZero() {
			text += " in queue " + code(b.Queue.String())
		}
		p.add("within %s", text+forEachIf(b.Each, b.When))
	}
	if i.Kind == contract.Confined && len(i.Within) == 0 {
		p.add("%s", "nothing")
	}
}

// between adds the two sides of a disjoint invariant.
func (p *phrases) between(sides []contract.Side, names naming) {
	for n, side := range sides {
		if n == 1 {
			p.add("%s", "apart from")
		}
		for _, t := range side.Publish {
			p.add("publish %s", code(t.String()))
		}
		for _, t := range side.Subscribe {
			p.add("subscribe %s", code(t.String()))
		}
		p.add("verb %s", codes(side.Verbs))
		p.add("on %s", names("Resource", side.On))
	}
}

// limits adds the required settings, lifetimes, sizes and accounts, and the exception.
func (p *phrases) limits(i *contract.Invariant) {
	for _, key := range sorted.Keys(i.Settings) {
		value := contract.Readable(key, i.Settings[key])
		if value == nil {
			value = "none"
		}
		p.add("%s", code(fmt.Sprintf("%s: %v", key, value)))
	}
	if i.MinAge > 0 {
		p.add("a `max_age` of at least %s", i.MinAge.String())
	}
	p.add("bytes of %s", codes(i.Classes))
	p.add("protects %s", codes(i.Protect))
	if i.Max > 0 {
		p.add("at most %s", i.Max.String())
	}
	p.add("trust %s", code(i.Trust))
	if i.Bytes > 0 {
		p.add("at most %s bytes", fmt.Sprint(i.Bytes))
	}
	p.add("account %s", codes(i.Places()))
	p.add("for %s", codes(i.Why))
	p.add("except rows with the exception %s", code(i.Exception))
	p.add("topology %s", codes(i.Topologies))
}
