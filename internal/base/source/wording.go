package source

import (
	"fmt"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// meantBool returns a hint for a word such as yes that was meant as a boolean.
func meantBool(word string) string {
	switch strings.ToLower(word) {
	case "true", "yes", "on", "y", "1":
		return "write true, without quotes"
	case "false", "no", "off", "n", "0":
		return "write false, without quotes"
	}
	return ""
}

// looksBoolean reports whether n is an unquoted word that YAML 1.1 parsers read as a boolean.
func looksBoolean(n *yaml.Node) bool {
	if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return false
	}
	switch strings.ToLower(n.Value) {
	case "yes", "no", "on", "off":
		return true
	}
	return false
}

// describe names a value and its type for a message.
func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a map"
	case yaml.SequenceNode:
		return "a list"
	case yaml.AliasNode:
		return "an alias"
	}
	switch n.ShortTag() {
	case "!!int", "!!float":
		return "the number " + cut(n.Value)
	case "!!bool":
		return "the boolean " + cut(n.Value)
	case "!!null":
		return "null"
	case "!!timestamp":
		return "the date " + cut(n.Value)
	case "!!str":
		if looksBoolean(n) {
			return "the word " + n.Value
		}
		return quote(n.Value)
	}
	return "a value of type " + cut(n.ShortTag())
}

// quote quotes s for a message. It truncates s, so that hostile input cannot flood the output.
func quote(s string) string { return fmt.Sprintf("%q", cut(s)) }

func cut(s string) string { return textfmt.Cut(s, 80) }
