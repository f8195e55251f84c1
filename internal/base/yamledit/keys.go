package yamledit

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// open parses a file, and finds the map that has the last key of a path. at is the index of that key, or -1.
func open(data []byte, path []string) (f *file, root, m *yaml.Node, at int, err error) {
	root = &yaml.Node{}
	if err := yaml.Unmarshal(data, root); err != nil || len(root.Content) == 0 {
		return nil, nil, nil, -1, cmp.Or(err, ErrLayout)
	}
	m = root.Content[0]
	f = newFile(string(data), m)
	key, _ := find(m, path)
	if key == nil {
		return f, root, nil, -1, nil
	}
	if len(path) > 1 {
		_, m = find(m, path[:len(path)-1])
	}
	return f, root, m, slices.Index(m.Content, key), nil
}

// Rename changes the last key of a path. If its value is followed by the comment stale, that is removed.
func Rename(data []byte, path []string, name, stale string) ([]byte, error) {
	f, root, m, at, err := open(data, path)
	if at < 0 {
		return nil, cmp.Or(err, ErrLayout)
	}
	key := m.Content[at]
	end := f.end(m.Content[at+1])
	if lineEnd := f.next(end, "\r\n"); strings.TrimSpace(f.text[end:lineEnd]) == "# "+stale {
		f.splice(end, lineEnd, "")
	}
	f.splice(f.start(key), f.end(key), name)
	key.Value = name
	return f.ifEqual(root)
}

// Set gives a key a value in flow style. Comments inside an old value go with it.
func Set(data []byte, path []string, value string) ([]byte, error) {
	f, root, m, at, err := open(data, path)
	if err != nil || at < 0 {
		return Apply(data, Change{Path: path, Value: value})
	}
	old := m.Content[at+1]
	end := f.end(old)
	if !isFlow(old) && !isFlow(m) {
		end = f.next(end, "\r\n")
	}
	f.splice(f.next(f.end(m.Content[at]), ":")+1, end, " "+value)
	if err := yaml.Unmarshal([]byte(value), old); err != nil {
		return nil, err
	}
	return f.ifEqual(root)
}

// Delete removes the last key of a path, if it exists, with its value and the comments in their lines.
func Delete(data []byte, path []string) ([]byte, error) {
	f, root, m, at, err := open(data, path)
	switch {
	case at < 0:
		return data, err
	case len(m.Content) == 2 && len(path) > 1:
		return Set(data, path[:len(path)-1], "{}")
	}
	f.cut(m, at, at+2)
	return f.ifEqual(root)
}

// Undo removes a value that [Apply] has added, and its key if that has no other. found is false if the file does not have the value.
func Undo(data []byte, c Change) (_ []byte, found bool, _ error) {
	f, root, m, at, err := open(data, c.Path)
	var value any
	if at < 0 || yaml.Unmarshal([]byte(c.Value), &value) != nil {
		return data, false, err
	}
	list := m.Content[at+1]
	items := list.Content
	if list.Kind != yaml.SequenceNode {
		items = []*yaml.Node{list}
	}
	i := slices.IndexFunc(items, func(n *yaml.Node) bool {
		var item any
		return n.Decode(&item) == nil && reflect.DeepEqual(item, value)
	})
	switch {
	case i < 0:
		return data, false, nil
	case len(items) == 1:
		data, err = Delete(data, c.Path)
	default:
		f.cut(list, i, i+1)
		data, err = f.ifEqual(root)
	}
	return data, true, err
}

// cut removes some children of a list or map from the node and from the text.
func (f *file) cut(n *yaml.Node, from, to int) {
	first, last := n.Content[from], n.Content[to-1]
	switch {
	case !isFlow(n):
		f.splice(f.lineStart(first.Line), f.next(f.end(last), "\n")+1, "")
	case to < len(n.Content):
		f.splice(f.start(first), f.start(n.Content[to]), "")
	case from > 0 && n.Content[from-1].Line < first.Line: // a comment may follow the comma
		f.splice(f.start(first), f.end(last), "")
	case from > 0:
		f.splice(f.end(n.Content[from-1]), f.end(last), "")
	}
	n.Content = slices.Delete(n.Content, from, to)
}
