package compile

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// jwtOverhead is an upper bound for the bytes of a JWT outside its permission lists: header, signature, claims and tags.
const jwtOverhead = 2048

// worthFreeing is the minimum length for a deny's token to be replaced by "*". Replacing shorter ones saves little and makes the deny harder to
// read.
const worthFreeing = 5

// Smallest returns the set with shorter denies that give the same decisions. Allows are never changed: a wildcard in place of two
// tokens would admit others too.
//
// Let L be the plain denies of one direction. Let E be any pattern that they can act on: an allow of that direction, widened for
// subscribe, or for subscribe also a stored subject, since denies apply to pulled messages. A deny is replaced by a wider C only if
// E ∩ C ⊆ ∪L for every E. The denied subjects then grow only outside every E, so
//   - every PUB and SUB that an allow matches is denied as before;
//   - every live or stored message is withheld as before;
//   - a SUB loads the connection's deny filter as before, because its overlap with C lies in some E.
//
// Queue denies stay as they are. Denies covered by a wider one are dropped, and their rows move to it.
func Smallest(set *PermissionSet, stored []subject.Pattern) *PermissionSet {
	out := *set
	out.Pub, out.Sub = widened(set.Pub, nil), widened(set.Sub, stored)
	return &out
}

// smallest applies [Smallest] only if the denies might push the JWT over its size limit. Other sets keep their denies as written.
func (s *Scope) smallest(set *PermissionSet) (*PermissionSet, error) {
	gate := s.c.GateOf(s.profile)
	allows := encodedSize(set.Pub.Allow) + encodedSize(set.Sub.Allow)
	denies := encodedSize(set.Pub.Deny) + encodedSize(set.Sub.Deny)
	if denies == 0 || allows > gate || allows+denies+jwtOverhead <= gate {
		return set, nil
	}
	var stored []subject.Pattern
	for _, r := range s.resources() {
		_, families, err := s.Captured(r.ID)
		if err != nil {
			return nil, err
		}
		stored = append(stored, families...)
	}
	return Smallest(set, stored), nil
}

// encodedSize returns the bytes that entries add to an encoded JWT.
func encodedSize(entries []Entry) int {
	n := 0
	for _, e := range entries {
		n += textSize(e.Pattern) + len(e.Queue) + len(`"",`)
	}
	return base64.RawURLEncoding.EncodedLen(n)
}

// textSize is the length of a pattern in JSON, which writes ">" as \u003e.
func textSize(pattern string) int {
	return len(pattern) + strings.Count(pattern, ">")*(len(`\u003e`)-1)
}

// widened returns the list with each plain deny shortened as far as is safe.
func widened(l List, stored []subject.Pattern) List {
	w := &widening{acted: stored[:len(stored):len(stored)]}
	for _, e := range l.Allow {
		w.acted = append(w.acted, subject.Widen(subject.Pattern(e.Pattern))) // more than a publish allow admits, which errs on the safe side
	}
	denies := make([]candidate, len(l.Deny))
	for i, e := range l.Deny {
		denies[i] = candidate{entry: subject.Entry{Pattern: subject.Pattern(e.Pattern), Queue: e.Queue}, rows: slices.Clone(e.Rows)}
		if e.Queue == "" {
			w.denied = append(w.denied, subject.Pattern(e.Pattern))
		}
	}
	var wide []subject.Pattern
	for i := range denies {
		e := &denies[i].entry
		if e.Queue != "" || slices.ContainsFunc(wide, func(c subject.Pattern) bool { return subject.Covers(c, e.Pattern) }) {
			continue
		}
		e.Pattern = w.shortest(e.Pattern)
		wide = append(wide, e.Pattern)
	}
	l.Deny = reduce(distinct(denies))
	return l
}

// widening checks the safety condition of [Smallest] for one direction. In the notation used there, acted holds every E, and denied is L.
type widening struct {
	acted, denied []subject.Pattern
}

// safe reports whether denying c leaves every decision unchanged.
func (w *widening) safe(c subject.Pattern) bool {
	for _, e := range w.acted {
		if both, ok := subject.Intersect(e, c); ok && !subject.CoveredBy(both, w.denied) {
			return false
		}
	}
	return true
}

// shortest truncates a deny to the shortest safe prefix followed by ">". Then it replaces tokens with "*" where that is safe, longest
// first.
func (w *widening) shortest(d subject.Pattern) subject.Pattern {
	tokens := d.Tokens()
	for n := 1; n < len(tokens); n++ {
		cut := strings.Join(tokens[:n], ".") + ".>"
		if textSize(cut) >= textSize(string(d)) {
			break
		}
		if w.safe(subject.Pattern(cut)) {
			tokens = append(tokens[:n:n], ">")
			break
		}
	}
	order := make([]int, len(tokens))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(len(tokens[b]), len(tokens[a])) })
	for _, i := range order {
		token := tokens[i]
		if len(token) < worthFreeing {
			break
		}
		if tokens[i] = "*"; !w.safe(subject.Pattern(strings.Join(tokens, "."))) {
			tokens[i] = token
		}
	}
	return subject.Pattern(strings.Join(tokens, "."))
}
