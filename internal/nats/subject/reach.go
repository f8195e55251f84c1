package subject

import (
	"iter"
	"slices"
)

// Dir is a direction of a permission set. The zero value is neither.
type Dir uint8

// The two directions.
const (
	Pub Dir = iota + 1
	Sub
)

// Dirs lists both directions.
var Dirs = [...]Dir{Pub, Sub}

// String is the direction as a JWT spells it.
func (d Dir) String() string { return [...]string{"", "pub", "sub"}[d] }

// Verb is the direction as a message spells it.
func (d Dir) Verb() string { return [...]string{"", "publish", "subscribe"}[d] }

// Grant is an entry together with the list that it belongs to.
type Grant struct {
	Entry
	Dir  Dir
	Deny bool
}

// Allow is a plain allow entry.
func Allow(d Dir, p Pattern) Grant { return Grant{Entry: Entry{Pattern: p}, Dir: d} }

// Wide returns the pattern, widened by [Widen] for a subscribe grant. It ignores denies.
func (g Grant) Wide() Pattern {
	if g.Dir == Sub {
		return Widen(g.Pattern)
	}
	return g.Pattern
}

// Open reports whether no allow list restricts the direction.
func (l *List) Open() bool { return len(l.Allow) == 0 && !l.AllowNone }

// List returns one direction.
func (p *Permissions) List(d Dir) *List {
	if d == Pub {
		return &p.Pub
	}
	return &p.Sub
}

// Len counts the entries of all four lists.
func (p *Permissions) Len() int {
	return len(p.Pub.Allow) + len(p.Pub.Deny) + len(p.Sub.Allow) + len(p.Sub.Deny)
}

// Allows yields the allow entries of the given directions. An open direction yields ">".
func (p *Permissions) Allows(dirs ...Dir) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for _, d := range dirs {
			if p.List(d).Open() && !yield(Allow(d, ">")) {
				return
			}
			for _, e := range p.List(d).Allow {
				if !yield(Grant{Entry: e, Dir: d}) {
					return
				}
			}
		}
	}
}

// Written yields every entry of the four lists.
func (p *Permissions) Written() iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for i, list := range [...][]Entry{p.Pub.Allow, p.Pub.Deny, p.Sub.Allow, p.Sub.Deny} {
			for _, e := range list {
				if !yield(Grant{e, Dirs[i/2], i%2 == 1}) {
					return
				}
			}
		}
	}
}

// Denied returns the denies that overlap a grant. A subscribe deny with a queue applies only to that queue.
func (p *Permissions) Denied(g Grant) []Pattern {
	var out []Pattern
	wide := g.Wide()
	for _, deny := range p.List(g.Dir).Deny {
		holds := deny.Queue == "" || g.Dir == Pub || g.Queue != "" && Covers(Pattern(deny.Queue), Pattern(g.Queue))
		if holds && Overlaps(deny.Pattern, wide) {
			out = append(out, deny.Pattern)
		}
	}
	return out
}

// Reaches returns a subject within the pattern family that the grant allows, that no deny blocks, and that no pattern in except matches.
func (p *Permissions) Reaches(g Grant, family Pattern, except ...Pattern) (witness string, ok bool) {
	if wide := g.Wide(); !Overlaps(wide, family) || otherTree(wide, family) {
		return "", false
	}
	denied := p.Denied(g)
	hit, ok := Intersect(usable(g, denied), family)
	if !ok {
		return "", false
	}
	near := slices.DeleteFunc(append(denied, except...), func(q Pattern) bool { return !Overlaps(q, hit) })
	if slices.ContainsFunc(near, func(q Pattern) bool { return Covers(q, hit) }) {
		return "", false
	}
	return WitnessOutside(hit, near)
}

// CanReach is [Permissions.Reaches] without the witness, which makes it quick if nothing is denied.
func (p *Permissions) CanReach(g Grant, family Pattern, except ...Pattern) bool {
	if wide := g.Wide(); !Overlaps(wide, family) || otherTree(wide, family) {
		return false
	}
	if len(except) == 0 && len(p.Denied(g)) == 0 {
		return true
	}
	_, ok := p.Reaches(g, family, except...)
	return ok
}

// ReachesAny is Reaches for the first of several families that the grant reaches.
func (p *Permissions) ReachesAny(g Grant, families ...Pattern) (witness string, ok bool) {
	for _, family := range families {
		if w, ok := p.Reaches(g, family); ok {
			return w, true
		}
	}
	return "", false
}

// MaySome returns a subject that matches one of the patterns in families and that some allow entry of the direction admits.
func (p *Permissions) MaySome(d Dir, families ...Pattern) (witness string, ok bool) {
	for g := range p.Allows(d) {
		if w, ok := p.ReachesAny(g, families...); ok {
			return w, true
		}
	}
	return "", false
}

// Admits returns the grant's pattern. It widens a final "*" to ">" if the grant admits deeper subjects that no deny blocks.
func (p *Permissions) Admits(g Grant) Pattern {
	closing, open := Closing(g.Entry)
	if g.Dir == Pub || !open || CoveredBy(closing.Pattern, p.Denied(g)) {
		return g.Pattern
	}
	return usable(g, p.Denied(g))
}

// usable returns the widened pattern of a grant, or its own pattern if a deny refuses a SUB with the widened text.
func usable(g Grant, denied []Pattern) Pattern {
	wide := g.Wide()
	if wide != g.Pattern && slices.ContainsFunc(denied, func(deny Pattern) bool { return deny.Matches(string(wide)) }) {
		return g.Pattern
	}
	return wide
}
