package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const (
	maxSubjectTokens = 16   // applies to subjects that do not begin with $
	maxSubjectBytes  = 1024 // applies to every subject
	maxSamples       = 2048
)

// samples returns up to maxSamples expansions of a template, which together show every form of its tokens: "x" for a token, "x.>" for a value
// that may end in ">", each literal of an "each" item and each case of a variant.
func (e *env) samples(t contract.Template) []string {
	out := []string{""}
	for _, p := range t.Parts {
		alts := []string{p.Lit}
		if p.Path != nil {
			b, _ := e.resolve(p.Path) // errors were reported earlier
			if p.Splice {
				alts = e.spliceSamples(b)
			} else {
				alts = bindingSamples(b)
			}
		}
		out = combine(out, alts)
	}
	return out
}

// combine appends every alternative to every prefix. An empty splice also removes one adjacent dot.
func combine(prefixes, alts []string) []string {
	out := make([]string, 0, len(prefixes)*len(alts))
	for _, p := range prefixes {
		for _, a := range alts {
			if len(out) == maxSamples {
				return out
			}
			switch {
			case a == emptySplice && strings.HasSuffix(p, "."):
				out = append(out, strings.TrimSuffix(p, "."))
			case a == emptySplice:
				out = append(out, p+emptySplice)
			default:
				text := strings.TrimPrefix(strings.Replace(p+a, emptySplice+".", "", 1), emptySplice)
				out = append(out, text[:min(len(text), 2*maxSubjectBytes)]) // a truncated sample is still refused as too long
			}
		}
	}
	return out
}

// emptySplice marks a variant that expands to no tokens at the start of a template. No valid template contains NUL.
const emptySplice = "\x00"

func (e *env) spliceSamples(b binding) []string {
	if b.typ == nil || b.typ.Record == nil || e.l.c.Variants[b.typ.Record.Name] == nil {
		return []string{"x"}
	}
	var out []string
	cases := e.l.c.Variants[b.typ.Record.Name].Cases
	for _, name := range sorted.Keys(cases) {
		tokens := make([]string, len(cases[name]))
		for i, t := range cases[name] {
			tokens[i] = samplesOf(t)[0]
		}
		out = append(out, strings.Join(tokens, "."))
		if len(tokens) == 0 {
			out[len(out)-1] = emptySplice
		}
	}
	return sorted.Set(out)
}

func bindingSamples(b binding) []string {
	out := slices.Clone(b.text)
	for _, k := range b.key {
		out = append(out, samplesOf(k.Key)...)
	}
	if b.typ != nil {
		out = append(out, typeSamples(b.typ)...)
	}
	if len(out) == 0 {
		out = []string{"x"}
	}
	return sorted.Set(out)
}

func typeSamples(t *contract.Type) []string {
	g := t.Grammar
	switch {
	case t.Kind == contract.TypePattern:
		return []string{"x.x", "x.>"}
	case t.Kind == contract.TypeScalar && g != nil && g.Dotted && g.AsToken == nil:
		if g.Tail {
			return []string{"x.x", "x.>"}
		}
		return []string{"x.x"}
	}
	return []string{"x"}
}

// samplesOf expands a template with "x" for every placeholder.
func samplesOf(t contract.Template) []string {
	var b strings.Builder
	for _, p := range t.Parts {
		if p.Path != nil {
			b.WriteByte('x')
		}
		b.WriteString(p.Lit)
	}
	return []string{b.String()}
}

func tooLong(n source.Node) {
	n.Reject(fmt.Sprintf("%s is longer than the limit of %d bytes", n.Name(), maxSubjectBytes), "")
}

// malformed reports the first sample that is not a subject: an empty token, a wildcard inside a token, ">" before the end, too
// many tokens. It returns true once it has reported.
func malformed(n source.Node, samples ...string) bool {
	for _, s := range samples {
		if len(s) > maxSubjectBytes {
			tooLong(n)
			return true
		}
		if _, err := subject.ParseStrict(strings.TrimSuffix(s, emptySplice)); err != nil {
			n.Reject(fmt.Sprintf("%s is not a subject: %v", n.Name(), err), "")
			return true
		}
		if tokens := strings.Count(s, ".") + 1; tokens > maxSubjectTokens && !strings.HasPrefix(s, "$") {
			n.Fail(fmt.Sprintf("%s has too many tokens", n.Name()), fmt.Sprint(tokens), fmt.Sprintf("at most %d", maxSubjectTokens), "")
			return true
		}
	}
	return false
}
