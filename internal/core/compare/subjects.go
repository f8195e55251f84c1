package compare

import (
	"errors"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// region is the subjects that match a pattern and none of the exceptions.
type region struct {
	pattern subject.Pattern
	except  []subject.Pattern
}

// without returns the region with more exceptions, or nothing if that leaves no subject.
func (r region) without(more ...subject.Pattern) []region {
	out, kept := region{pattern: r.pattern}, subject.TableOf(nil)
	for _, p := range slices.Concat(r.except, more) {
		if both, ok := subject.Intersect(p, r.pattern); ok && !subject.CoveredBy(both, kept.Overlapping(both)) {
			out.except = append(out.except, both)
			kept.Add(both, both)
		}
	}
	if subject.CoveredBy(out.pattern, out.except) {
		return nil
	}
	return []region{out}
}

// within returns the part of the region that matches p, if there is one.
func (r region) within(p subject.Pattern) []region {
	if both, ok := subject.Intersect(p, r.pattern); ok {
		return region{both, r.except}.without() // trims the exceptions to the narrower pattern
	}
	return nil
}

// subtract removes the subjects that are allowed and not denied.
func subtract(from []region, allow, deny []subject.Pattern) (rest []region) {
	allows := subject.TableOf(allow)
	denies := subject.TableOf(deny)
	for _, r := range from {
		if allows.Covering(r.pattern) == nil { // keep what no allow matches
			near := allows.Overlapping(r.pattern)
			if len(near) == 0 {
				rest = append(rest, r)
				continue
			}
			rest = append(rest, r.without(near...)...)
		}
		for _, p := range denies.Overlapping(r.pattern) { // and keep what is denied
			rest = append(rest, r.within(p)...)
		}
	}
	return rest
}

// reach returns the subjects that a user can publish, or receive in a queue group ("" for none): those that match allow and do not match deny.
func reach(p *subject.Permissions, dir subject.Dir, queue string) (allow, deny []subject.Pattern) {
	list := p.List(dir)
	applies := func(e subject.Entry) bool {
		if dir == subject.Pub || e.Queue == "" {
			return true
		}
		return queue != "" && subject.Pattern(e.Queue).Matches(queue)
	}
	for _, e := range list.Deny {
		if applies(e) {
			deny = append(deny, e.Pattern)
		}
	}
	if list.Open() { // no allow list restricts it
		return []subject.Pattern{">"}, deny
	}
	// If an allow with a queue matches a subject, the allows without one admit no queue group to it. For them, it acts like a deny.
	refused := slices.Clone(deny)
	for _, e := range list.Allow {
		if e.Queue != "" && queue != "" {
			refused = append(refused, e.Pattern)
		}
	}
	deniesWithoutQueue := subject.TableOf(refused).Overlapping
	denies := subject.TableOf(deny).Overlapping
	for _, e := range list.Allow {
		switch {
		case dir == subject.Pub:
			allow = append(allow, e.Pattern)
		case e.Queue == "":
			allow = append(allow, widestSubscription(e.Pattern, deniesWithoutQueue(e.Pattern))...)
		case applies(e):
			allow = append(allow, widestSubscription(e.Pattern, denies(e.Pattern))...)
		}
	}
	return allow, deny
}

// widestSubscription returns the broadest subscription that an entry allows, if any. The server checks a subscription as literal text, so
// it accepts a wildcard wherever it accepts a token that no list names. The shortest accepted subject is the broadest.
func widestSubscription(entry subject.Pattern, refused []subject.Pattern) []subject.Pattern {
	text, ok := subject.WitnessOutside(entry, refused) // the shortest subject that entry matches and refused does not
	if !ok {
		return nil
	}
	tokens := entry.Tokens()
	if last := len(tokens) - 1; tokens[last] == ">" { // spell ">" as one "*" for each token that text has in its place
		tokens = append(tokens[:last], slices.Repeat([]string{"*"}, subject.Pattern(text).NumTokens()-last)...)
	}
	return []subject.Pattern{subject.Widen(subject.Pattern(strings.Join(tokens, ".")))}
}

// MaxRegions bounds the work for lists whose wildcards overlap in very many ways.
const MaxRegions = 4096

// ErrTooComplex says that a comparison was given up. Its result is then incomplete.
var ErrTooComplex = errors.New("its wildcards overlap in too many ways to compare")

// queueClasses splits all queue names into regions, so that no entry distinguishes two names of one region. The most general comes first.
func queueClasses(sets []*subject.Permissions) ([]region, error) {
	classes := []region{{pattern: ">", except: []subject.Pattern{"_sys_"}}} // the server keeps _sys_ for itself
	seen := map[string]bool{"": true}                                       // an entry without a queue splits nothing
	for _, p := range sets {
		for _, e := range slices.Concat(p.Sub.Allow, p.Sub.Deny) {
			if seen[e.Queue] {
				continue
			}
			var split []region
			for _, c := range classes {
				split = append(append(split, c.without(subject.Pattern(e.Queue))...), c.within(subject.Pattern(e.Queue))...)
			}
			classes = split
			seen[e.Queue] = true
			if len(classes) > MaxRegions {
				return nil, ErrTooComplex
			}
		}
	}
	return classes, nil
}

// Excess is a set of subjects that one side can publish or receive, and the other cannot.
type Excess struct {
	Dir     subject.Dir
	Pattern subject.Pattern
	Except  []subject.Pattern
	Queue   subject.Pattern // the queue groups in which the subjects can be received; "" for a plain subscription

	Witness      string // one of the subjects
	WitnessQueue string // one of the queue groups
}

// Subjects lists the subjects that any set in next can publish or receive and no set in old can.
func Subjects(old, next []*subject.Permissions) ([]Excess, error) {
	all, err := excesses(old, next)
	return widest(all), err
}

// excesses is [Subjects] with an entry for each class of queue groups, even if another entry contains it.
func excesses(old, next []*subject.Permissions) (all []Excess, err error) {
	classes, err := queueClasses(slices.Concat(old, next))
	// Compare each way to use a subject: publish, subscribe, and subscribe in each class of queue groups. One name stands for its class.
	ways := []Excess{{Dir: subject.Pub}, {Dir: subject.Sub}}
	for _, c := range classes {
		name, _ := subject.WitnessOutside(c.pattern, c.except)
		ways = append(ways, Excess{Dir: subject.Sub, Queue: c.pattern, WitnessQueue: name})
	}
	for _, e := range ways {
		var reserved []subject.Pattern
		if e.Dir == subject.Pub {
			reserved = []subject.Pattern{"_GR_.>", "$GR.>"} // replies over gateways, which a server refuses from every client
		}
		regions, ok := onlyIn(next, old, e.Dir, e.WitnessQueue)
		if !ok {
			return all, ErrTooComplex
		}
		for _, r := range regions {
			e.Pattern = r.pattern
			e.Except = r.except
			e.Witness, ok = subject.WitnessOutside(r.pattern, slices.Concat(r.except, reserved))
			if ok {
				all = append(all, e)
			}
		}
	}
	return all, err
}

// widest drops each excess that another one contains. Among equal ones it keeps the first.
func widest(all []Excess) (out []Excess) {
	var index subject.Index
	kept := make([]bool, len(all))
	for i, c := range all {
		near := index.Overlapping(c.Pattern)
		if slices.ContainsFunc(near, func(j int) bool { return kept[j] && c.partOf(all[j]) }) {
			continue
		}
		for _, j := range near {
			kept[j] = kept[j] && !all[j].partOf(c)
		}
		kept[i] = true
		index.Add(c.Pattern, i)
	}
	for i, c := range all {
		if kept[i] {
			out = append(out, c)
		}
	}
	return out
}

// onlyIn returns the subjects that one of these reaches and none of the others does. ok is false if that takes too many regions.
func onlyIn(these, others []*subject.Permissions, dir subject.Dir, queue string) (regions []region, ok bool) {
	for _, p := range these {
		allow, deny := reach(p, dir, queue)
		denies := subject.TableOf(deny).Overlapping
		for _, pattern := range allow {
			regions = append(regions, region{pattern, denies(pattern)}.without()...)
		}
	}
	most := len(regions) + MaxRegions
	for _, p := range others {
		allow, deny := reach(p, dir, queue)
		if regions = subtract(regions, allow, deny); len(regions) > most {
			return nil, false
		}
	}
	return regions, true
}

// partOf reports whether o already names all subjects of c, without a queue group or for the same groups.
func (c Excess) partOf(o Excess) bool {
	coversQueues := o.Queue == "" || (c.Queue != "" && subject.Covers(o.Queue, c.Queue))
	if c.Dir != o.Dir || !coversQueues {
		return false
	}
	if !o.Pattern.Matches(c.Witness) { // a quick test with one subject
		return false
	}
	rest := subtract([]region{{c.Pattern, c.Except}}, []subject.Pattern{o.Pattern}, o.Except)
	return len(rest) == 0
}
