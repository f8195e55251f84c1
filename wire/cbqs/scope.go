package cbqs

import "slices"

// Verbs is the set of operations that a grant allows (§7). Bit 5 is unassigned and allows nothing.
type Verbs uint16

// The verbs.
const (
	VerbAppend      Verbs = 1 << 0
	VerbConsume     Verbs = 1 << 1
	VerbAcknowledge Verbs = 1 << 2
	VerbReplay      Verbs = 1 << 3
	VerbGroupAdmin  Verbs = 1 << 4
	VerbLaneAdmin   Verbs = 1 << 6
	VerbStreamAdmin Verbs = 1 << 7
)

// ScopeKind is the form of a Scope.
type ScopeKind uint8

// The forms. Only a scope of lanes may be a Set.
const (
	Any   ScopeKind = 1
	Exact ScopeKind = 2
	Set   ScopeKind = 3
)

// Scope names lanes or groups. The zero value names none and has no encoding.
type Scope struct {
	Kind ScopeKind
	IDs  []uint64 // none for Any, one for Exact
}

// AnyScope returns the scope of all lanes or groups.
func AnyScope() Scope { return Scope{Kind: Any} }

// ScopeOf returns the canonical scope of the ids: Exact for one, a sorted Set for more, and the zero Scope for none.
func ScopeOf(ids ...uint64) Scope {
	switch ids = slices.Compact(slices.Sorted(slices.Values(ids))); len(ids) {
	case 0:
		return Scope{}
	case 1:
		return Scope{Exact, ids}
	}
	return Scope{Set, ids}
}

// Has reports whether the id is in a canonical scope.
func (s Scope) Has(id uint64) bool {
	_, found := slices.BinarySearch(s.IDs, id)
	return s.Kind == Any || found && s.Kind != 0
}

// Covers reports whether all of other is in s.
func (s Scope) Covers(other Scope) bool {
	return s.Kind == Any || other.Kind != Any && !slices.ContainsFunc(other.IDs, func(id uint64) bool { return !s.Has(id) })
}

// canonical reports whether a Set has two or more ids in rising order.
func (s Scope) canonical() bool {
	for i := 1; i < len(s.IDs); i++ {
		if s.IDs[i-1] >= s.IDs[i] {
			return false
		}
	}
	return s.Kind != Set || len(s.IDs) >= 2
}

// scope encodes or decodes a Scope whose kind is at most last. It accepts an unsorted Set, because Grant.Verify must report that (check 5).
func (c *coder) scope(s *Scope, last ScopeKind) {
	kind := ScopeKind(c.tag("scope", uint8(s.Kind), uint8(Any), uint8(last)))
	if c.reading {
		if *s = (Scope{Kind: kind}); kind == Exact {
			s.IDs = make([]uint64, 1)
		}
	}
	switch {
	case kind == Set:
		vector(c, &s.IDs, bound{"lane ids", MaxLaneIDs, 8, MalformedFrame}, c.u64)
	case kind == Exact && len(s.IDs) == 1:
		c.u64(&s.IDs[0])
	case kind != Any || len(s.IDs) > 0:
		c.fail(MalformedFrame, "a scope of kind %d cannot have %d ids", kind, len(s.IDs))
	}
}
