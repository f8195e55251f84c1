package compile

import (
	"regexp/syntax"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// SampleText returns a short text that fits a grammar, or one segment for a dotted grammar. It is deterministic, and different n give
// different texts as far as the grammar allows.
func SampleText(g *contract.Grammar, n int) string {
	re, known := simplified.Load(g.Token.String())
	if !known {
		parsed, err := syntax.Parse(g.Token.String(), syntax.Perl)
		if err != nil {
			return "" // unreachable: the expression has been compiled
		}
		re, _ = simplified.LoadOrStore(g.Token.String(), parsed.Simplify())
	}
	var b strings.Builder
	sampleRegexp(&b, re.(*syntax.Regexp), &n)
	return b.String()
}

// simplified caches expressions by their text, because an audit asks for thousands of samples of a few grammars.
var simplified sync.Map

// LongestText is like SampleText, but returns the longest text that the grammar's expression or maximum allows. Without either limit it
// returns SampleText.
func LongestText(g *contract.Grammar, n int) string {
	re, err := syntax.Parse(g.Token.String(), syntax.Perl)
	if err != nil {
		return ""
	}
	if !unbounded(re) {
		var b strings.Builder
		longestRegexp(&b, re, &n, 0)
		return b.String()
	}
	for more := g.Max; more > 0; more-- { // extra repeats for unbounded parts
		var b strings.Builder
		rest := n
		if longestRegexp(&b, re, &rest, more); b.Len() <= g.Max {
			return b.String()
		}
	}
	return SampleText(g, n)
}

func unbounded(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar || re.Op == syntax.OpPlus || re.Op == syntax.OpRepeat && re.Max < 0 || slices.ContainsFunc(re.Sub, unbounded)
}

// longestRegexp writes a match with the longest alternatives, every optional part and every repeat. An unbounded repeat gets its minimum
// plus more.
func longestRegexp(b *strings.Builder, re *syntax.Regexp, n *int, more int) {
	times := 1
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture, syntax.OpQuest:
	case syntax.OpAlternate:
		best := re.Sub[0]
		for _, sub := range re.Sub[1:] {
			if longestLen(sub, more) > longestLen(best, more) {
				best = sub
			}
		}
		longestRegexp(b, best, n, more)
		return
	case syntax.OpStar:
		times = more
	case syntax.OpPlus:
		times = 1 + more
	case syntax.OpRepeat:
		if times = re.Max; times < 0 {
			times = re.Min + more
		}
	default:
		sampleRegexp(b, re, n)
		return
	}
	for range times {
		for _, sub := range re.Sub {
			longestRegexp(b, sub, n, more)
		}
	}
}

func longestLen(re *syntax.Regexp, more int) int {
	var b strings.Builder
	n := 0
	longestRegexp(&b, re, &n, more)
	return b.Len()
}

// sampleRegexp writes the n-th short match. Each choice of an alternative, a repeat or a character consumes a part of n.
func sampleRegexp(b *strings.Builder, re *syntax.Regexp, n *int) {
	switch re.Op {
	case syntax.OpLiteral:
		b.WriteString(string(re.Rune))
	case syntax.OpCharClass:
		b.WriteRune(pickRune(re.Rune, n))
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		b.WriteRune(pickRune([]rune{'a', 'z'}, n))
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			sampleRegexp(b, sub, n)
		}
	case syntax.OpAlternate:
		sampleRegexp(b, re.Sub[pickAlternative(re.Sub, n)], n)
	case syntax.OpPlus:
		sampleRegexp(b, re.Sub[0], n)
		sampleMore(b, re.Sub[0], n, -1)
	case syntax.OpStar:
		sampleMore(b, re.Sub[0], n, -1)
	case syntax.OpQuest:
		sampleMore(b, re.Sub[0], n, 1)
	}
}

// sampleMore repeats re until n is used up, at most most times; -1 means no limit.
func sampleMore(b *strings.Builder, re *syntax.Regexp, n *int, most int) {
	for ; *n > 0 && most != 0; most-- {
		*n--
		sampleRegexp(b, re, n)
	}
}

// pickAlternative returns the n-th alternative from the end if all are literals, and the last one otherwise.
func pickAlternative(subs []*syntax.Regexp, n *int) int {
	last := len(subs) - 1
	if slices.ContainsFunc(subs, func(re *syntax.Regexp) bool { return re.Op != syntax.OpLiteral }) {
		return last
	}
	at := last - *n%len(subs)
	*n /= len(subs)
	return at
}

// pickRune returns the n-th rune of a character class, letters first, and leaves the rest of n for the next choice. It avoids ".", "*" and ">"
// unless the class has nothing else.
func pickRune(class []rune, n *int) rune {
	const ascii = 128
	runes := make([]rune, 0, ascii) // filled in rank order, because sorting for each character would be slow
	for of := range ranks {
		for i := 0; i+1 < len(class); i += 2 {
			for r := max(class[i], '!'); r <= min(class[i+1], '~'); r++ {
				if rank(r) == of && r != '.' && r != '*' && r != '>' {
					if *n == 0 {
						return r
					}
					runes = append(runes, r)
				}
			}
		}
	}
	if len(runes) == 0 {
		return class[0]
	}
	r := runes[*n%len(runes)]
	*n /= len(runes)
	return r
}

const ranks = 4

func rank(r rune) int {
	switch {
	case r >= 'a' && r <= 'z':
		return 0
	case r >= 'A' && r <= 'Z':
		return 1
	case r >= '0' && r <= '9':
		return 2
	}
	return 3
}
