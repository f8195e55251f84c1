package compare

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Gain is an allow with which a user of B reaches a subject that a user of A does not.
type Gain struct {
	Allow compile.Grant  // of B
	Deny  *compile.Grant // the deny of A that withholds the subject; nil if A would lack the subject without its denies too
}

// Grants returns what b gives beyond a, in the order of b. Both are the grants of one user in one account. If the wildcards overlap in
// too many ways to compare, every allow of b counts as a gain.
func Grants(a, b []compile.Grant) (gains []Gain) {
	if plainlyWithin(b, a) {
		return nil
	}
	found, err := excesses([]*subject.Permissions{permissionsOf(a)}, []*subject.Permissions{permissionsOf(b)})
	var index subject.Table[Excess]
	for _, e := range found {
		index.Add(e, e.Pattern)
	}
	for _, g := range b {
		switch {
		case g.Deny:
		case err != nil:
			gains = append(gains, Gain{Allow: g})
		default:
			gains = append(gains, gainsOf(g, index.Overlapping(g.Entry.Pattern), a)...)
		}
	}
	return gains
}

// plainlyWithin is a quick test that b gives no more than a: b adds no allow, and keeps every deny and every queue entry of a.
func plainlyWithin(b, a []compile.Grant) bool {
	type entry struct {
		subject.Entry
		dir  compile.Dir
		deny bool
	}
	key := func(g compile.Grant) entry { return entry{g.Entry, g.Dir, g.Deny} }
	inA := slice.Group(a, key)
	inB := slice.Group(b, key)
	addsAllow := func(g compile.Grant) bool { return !g.Deny && inA[key(g)] == nil }
	liftsLimit := func(g compile.Grant) bool { return (g.Deny || g.Entry.Queue != "") && inB[key(g)] == nil }
	return !slices.ContainsFunc(b, addsAllow) && !slices.ContainsFunc(a, liftsLimit)
}

// permissionsOf returns the grants as a credential carries them, with the closing denies. A server lets a subscribe allow of foo.* admit
// deeper subjects too, so the compiler closes it with a deny of foo.*.>.
func permissionsOf(grants []compile.Grant) *subject.Permissions {
	closed, _ := compile.Close(grants) // the compiler reports an entry that cannot be closed, which then counts as open
	p := &subject.Permissions{}
	for _, g := range closed {
		list := p.List(dirOf(g))
		if g.Deny {
			list.Deny = append(list.Deny, g.Entry)
		} else {
			list.Allow = append(list.Allow, g.Entry)
		}
	}
	p.Pub.AllowNone = len(p.Pub.Allow) == 0
	p.Sub.AllowNone = len(p.Sub.Allow) == 0
	return p
}

func dirOf(g compile.Grant) subject.Dir {
	if g.Dir == compile.Pub {
		return subject.Pub
	}
	return subject.Sub
}

// gainsOf returns the gains of one allow of B. near has the excesses that overlap it: the subjects that only B reaches. gainsOf returns one gain
// for each deny of a that withholds some of these subjects, and one gain without a deny if a never allowed some of them.
func gainsOf(allow compile.Grant, near []Excess, a []compile.Grant) (gains []Gain) {
	for _, e := range near {
		part, reaches := e.part(allow, allow.Entry.Pattern)
		if !reaches {
			continue
		}
		var denied, allowed []subject.Pattern
		for i, g := range a {
			if _, applies := e.part(g, part); applies && g.Deny {
				denied = append(denied, g.Entry.Pattern)
				gains = addGain(gains, Gain{Allow: allow, Deny: &a[i]})
			} else if applies {
				allowed = append(allowed, g.Entry.Pattern)
			}
		}
		switch {
		case !e.coveredBy(part, allowed): // a never allowed some of the part
			gains = addGain(gains, Gain{Allow: allow})
		case !e.coveredBy(part, denied): // a allowed all of it, and the denies that match do not explain why a lacks it
			gains = addGain(gains, Gain{Allow: allow, Deny: e.denyOfSubscription(part, a)})
		}
	}
	return gains
}

// denyOfSubscription returns a deny of a that withholds a part of the excess without matching it, or nil. The server checks the text of a
// subscription, so a deny of "*" also refuses a subscription to ">".
func (e Excess) denyOfSubscription(part subject.Pattern, a []compile.Grant) *compile.Grant {
	var kept []compile.Grant // take away the subscribe denies, last first, until a reaches the part
	for i := len(a) - 1; i >= 0; i-- {
		if !a[i].Deny || dirOf(a[i]) != subject.Sub {
			kept = append(kept, a[i])
			continue
		}
		allow, _ := reach(permissionsOf(slices.Concat(a[:i], kept)), e.Dir, e.WitnessQueue)
		if e.coveredBy(part, allow) {
			return &a[i]
		}
	}
	return nil
}

// coveredBy reports whether the patterns match every subject of part that is not an exception of the excess.
func (e Excess) coveredBy(part subject.Pattern, patterns []subject.Pattern) bool {
	return subject.CoveredBy(part, slices.Concat(e.Except, patterns))
}

// addGain adds a gain, unless there is one with the same deny already.
func addGain(gains []Gain, g Gain) []Gain {
	if slices.ContainsFunc(gains, func(had Gain) bool { return had.Deny == g.Deny }) {
		return gains
	}
	return append(gains, g)
}

// part returns the subjects of the excess that lie in a pattern and that a grant applies to, and whether there are any.
func (e Excess) part(g compile.Grant, within subject.Pattern) (subject.Pattern, bool) {
	inQueue := g.Entry.Queue == "" || (e.Queue != "" && subject.Pattern(g.Entry.Queue).Matches(e.WitnessQueue))
	if dirOf(g) != e.Dir || !inQueue {
		return "", false
	}
	part, overlaps := subject.Intersect(g.Entry.Pattern, e.Pattern)
	if overlaps {
		part, overlaps = subject.Intersect(part, within)
	}
	return part, overlaps && !subject.CoveredBy(part, e.Except)
}
