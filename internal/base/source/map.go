package source

import (
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Map is a mapping whose keys are known. The zero Map has none.
type Map struct {
	Node
	fields map[string]Node
}

// Field is one entry of a mapping whose keys the author chooses.
type Field struct {
	Key   Node
	Name  string
	Value Node
}

// Map reads a mapping in which every key must be one of keys.
func (n Node) Map(keys ...string) Map { return n.MapRefusing(nil, keys...) }

// MapRefusing is like Map, but reports a specific error if the mapping has a key that is in why. The hint is why[key].
func (n Node) MapRefusing(why map[string]string, keys ...string) Map {
	m := Map{Node: n, fields: map[string]Node{}}
	for _, f := range n.Entries() {
		switch reason, refused := why[f.Name]; {
		case slices.Contains(keys, f.Name):
			m.fields[f.Name] = f.Value
		case refused:
			f.Key.Reject(fmt.Sprintf("key %q may not be set", f.Name), reason)
		default:
			f.Key.FailAs(problem.UnknownKey, strings.TrimSuffix(fmt.Sprintf("unknown key %q; use %s", f.Name, Known(keys)), "; use "), "", "",
				Suggest(f.Name, keys))
		}
	}
	return m
}

// Known formats words for the "want" part of a message. It returns "" if the list is empty or too long to read.
func Known(words []string) string {
	const most = 12
	if len(words) > most || len(words) == 0 {
		return ""
	}
	return "one of " + strings.Join(words, ", ")
}

// Fields reads a mapping with arbitrary keys, in the order written. The mapping must not be empty.
func (n Node) Fields() []Field {
	if n.IsMap() && len(n.y.Content) == 0 {
		n.Reject(n.label()+" cannot be an empty map", "")
	}
	return n.Entries()
}

// Has reports whether a mapping has a key. It records no error.
func (n Node) Has(key string) bool { return n.Child(key).Given() }

// Child returns the value below a path of keys, or the zero Node. It records no error.
func (n Node) Child(path ...string) Node {
	if len(path) == 0 {
		return n
	}
	for i := 0; n.IsMap() && i+1 < len(n.y.Content); i += 2 {
		if n.y.Content[i].Value == path[0] {
			return Node{y: n.y.Content[i+1], row: n.row, name: path[0], r: n.r}.Child(path[1:]...)
		}
	}
	return Node{}
}

// Peek returns the string value of a key, or "". It records no error.
func (n Node) Peek(key string) string {
	if v := n.Child(key); v.IsText() {
		return v.y.Value
	}
	return ""
}

// Len is the number of entries of a mapping or elements of a list.
func (n Node) Len() int {
	switch {
	case n.IsMap():
		return len(n.y.Content) / 2
	case n.IsList():
		return len(n.y.Content)
	}
	return 0
}

// Entries is Fields for a mapping that may be empty.
func (n Node) Entries() []Field {
	if n.y == nil {
		return nil
	}
	if n.y.Kind != yaml.MappingNode {
		n.Wrong("a map")
		return nil
	}
	out := make([]Field, 0, len(n.y.Content)/2)
	seen := make(map[string]bool, len(n.y.Content)/2)
	for i := 0; i+1 < len(n.y.Content); i += 2 {
		k, v := n.y.Content[i], n.y.Content[i+1]
		if k.Kind != yaml.ScalarNode || k.ShortTag() == "!!merge" || seen[k.Value] {
			continue // reported when the file was parsed
		}
		seen[k.Value] = true
		key := Node{y: k, row: n.row, name: "key", r: n.r}
		if k.ShortTag() != "!!str" && k.ShortTag() != "!!int" {
			key.Wrong("a string in quotes")
			continue
		}
		out = append(out, Field{Key: key, Name: k.Value, Value: Node{y: v, row: n.row, name: k.Value, r: n.r}})
	}
	return out
}

// Get returns the value of a key, or the zero Node if the key is missing.
func (m Map) Get(key string) Node { return m.fields[key] }

// Need returns the value of a required key, and reports an error if the key is missing.
func (m Map) Need(key string) Node {
	v, ok := m.fields[key]
	if !ok && m.IsMap() {
		m.Reject(fmt.Sprintf("missing key %q", key), "")
	}
	return v
}

// Suggest returns a hint that names the word nearest to a misspelt one, or "".
func Suggest(got string, words []string) string {
	best, at := "", 3
	bare := strings.NewReplacer("_", "", "-", "")
	for _, w := range words {
		if strings.EqualFold(bare.Replace(got), bare.Replace(w)) && got != w { // maxAge for max_age
			best, at = w, 0
		} else if d := distance(got, w); d < at && d < len(w) {
			best, at = w, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// Nearest returns words in the order of their distance from a misspelt one, whatever their case.
func Nearest(got string, words []string) []string {
	far := func(word string) int { return distance(strings.ToLower(got), strings.ToLower(word)) }
	return slices.SortedStableFunc(slices.Values(words), func(a, b string) int { return far(a) - far(b) })
}

// distance returns the edit distance between two words, or 64 if either is longer than that.
func distance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return 64
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diag := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diag
			if a[i] != b[j] {
				cost++
			}
			diag = row[j+1]
			row[j+1] = min(cost, row[j]+1, diag+1)
		}
	}
	return row[len(b)]
}
