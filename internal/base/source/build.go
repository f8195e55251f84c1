package source

import (
	"fmt"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Object is a mapping for [Node.Build].
type Object = map[string]any

// Build returns a node for v that has n's position. v is a string, bool, int, Node, Object, []Field, []string or []Node. A Node keeps its
// own position. An Object omits empty lists and Nodes that were not given.
func (n Node) Build(v any) Node {
	if n.y != nil {
		n.y = n.build(v)
	}
	return n
}

func (n Node) build(v any) *yaml.Node {
	out := &yaml.Node{Kind: yaml.SequenceNode, Line: n.y.Line, Column: n.y.Column}
	*fileOf(out) = *fileOf(n.y)
	switch v := v.(type) {
	case Node:
		return v.y
	case bool, int:
		out.Kind, out.Value = yaml.ScalarNode, fmt.Sprint(v)
	case Object:
		out.Kind = yaml.MappingNode
		for _, key := range sorted.Keys(v) {
			if value := n.build(v[key]); value != nil {
				out.Content = append(out.Content, n.build(key), value)
			}
		}
		return out
	case []Field:
		out.Kind = yaml.MappingNode
		for _, f := range v {
			out.Content = append(out.Content, f.Key.build(f.Name), f.Value.y)
		}
	case []string:
		for _, item := range v {
			out.Content = append(out.Content, n.build(item))
		}
	case []Node:
		for _, item := range v {
			out.Content = append(out.Content, item.y)
		}
	default:
		out.Kind, out.Style, out.Value = yaml.ScalarNode, yaml.DoubleQuotedStyle, fmt.Sprint(v)
	}
	if out.Kind != yaml.ScalarNode && len(out.Content) == 0 {
		return nil
	}
	return out
}

// OneOrMore reads a value that is one item or a list of items.
func (n Node) OneOrMore() []Node {
	if n.Given() && !n.IsList() {
		return []Node{n}
	}
	items := n.Items()
	for i := range items {
		items[i].name = n.name
	}
	return items
}

// IsNull reports whether a key was written without a value.
func (n Node) IsNull() bool { return n.scalarOf("!!null") }

// IsFolded reports whether the value is a YAML folded block, which an unquoted > starts.
func (n Node) IsFolded() bool { return n.y != nil && n.y.Style&yaml.FoldedStyle != 0 }
