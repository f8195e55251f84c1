package diff

import (
	"fmt"
	"maps"
	"regexp/syntax"
	"slices"
	"unicode"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	comparer "github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

func paramOf(params []*contract.Param, name string) *contract.Param {
	return slice.Find(params, func(p *contract.Param) bool { return p.Name == name })
}

// widerParams lists the parameters that may take a value in b that they cannot take in a. With asWritten, it leaves the grammars and records
// that both name to [Guards].
func widerParams(a, b *profile, asWritten bool) (out []Change) {
	for _, is := range b.Params {
		if was := paramOf(a.Params, is.Name); was != nil && (!asWritten || Canonical(was) != Canonical(is)) {
			if example, wider := widerParam(was, is); wider {
				out = append(out, Change{Kind: "parameter", What: "more values for {" + is.Name + "}", Witness: example})
			}
		}
	}
	for _, kind := range sorted.Values(b.in.Kinds) {
		if was := a.in.Kinds[kind.Name]; b.takes(kind) && (was == nil || !a.takes(was)) {
			out = append(out, Change{Kind: "parameter", What: "the record kind " + kind.Name})
		}
	}
	return out
}

// takes reports whether a parameter of the profile can name a record kind.
func (p *profile) takes(kind *contract.Kind) bool {
	return p.Family != nil && kind.Has(p.Family.Where) ||
		slices.ContainsFunc(p.Params, func(param *contract.Param) bool { return namesKind(param.Type, kind) })
}

func namesKind(t *contract.Type, kind *contract.Kind) bool {
	switch t.Kind {
	case contract.TypeList:
		return namesKind(t.Elem, kind)
	case contract.TypeRecord:
		return slices.ContainsFunc(slices.Concat(append(sorted.Values(t.Record.Cases), t.Record.Fields)...),
			func(f *contract.Param) bool { return namesKind(f.Type, kind) })
	}
	return (t.Kind == contract.TypeMember || t.Kind == contract.TypePattern) && kind.Admitted(t)
}

func widerParam(a, b *contract.Param) (example string, wider bool) {
	if a == nil || b.Optional && !a.Optional || a.IsUserKey && !b.IsUserKey || a.Within != "" && a.Within != b.Within ||
		fingerprint(a.Default, a.From, a.Needs) != fingerprint(b.Default, b.From, b.Needs) {
		return "", true
	}
	return widerType(a.Type, b.Type)
}

func widerType(a, b *contract.Type) (example string, wider bool) {
	rules := func(t *contract.Type) string { return fingerprint(t.Kind, t.Unique, t.Of, t.Within, t.Never, t.Own) }
	switch {
	case rules(a) != rules(b):
		return "", true
	case b.Kind == contract.TypeScalar:
		return widerGrammar(a.Grammar, b.Grammar)
	case b.Kind == contract.TypeList:
		return widerType(a.Elem, b.Elem)
	case b.Kind == contract.TypeRecord:
		for _, name := range sorted.Keys(b.Record.Cases) {
			if was, ok := a.Record.Cases[name]; !ok || widerFields(was, b.Record.Cases[name]) {
				return "", true
			}
		}
		return "", widerFields(a.Record.Fields, b.Record.Fields)
	}
	for _, value := range b.Enum {
		if !slices.Contains(a.Enum, value) {
			return value, true
		}
	}
	return "", false
}

func widerFields(a, b []*contract.Param) bool {
	return slices.ContainsFunc(b, func(f *contract.Param) bool {
		_, wider := widerParam(paramOf(a, f.Name), f)
		return wider
	})
}

func widerGrammar(a, b *contract.Grammar) (example string, wider bool) {
	switch {
	case b.Tail && !a.Tail:
		return ">", true
	case b.Dotted && !a.Dotted, b.Star != a.Star && b.Star != contract.StarNone, a.Max > 0 && (b.Max == 0 || b.Max > a.Max),
		!maps.Equal(a.AsToken, b.AsToken):
		return "", true
	case a.Token.String() == b.Token.String():
		return "", false
	}
	return widerExpression(a.Token.String(), b.Token.String())
}

// widerExpression finds the shortest text that b matches and a does not, by running both automata in step. If it cannot decide, it reports
// b as wider.
func widerExpression(a, b string) (example string, wider bool) {
	x, y := program(a), program(b)
	if x == nil || y == nil {
		return "", true
	}
	type state struct {
		text string
		last rune
		x, y []uint32
	}
	letters, seen := alphabet(x, y), map[string]bool{}
	for queue := []state{{"", -1, []uint32{uint32(x.Start)}, []uint32{uint32(y.Start)}}}; len(queue) > 0; queue = queue[1:] {
		s := queue[0]
		if len(advance(y, s.y, s.last, -1)) > 0 && len(advance(x, s.x, s.last, -1)) == 0 && s.text != "" {
			return s.text, true
		}
		for _, r := range letters {
			next := state{s.text + string(r), r, advance(x, s.x, s.last, r), advance(y, s.y, s.last, r)}
			if key := fmt.Sprint(next.x, next.y, syntax.IsWordChar(r)); len(next.y) > 0 && !seen[key] {
				queue, seen[key] = append(queue, next), true
			}
		}
		if len(seen) > comparer.MaxRegions {
			return "", true
		}
	}
	return "", false
}

func program(expression string) *syntax.Prog {
	re, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil
	}
	p, _ := syntax.Compile(re.Simplify())
	return p
}

// alphabet returns one character from each range that the programs distinguish. It omits ASCII characters that no token can contain.
func alphabet(programs ...*syntax.Prog) []rune {
	letters := []rune("!+/0:?A[_`a{")
	for _, p := range programs {
		for _, step := range p.Inst {
			for _, r := range step.Rune {
				other := unicode.SimpleFold(r)
				letters = append(letters, r, r+1, other, other+1, unicode.SimpleFold(other))
			}
		}
	}
	slices.Sort(letters)
	return slices.DeleteFunc(slices.Compact(letters), func(r rune) bool { return r <= ' ' || r == '.' })
}

// advance returns the instructions reached by reading next after last. If next is -1 (end of text), it returns the accepting ones.
func advance(p *syntax.Prog, from []uint32, last, next rune) (to []uint32) {
	seen := map[uint32]bool{}
	for todo := slices.Clone(from); len(todo) > 0; todo = todo[1:] {
		if seen[todo[0]] {
			continue
		}
		seen[todo[0]] = true
		switch step := &p.Inst[todo[0]]; {
		case step.Op == syntax.InstAlt || step.Op == syntax.InstAltMatch:
			todo = append(todo, step.Out, step.Arg)
		case step.Op == syntax.InstNop || step.Op == syntax.InstCapture,
			step.Op == syntax.InstEmptyWidth && step.MatchEmptyWidth(last, next):
			todo = append(todo, step.Out)
		case step.Op == syntax.InstMatch && next < 0, next >= 0 && step.MatchRune(next):
			to = append(to, step.Out)
		}
	}
	slices.Sort(to)
	return slices.Compact(to)
}
