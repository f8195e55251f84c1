package source

import (
	"bytes"
	"slices"

	"gopkg.in/yaml.v3"
)

// SaysTheSame reports whether two texts are equal, or are YAML that differs only in comments and layout.
func SaysTheSame(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var first, second yaml.Node
	parsed := yaml.Unmarshal(a, &first) == nil && yaml.Unmarshal(b, &second) == nil
	return parsed && sameNode(&first, &second)
}

func sameNode(a, b *yaml.Node) bool {
	same := a.Kind == b.Kind && a.Tag == b.Tag && a.Value == b.Value && a.Anchor == b.Anchor
	return same && slices.EqualFunc(a.Content, b.Content, sameNode)
}
