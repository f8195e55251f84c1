package reference

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// condition describes a row's iterations, conditions and exceptions.
func condition(row *contract.Row) string {
	out := repeated(row.Each)
	if when := conditions(row.When); when != "" {
		out = append(out, "if "+when)
	}
	if len(row.Except) > 0 {
		out = append(out, "not "+codes(row.Except))
	}
	if row.Exception != "" {
		out = append(out, "the declared exception "+code(row.Exception))
	}
	return strings.Join(out, "; ")
}

// repeated describes each iteration.
func repeated(items []contract.Each) []string {
	var out []string
	for _, e := range items {
		over := code(strings.Join(e.Path, "."))
		if e.Path == nil {
			texts := slice.Map(e.Literals, func(l contract.Literal) string { return cmp.Or(l.Resource, l.Text.String()) })
			over = codes(texts)
		}
		out = append(out, fmt.Sprintf("each `%s` of %s", e.As, over))
	}
	return out
}

// conditions writes conditions that must all hold.
func conditions(list []contract.Cond) string {
	var out []string
	for _, c := range list {
		path := code(strings.Join(c.Path, "."))
		switch c.Kind {
		case contract.CondPresent:
			out = append(out, path+" is given")
		case contract.CondAbsent:
			out = append(out, path+" is not given")
		case contract.CondEqual, contract.CondIn:
			out = append(out, path+" is "+strings.ReplaceAll(codes(c.Values), ", ", " or "))
		case contract.CondHas:
			out = append(out, path+" has "+codes(c.Values))
		case contract.CondAny:
			out = append(out, fmt.Sprintf("for one of %s: %s", path, conditions(c.Sub)))
		default:
			out = append(out, fmt.Sprintf("%s %s %s", path, c.Kind, codes(c.Values)))
		}
	}
	return strings.Join(out, " and ")
}

// forEachIf formats iterations and conditions to follow a name. It returns "" if there are none.
func forEachIf(each []contract.Each, when []contract.Cond) string {
	text := ""
	if over := repeated(each); len(over) > 0 {
		text += " for " + strings.Join(over, ", ")
	}
	if all := conditions(when); all != "" {
		text += " if " + all
	}
	return text
}
