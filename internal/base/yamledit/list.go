package yamledit

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// Append is like [Apply] for a list item. If the list is empty or missing, the item gets its own line.
func Append(data []byte, path []string, item string) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(data, &root); err != nil || len(root.Content) == 0 {
		return nil, cmp.Or(err, ErrLayout)
	}
	key, list := find(root.Content[0], path)
	switch {
	case list == nil:
		with, err := Apply(data, Change{Path: path, Value: "[]"})
		if err != nil {
			return nil, err
		}
		return Append(with, path, item)
	case list.Tag != "!!null" && (list.Kind != yaml.SequenceNode || len(list.Content) > 0):
		return Apply(data, Change{Path: path, Value: item})
	}
	f := newFile(string(data), root.Content[0])
	f.below(key, f.line(key.Column-1)+"- "+item)
	if list.Kind == yaml.SequenceNode {
		f.splice(f.beforeBlanks(list), f.end(list), "")
	}
	if yaml.Unmarshal([]byte("["+item+"]"), list) != nil {
		return nil, ErrLayout
	}
	return f.ifEqual(&root)
}

// ifEqual returns the text if it parses to the same document as root, else ErrLayout.
func (f *file) ifEqual(root *yaml.Node) ([]byte, error) {
	var want, got any
	if root.Decode(&want) != nil || yaml.Unmarshal([]byte(f.text), &got) != nil || !reflect.DeepEqual(got, want) {
		return nil, ErrLayout
	}
	return []byte(f.text), nil
}

// Remove deletes the item with the given index, counted from 0, from the list at path. No two items of the list may share a line.
func Remove(data []byte, path []string, item int) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(data, &root); err != nil || len(root.Content) == 0 {
		return nil, cmp.Or(err, ErrLayout)
	}
	key, list := find(root.Content[0], path)
	if list == nil || list.Kind != yaml.SequenceNode || isFlow(list) || item >= len(list.Content) {
		return nil, ErrLayout
	}
	f := newFile(string(data), root.Content[0])
	end := f.end(list.Content[item])
	f.splice(f.lineStart(list.Content[item].Line), min(f.next(end, "\n")+1, len(f.text)), "")
	if list.Content = slices.Delete(list.Content, item, item+1); len(list.Content) == 0 {
		colon := f.start(key) + strings.Index(f.text[f.start(key):], ":") + 1
		f.splice(colon, colon, " []")
	}
	return f.ifEqual(&root)
}

func find(n *yaml.Node, path []string) (key, value *yaml.Node) {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == path[0] && len(path) == 1 {
			return n.Content[i], n.Content[i+1]
		} else if n.Content[i].Value == path[0] {
			return find(n.Content[i+1], path[1:])
		}
	}
	return nil, nil
}
