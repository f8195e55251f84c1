package compile

import (
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// TagRule describes the valid values of a tag. A template limits only the form of a user's permissions; the tags decide whose subjects they
// cover.
type TagRule struct {
	About    string // names the parameter, or the parts of a joined tag, in messages
	Optional bool   // a user may lack the tag

	gram *contract.Grammar // grammar of the tag's value
	expr *regexp.Regexp    // used if gram is nil
	most int               // maximum bytes; 0 leaves the limit to expr
}

// Fits reports whether cotalctl could have written this value into the tag when it issued a credential.
func (r *TagRule) Fits(value string) bool {
	if r.gram != nil {
		return CheckGrammar(r.gram, value) == nil
	}
	return (r.most == 0 || len(value) <= r.most) && r.expr.MatchString(value)
}

// TagRules returns the rules, by name, of every tag that the profile's templates can use or that its credentials carry. A joined tag is
// checked token by token.
func TagRules(c *contract.Contract, topology *contract.Topology, p *contract.Profile) map[string]*TagRule {
	out := map[string]*TagRule{}
	tags := newTags(c, topology, p, Input{})
	for _, param := range parameters(c, p) {
		if param.Type.Kind == contract.TypeScalar && param.Name != SpaceParam {
			out[param.Name] = &TagRule{About: "parameter " + param.Name, Optional: param.Optional, gram: param.Type.Grammar}
		}
	}
	for name, tag := range tags.byName {
		switch {
		case tag.joined != nil:
			expr := tag.joined.expr(NewEvaluator(c, topology), p)
			out[name] = &TagRule{About: tag.Text, Optional: true, expr: regexp.MustCompile("^(?:" + expr + ")$")}
		case len(tag.gram.AsToken) > 0:
			expr := regexp.MustCompile("^(?:" + grammarExpr(tag.gram) + ")$")
			out[name] = &TagRule{About: tag.about(), Optional: tag.Optional, expr: expr, most: tag.gram.Max}
		default:
			out[name] = &TagRule{About: tag.about(), Optional: tag.Optional, gram: tag.gram}
		}
	}
	return out
}

// anyToken matches any literal token.
const anyToken = `[^.*>\s{}]+`

// expr is a regular expression for the values of a joined tag.
func (j *joinedRow) expr(e *Evaluator, p *contract.Profile) string {
	forms, _ := e.Forms(Site{Profile: p, Each: j.row.Each}, j.span) // without a form, no text fits
	all := make([]string, len(forms))
	for i, form := range forms {
		for _, seg := range form {
			switch {
			case seg.Name == "":
				all[i] += regexp.QuoteMeta(seg.Text)
			case seg.Type == nil:
				all[i] += anyToken
			default:
				all[i] += "(?:" + typeExpr(seg.Type) + ")"
			}
		}
	}
	return strings.Join(all, "|")
}

func typeExpr(t *contract.Type) string {
	switch t.Kind {
	case contract.TypeScalar:
		return grammarExpr(t.Grammar)
	case contract.TypeEnum:
		return strings.Join(slice.Map(t.Enum, regexp.QuoteMeta), "|")
	case contract.TypeBool:
		return "true|false"
	case contract.TypePattern:
		return `[^>\s{}]+>?`
	}
	return anyToken
}

// grammarExpr returns a regular expression for a grammar's values in their subject form.
func grammarExpr(g *contract.Grammar) string {
	segment := "(?:" + g.Source + ")"
	if !g.Dotted {
		return segment
	}
	inner, last := segment, segment
	if g.Star == contract.StarInner {
		inner = "(?:" + segment + `|\*)`
	}
	if g.Tail {
		last = "(?:" + segment + "|>)"
	}
	return "(?:" + inner + regexp.QuoteMeta(g.OneToken(".")) + ")*" + last
}
