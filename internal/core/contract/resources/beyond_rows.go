package resources

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// BeyondRows is [Space.Excess] for a contract. It checks only the consumers whose name the contract declares, and not the standing ones,
// which every run updates.
func (s *Space) BeyondRows(c Existing) subject.Pattern {
	declared := s.Names(c)
	if creating := slice.Filter(declared, func(d Consumer) bool { return !d.bound }); len(creating) > 0 {
		declared = creating // a row that only uses the consumer allows no filter of its own
	}
	for _, filter := range c.Config.Filters() {
		for _, part := range c.parts(filter) {
			allows := func(d Consumer) bool { return d.Standing || d.admits(string(filter)) || d.covers(part) }
			if len(declared) > 0 && !slices.ContainsFunc(declared, allows) {
				return part
			}
		}
	}
	return ""
}

// NamesConsumers reports whether a stream can have consumers whose names the contract declares, apart from the standing ones.
func (s *Space) NamesConsumers(account, stream string) bool {
	return len(s.namedConsumers[[2]string{account, stream}]) > 0
}

// covers reports whether some user's filter for the consumer selects all of part.
func (c *Consumer) covers(part subject.Pattern) bool {
	if c.filters == nil { // the contract states no filter, or the name determines it
		return len(c.Filters) == 0 || subject.Covers(subject.Pattern(c.Filters[0]), part)
	}
	return slices.ContainsFunc(c.filters, func(f filter) bool { return f.narrowings().MatchString(string(part)) })
}

// widened turns the wildcards of a quoted filter into expressions for the filters that they cover.
var widened = strings.NewReplacer(`\*`, `[^.>]+`, ">", ".+")

// narrowings matches the filters that are no wider than this one is for some user.
func (f filter) narrowings() *regexp.Regexp {
	expression := ""
	for _, g := range f.form {
		if text, known := f.match.write(form{g}); known {
			expression += widened.Replace(regexp.QuoteMeta(text))
		} else {
			expression += "(?:" + g.values() + ")"
		}
	}
	return regexp.MustCompile("^" + expression + "$")
}

// values returns an expression for what a placeholder can select. It ignores the letters of a grammar, which widen nothing.
func (g seg) values() string {
	var grammar contract.Grammar
	if g.typ != nil && g.typ.Grammar != nil {
		grammar = *g.typ.Grammar
	}
	switch {
	case g.typ == nil, grammar.Tail, strings.Contains(g.open, ">"):
		return ".+"
	case grammar.Star != contract.StarNone:
		return "[^>]+"
	case g.open != "":
		return "[^.>]+"
	case grammar.Dotted && grammar.AsToken == nil:
		return "[^*>]+"
	}
	return "[^.*>]+"
}
