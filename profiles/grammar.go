package profiles

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Grammar reads a token or dotted-name grammar. Its expression may match only characters that are safe in a subject token: printable ASCII
// except space, ".", "*" and ">". extra lists further keys that the map may have.
func Grammar(name string, n source.Node, extra ...string) *contract.Grammar {
	keys := append([]string{"token", "dotted", "max", "wildcards", "as-token", "hint"}, extra...)
	return grammar(name, n.Map(keys...))
}

func grammar(name string, m source.Map) *contract.Grammar {
	g := &contract.Grammar{Name: name, Pos: m.Pos(), Max: int(m.Get("max").Int(1, 1024)), Hint: m.Get("hint").Text()}
	token, dotted := m.Get("token"), m.Get("dotted")
	switch {
	case token.Given() && dotted.Given():
		dotted.Reject("token and dotted exclude each other", "")
	case dotted.Given():
		g.Dotted = true
		g.Source, g.Token = expression(dotted)
		wildcards(g, m.Get("wildcards"))
		g.AsToken = asToken(m.Get("as-token"))
		if g.AsToken != nil && (g.Star != contract.StarNone || g.Tail) {
			m.Get("wildcards").Reject("wildcards and as-token exclude each other", "a wildcard inside one token is a literal character")
		}
	case token.Given():
		g.Source, g.Token = expression(token)
		for _, key := range []string{"wildcards", "as-token"} {
			if v := m.Get(key); v.Given() {
				v.Reject(key+" belongs to a dotted grammar; write dotted instead of token", "")
			}
		}
	case m.IsMap():
		m.Reject("a grammar needs an expression in token or dotted", "")
	}
	return g
}

func expression(n source.Node) (string, *regexp.Regexp) {
	text := n.Text()
	if text == "" {
		return "", nil
	}
	// Both the text alone and the anchored whole must parse: "a)|(b" parses only when wrapped, and "\\Qb" swallows the anchor.
	whole := "^(?:" + text + ")$"
	_, err := syntax.Parse(text, syntax.Perl)
	var parsed *syntax.Regexp
	var re *regexp.Regexp
	if err == nil {
		parsed, err = syntax.Parse(whole, syntax.Perl)
	}
	if err == nil {
		re, err = regexp.Compile(whole)
	}
	if err != nil {
		n.Reject("regular expression is not valid: "+err.Error(), "")
		return "", nil
	}
	if r, bad := unsafe(parsed); bad {
		n.Reject(fmt.Sprintf("grammar %q admits %s; a token may have only printable ASCII without space, '.', '*' and '>'", text, describeRune(r)),
			"write a character class such as [a-z0-9-]{1,32}")
		return text, re
	}
	if re.MatchString("") {
		n.Reject(fmt.Sprintf("grammar %q admits the empty token; it must require at least one character", text), "")
	}
	return text, re
}

func describeRune(r rune) string {
	if r < 0 {
		return "any character"
	}
	return fmt.Sprintf("the character %q", r)
}

// unsafe returns a character that the expression can match and a token must not hold; -1 stands for any character.
func unsafe(re *syntax.Regexp) (rune, bool) {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return -1, true
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			if bad, ok := unsafeLiteral(r, re.Flags&syntax.FoldCase != 0); ok {
				return bad, true
			}
		}
	case syntax.OpCharClass:
		for i := 0; i < len(re.Rune); i += 2 {
			if bad, ok := unsafeRange(re.Rune[i], re.Rune[i+1]); ok {
				return bad, true
			}
		}
	}
	for _, sub := range re.Sub {
		if bad, ok := unsafe(sub); ok {
			return bad, true
		}
	}
	return 0, false
}

func unsafeLiteral(r rune, fold bool) (rune, bool) {
	if bad, ok := unsafeRange(r, r); ok {
		return bad, true
	}
	if fold {
		for f := unicode.SimpleFold(r); f != r; f = unicode.SimpleFold(f) {
			if bad, ok := unsafeRange(f, f); ok {
				return bad, true
			}
		}
	}
	return 0, false
}

func unsafeRange(low, high rune) (rune, bool) {
	if low <= ' ' {
		return low, true
	}
	for _, r := range ".*>" {
		if low <= r && r <= high {
			return r, true
		}
	}
	if high > '~' {
		return high, true
	}
	return 0, false
}

func wildcards(g *contract.Grammar, n source.Node) {
	m := n.Map("star", "tail")
	if m.Get("star").OneOf(string(contract.StarInner), "none") == string(contract.StarInner) {
		g.Star = contract.StarInner
	}
	g.Tail = m.Get("tail").Bool()
}

func asToken(n source.Node) map[string]string {
	if !n.Given() {
		return nil
	}
	out := map[string]string{}
	for _, f := range n.Fields() {
		to := f.Value.Text()
		if strings.ContainsAny(to, ".*> \t\r\n") {
			f.Value.Reject(fmt.Sprintf("as-token replacement %q cannot contain '.', '*', '>' or a space", to), "")
		}
		out[f.Name] = to
	}
	if _, ok := out["."]; n.IsMap() && !ok {
		n.Reject(`as-token must have a replacement for ".", but has only the keys `+strings.Join(sorted.Keys(out), ", "), "")
	}
	return out
}
