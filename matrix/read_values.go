package matrix

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// matching reads a string that must match shape.
func matching(n source.Node, shape *regexp.Regexp, want string) string {
	text := n.Text()
	if text != "" && !shape.MatchString(text) {
		n.Reject(fmt.Sprintf("%s must be %s, not %q", n.Name(), want, text), "")
	}
	return text
}

// textOf returns the value if it is a string, and "" otherwise. It reports no error.
func textOf(n source.Node) string {
	if !n.IsText() {
		return ""
	}
	return n.Text()
}

// oneOfList reads a list whose items must all be in words.
func oneOfList(n source.Node, words []string) []string {
	out := n.Strings()
	for _, item := range n.Elements() {
		if textOf(item) != "" {
			item.OneOf(words...)
		}
	}
	return out
}

// declared reads a name that must be a key of known. noun, such as "profile", appears in the error.
func declared[V any](n source.Node, known map[string]V, noun string) string {
	name := n.Text()
	if _, ok := known[name]; name != "" && !ok {
		n.Undeclared(fmt.Sprintf("%s %q", noun, name), "", source.Suggest(name, sorted.Keys(known)))
		return ""
	}
	return name
}

// declaredList is like the function declared, for a list of names.
func declaredList[V any](n source.Node, known map[string]V, noun string) []string {
	names := n.Strings()
	for _, item := range n.Elements() {
		if item.IsText() {
			declared(item, known, noun)
		}
	}
	return names
}

// id checks that the name of a new declaration is valid and not taken.
func id[V any](f source.Field, known map[string]V, noun string) bool {
	switch _, twice := known[f.Name]; {
	case !contract.IsName(f.Name):
		f.Key.Reject(fmt.Sprintf("%s name %q is not valid; use a letter, then letters, digits, '-' or '_'", noun, f.Name), "")
		return false
	case twice:
		again(f.Key, fmt.Sprintf("%s %q is declared twice", noun, f.Name), "another name", declaredAt(known[f.Name]))
		return false
	}
	return true
}

// again reports a duplicate declaration. first is the position of the earlier one, or zero if unknown.
func again(n source.Node, what, want string, first problem.Pos) {
	hint := ""
	if first != (problem.Pos{}) {
		what += ", also at " + first.String()
		if own := n.Pos().File; rootOf(first.File) != rootOf(own) {
			hint = "an overlay adds to its base and redefines nothing"
		}
	}
	n.Reject(what+"; use "+want, hint)
}

// rootOf returns the contract directory that file belongs to.
func rootOf(file string) string { return strings.TrimSuffix(path.Dir(file), "/profiles") }

// declaredAt returns the position of a declaration, or zero if its type records none.
func declaredAt(v any) problem.Pos {
	switch v := v.(type) {
	case *contract.Grammar:
		return v.Pos
	case *contract.Record:
		return v.Pos
	case *contract.Kind:
		return v.Pos
	case *contract.Residual:
		return v.Pos
	case *contract.Resource:
		return v.Pos
	case *contract.Consumer:
		return v.Pos
	case *contract.Lifecycle:
		return v.Pos
	case *contract.Choice:
		return v.Pos
	case problem.Pos:
		return v
	}
	return problem.Pos{}
}

// knownList is like declaredList, but the names must be in a fixed set of words.
func knownList(n source.Node, words []string, noun string) []string {
	known := map[string]bool{}
	for _, word := range words {
		known[word] = true
	}
	return declaredList(n, known, noun)
}
