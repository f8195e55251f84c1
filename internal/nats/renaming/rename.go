// Package renaming follows subject patterns through an import, a mapping or a subject transform.
package renaming

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Rename turns the subjects of one pattern into those of another, as an import, a mapping or a subject transform does.
type Rename struct {
	From, To subject.Pattern
	tokens   [][2]int // the positions of each wildcard in From and in To
	same     bool     // every subject keeps its name
}

var (
	wildcard      = lazy.Regexp(`(?i)^(?:\$|\{\{\s*wildcard\s*\(\s*)(\d+)[\s)}]*$`)
	partition     = lazy.Regexp(`(?i)\{\{\s*partition\s*\(\s*(\d+)[^{}]*\}\}`)
	severalTokens = lazy.Regexp(`(?i)\{\{\s*(?:split|slice)`)
)

// New reads a destination as it is written, with references such as $1 and functions such as {{partition(3,1)}}.
func New(from subject.Pattern, destination string) Rename {
	r, to := Rename{From: from}, strings.Split(destination, ".")
	var stars []int
	for i, token := range from.Tokens() {
		if token == "*" {
			stars = append(stars, i)
		}
	}
	for i, token := range to {
		n := 0
		switch m := wildcard().FindStringSubmatch(token); {
		case severalTokens().MatchString(token):
			r.To = subject.Lenient(strings.Join(append(to[:i], ">"), "."))
			return r
		case m != nil:
			n, _ = strconv.Atoi(m[1])
			to[i] = "*"
		case strings.Contains(token, "{{"):
			to[i] = "*"
		case token == "*":
			n = len(r.tokens) + 1
		case token == ">" && strings.HasSuffix(string(from), ">"):
			r.tokens = append(r.tokens, [2]int{from.NumTokens() - 1, i})
		}
		if n >= 1 && n <= len(stars) {
			r.tokens = append(r.tokens, [2]int{stars[n-1], i})
		}
	}
	r.To = subject.Lenient(strings.Join(to, "."))
	return r
}

// Transform reads a subject transform, in which an empty source means every subject and an empty destination renames nothing.
func Transform(source, destination string) Rename {
	from := subject.Lenient(cmp.Or(source, ">"))
	return New(from, cmp.Or(destination, string(from)))
}

// Partitions returns the subjects of each partition of a transform's first partition function. Very many give one pattern for all.
func Partitions(source, destination string) (all []subject.Pattern) {
	const most = 10_000
	found := partition().FindStringSubmatch(destination)
	if found == nil {
		return nil
	}
	count, _ := strconv.Atoi(found[1])
	if count > most {
		return []subject.Pattern{Transform(source, destination).To}
	}
	for number := range count {
		all = append(all, Transform(source, strings.Replace(destination, found[0], strconv.Itoa(number), 1)).To)
	}
	return all
}

// Unchanged returns the Rename under which the subjects of a pattern keep their names.
func Unchanged(p subject.Pattern) Rename {
	return Rename{From: p, To: p, tokens: sameTokens(p), same: true}
}

func sameTokens(p subject.Pattern) (pairs [][2]int) {
	for i, token := range p.Tokens() {
		if token == "*" || token == ">" {
			pairs = append(pairs, [2]int{i, i})
		}
	}
	return pairs
}

// Equals reports whether two renames are the same setting.
func (r Rename) Equals(other Rename) bool {
	return r.From == other.From && r.To == other.To && slices.Equal(r.tokens, other.tokens)
}

// DropsWildcard reports whether the new subject leaves out what a wildcard of From has matched.
func DropsWildcard(r Rename) bool {
	return slices.ContainsFunc(sameTokens(r.From), func(wildcard [2]int) bool {
		return !slices.ContainsFunc(r.tokens, func(kept [2]int) bool { return kept[0] == wildcard[0] })
	})
}

// Reverse returns the Rename that leads from To back to From.
func (r Rename) Reverse() Rename {
	back := Rename{From: r.To, To: r.From, same: r.same}
	for _, pair := range r.tokens {
		back.tokens = append(back.tokens, [2]int{pair[1], pair[0]})
	}
	return back
}

// Apply renames the part of p that From covers, or returns "". exact is false if that drops a token of p, so that other subjects get the
// same name.
func (r Rename) Apply(p subject.Pattern) (renamed subject.Pattern, exact bool) {
	both, ok := subject.Intersect(p, r.From)
	if !ok {
		return "", false
	}
	if r.same {
		return both, true
	}
	have, from, to := both.Tokens(), r.From.Tokens(), r.To.Tokens()
	for _, pair := range r.tokens {
		if i := pair[0]; i < len(from) && pair[1] < len(to) {
			if from[i] == ">" {
				have = append(have[:i], strings.Join(have[i:], "."))
			}
			from[i], to[pair[1]] = have[i], have[i]
		}
	}
	return subject.Pattern(strings.Join(to, ".")), strings.Join(from, ".") == string(both)
}
