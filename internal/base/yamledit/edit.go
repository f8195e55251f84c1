// Package yamledit inserts values into a YAML file and keeps its comments, layout and line endings. Each result is parsed again, and is
// returned only if it differs from the old document in exactly the requested value.
package yamledit

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// ErrLayout is returned for a file whose layout or encoding this package cannot extend.
var ErrLayout = errors.New("the layout of the file is not supported")

// Change adds one value. Missing maps on the path are created, and a single value becomes a list.
type Change struct {
	Path    []string // keys from the top; they must need no quotes
	Value   string   // YAML in flow style, on one line; if empty, only the comment is put above the key
	Comment string
	Before  string // insert a new top-level key before this key, if the layout allows
	Replace bool   // replace the old value instead of making a list
}

// Apply returns the file with the change.
func Apply(data []byte, c Change) ([]byte, error) {
	if strings.ContainsFunc(c.Value+c.Comment, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return nil, fmt.Errorf("%q contains an invisible character", c.Value+c.Comment)
	}
	var root yaml.Node
	var before, value, after any
	if err := cmp.Or(yaml.Unmarshal(data, &root), root.Decode(&before), yaml.Unmarshal([]byte(c.Value), &value)); err != nil {
		return nil, err
	}
	if !utf8.Valid(data) || len(root.Content) == 0 || root.Content[0].Kind != yaml.MappingNode {
		return nil, ErrLayout
	}
	f := newFile(string(data), root.Content[0])
	f.add(root.Content[0], c)
	if c.Value != "" {
		before = expected(before, c.Path, value, c.Replace)
	}
	if yaml.Unmarshal([]byte(f.text), &after) != nil || !reflect.DeepEqual(after, before) {
		return nil, ErrLayout
	}
	return []byte(f.text), nil
}

// expected applies the change to the decoded document, for comparison with the edited text.
func expected(old any, path []string, value any, replace bool) any {
	if len(path) > 0 {
		m, ok := old.(map[string]any)
		if !ok {
			m = map[string]any{}
		}
		m[path[0]] = expected(m[path[0]], path[1:], value, replace)
		return m
	}
	if old == nil || replace {
		return value
	}
	if list, ok := old.([]any); ok {
		return append(list, value)
	}
	return []any{old, value}
}

// add makes the change below a map. Text is always changed from back to front, so that the parser's positions stay valid.
func (f *file) add(m *yaml.Node, c Change) {
	for i := 0; i < len(m.Content); i += 2 {
		key, value := m.Content[i], m.Content[i+1]
		if key.Value != c.Path[0] {
			continue
		}
		c.Path, c.Before = c.Path[1:], ""
		switch empty := value.Tag == "!!null" || isFlow(value) && len(value.Content) == 0; {
		case c.Value == "" && len(c.Path) == 0:
			f.above(key, c.Comment)
		case empty && len(c.Path) > 0 && !isFlow(m):
			f.below(value, f.block(key.Column-1+f.step, c))
			f.splice(f.beforeBlanks(value), f.end(value), "")
		case value.Tag == "!!null" || len(c.Path) == 0 && c.Replace:
			f.splice(f.start(value), f.end(value), f.blankBefore(value)+flow(c.Path, c.Value))
			f.above(key, c.Comment)
		case len(c.Path) > 0 && value.Kind == yaml.MappingNode:
			f.add(value, c)
		case len(c.Path) == 0:
			f.addItem(m, key, value, c)
		}
		return
	}
	if isFlow(m) {
		f.appendFlow(m, c.Path[0]+": "+flow(c.Path[1:], c.Value), c.Comment)
		return
	}
	last := m
	for i := 2; i < len(m.Content); i += 2 {
		if m.Content[i].Value == c.Before {
			last = m.Content[i-1]
		}
	}
	f.below(last, f.block(m.Column-1, c))
}

// addItem adds to the value of a key of the map m.
func (f *file) addItem(m, key, value *yaml.Node, c Change) {
	start, end, item := f.start(value), f.end(value), "- "+c.Value+trailing(c.Comment)
	switch old := f.text[start:end]; {
	case value.Kind == yaml.SequenceNode && isFlow(value):
		f.appendFlow(value, c.Value, c.Comment)
	case value.Kind == yaml.SequenceNode:
		f.below(value, f.line(value.Column-1)+item)
	case isFlow(m):
		f.splice(start, end, "["+old+", "+c.Value+"]")
		f.above(key, c.Comment)
	case value.Line > key.Line:
		f.below(value, f.line(value.Column-1)+item)
		f.splice(start, end, "- "+strings.ReplaceAll(old, "\n", "\n  "))
	default:
		line := f.line(key.Column - 1 + f.step)
		f.below(value, line+item)
		f.splice(f.beforeBlanks(value), end, line+"- "+strings.ReplaceAll(old, "\n", "\n"+strings.Repeat(" ", f.step)))
	}
}

func (f *file) appendFlow(n *yaml.Node, text, comment string) {
	at := f.start(n) + 1
	if len(n.Content) > 0 {
		at, text = f.end(n.Content[len(n.Content)-1]), ", "+text
	}
	f.splice(at, at, text)
	f.above(n, comment)
}

// block writes the change as nested maps, each on a new line.
func (f *file) block(indent int, c Change) (text string) {
	for i, key := range c.Path {
		text += f.line(indent+i*f.step) + key + ":"
	}
	return text + " " + c.Value + trailing(c.Comment)
}

func flow(path []string, value string) string {
	if len(path) == 0 {
		return value
	}
	return "{" + path[0] + ": " + flow(path[1:], value) + "}"
}

func trailing(comment string) string {
	if comment == "" {
		return ""
	}
	return "  # " + comment
}
