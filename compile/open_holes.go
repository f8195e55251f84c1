package compile

import (
	"math/bits"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Hole is a placeholder for a value that is not known when a template is evaluated.
type Hole struct {
	Name     string         // the name in the contract, such as "owner" or "r.endpoint"
	Type     *contract.Type // nil accepts any text
	Optional bool           // the value may be absent
	Param    bool           // a parameter of the profile, not a field or a list element
}

// Segment is literal text, or a hole if it has a name.
type Segment struct {
	Text string
	Hole
}

// holes maps the marks of one evaluation to their holes. A mark is the text "{name}". The compiler treats it as an ordinary literal token,
// and the literal text of a template cannot contain braces.
type holes map[string]Hole

// mark registers a hole and returns its mark. Different holes with the same name get different marks.
func (hs holes) mark(h Hole) string {
	for name := h.Name; ; name += "'" {
		mark := "{" + name + "}"
		if have, taken := hs[mark]; !taken || have == h {
			hs[mark] = h
			return mark
		}
	}
}

// split cuts evaluated text into literal text and holes.
func (hs holes) split(text string) (out []Segment) {
	done, open := 0, 0
	for i := range len(text) {
		if text[i] == '{' {
			open = i
		}
		if text[i] != '}' {
			continue
		}
		if h, ok := hs[text[open:i+1]]; ok {
			if done < open {
				out = append(out, Segment{Text: text[done:open]})
			}
			out, done = append(out, Segment{Hole: h}), i+1
		}
	}
	if done < len(text) {
		out = append(out, Segment{Text: text[done:]})
	}
	return out
}

// Tokens that replace holes in a pattern, from narrow to wide. They are control characters, which no grammar and no strictly parsed subject
// admits.
const (
	oneToken   = "\x00" // one literal token
	someTokens = "\x01" // one or more literal tokens
	wildTokens = "\x02" // one or more tokens, wildcards included
	anyVariant = "\x03" // the tokens of any variant, possibly none
)

func isHole(token string) bool {
	return token == oneToken || token == someTokens || token == wildTokens
}

// width returns which of the tokens above matches every value of a grammar.
func width(g *contract.Grammar) string {
	switch {
	case g.Tail || g.Star != contract.StarNone:
		return wildTokens
	case g.Dotted && len(g.AsToken) == 0:
		return someTokens
	}
	return oneToken
}

// alignment selects how align treats wildcards.
type alignment int

const (
	covering  alignment = 1 << iota // "*" matches any one token, and a final ">" the rest
	literally                       // no hole matches a wildcard
)

// align reports whether the tokens of a grant (own), which may be holes, match the tokens of an entry. The entry has at most maxTokens.
func align(own, tokens []string, how alignment) bool {
	all := uint64(1)<<len(tokens) - 1
	at := uint64(1) // bit n: the match so far may end before token n
	for _, o := range own {
		wild := o == wildTokens && how&literally == 0 || o == ">" && how&covering != 0
		var next uint64
		for rest := at & all; rest != 0; rest &= rest - 1 {
			n := bits.TrailingZeros64(rest)
			if t := tokens[n]; wild || o == t || isHole(o) && subject.IsToken(t) || o == "*" && how&covering != 0 && t != ">" {
				next |= 2 << n
				if wild || o == someTokens || o == wildTokens {
					rest |= 2 << n & all // o may match the next token too
				}
			}
		}
		if at = next; at == 0 {
			return false
		}
	}
	return at>>len(tokens) == 1
}
