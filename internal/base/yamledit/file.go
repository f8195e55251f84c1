package yamledit

import (
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// file is the text of a YAML document. Its methods find where nodes end, which the parser does not report.
type file struct {
	text    string
	newline string
	step    int // spaces per indentation level
}

func newFile(text string, root *yaml.Node) *file {
	f := &file{text: text, newline: "\n", step: 2}
	if strings.Contains(text, "\r\n") {
		f.newline = "\r\n"
	}
	for _, n := range root.Content {
		if n.Kind == yaml.MappingNode && !isFlow(n) && n.Column > root.Column {
			f.step = n.Column - root.Column
		}
	}
	return f
}

func isFlow(n *yaml.Node) bool { return n.Style&yaml.FlowStyle != 0 }

func (f *file) splice(from, to int, text string) {
	f.text = f.text[:min(from, len(f.text))] + text + f.text[min(to, len(f.text)):]
}

// line returns a line break followed by indentation.
func (f *file) line(indent int) string { return f.newline + strings.Repeat(" ", indent) }

// below inserts text after the line in which a node ends.
func (f *file) below(n *yaml.Node, lines string) {
	at := f.next(f.end(n), "\r\n")
	f.splice(at, at, lines)
}

// above inserts a comment before the line in which a node starts.
func (f *file) above(n *yaml.Node, comment string) {
	if comment != "" {
		at := f.lineStart(n.Line)
		f.splice(at, at, f.text[at:f.skip(at, " ")]+"# "+comment+f.newline)
	}
}

// next returns the offset of the next occurrence of any of chars, or the end of the text.
func (f *file) next(at int, chars string) int {
	if i := strings.IndexAny(f.text[at:], chars); i >= 0 {
		return at + i
	}
	return len(f.text)
}

func (f *file) skip(at int, chars string) int {
	return len(f.text) - len(strings.TrimLeft(f.text[at:], chars))
}

func (f *file) lineStart(line int) int {
	at := f.skip(0, "\ufeff")
	for range line - 1 {
		at = min(f.next(at, "\n")+1, len(f.text))
	}
	return at
}

func (f *file) start(n *yaml.Node) int {
	at := f.lineStart(n.Line)
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(f.text[at:])
		at += size
	}
	return at
}

func (f *file) beforeBlanks(n *yaml.Node) int {
	return len(strings.TrimRight(f.text[:f.start(n)], " \t"))
}

// blankBefore returns " " if a value that replaces n needs a leading space.
func (f *file) blankBefore(n *yaml.Node) string {
	if f.beforeBlanks(n) == f.start(n) {
		return " "
	}
	return ""
}

func (f *file) end(n *yaml.Node) int {
	at := f.start(n)
	if n.Kind == yaml.ScalarNode {
		return f.scalarEnd(n, at)
	}
	if len(n.Content) > 0 {
		at = max(at, f.end(n.Content[len(n.Content)-1]))
	}
	if !isFlow(n) {
		return at
	}
	for at = f.next(at, "#]}"); strings.HasPrefix(f.text[at:], "#"); {
		at = f.next(f.next(at, "\n"), "#]}")
	}
	return min(at+1, len(f.text))
}

func (f *file) scalarEnd(n *yaml.Node, at int) int {
	switch {
	case n.Style&yaml.DoubleQuotedStyle != 0:
		return f.quotedEnd(at, '"', `\`)
	case n.Style&yaml.SingleQuotedStyle != 0:
		return f.quotedEnd(at, '\'', "''")
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		at = f.next(at, "\r\n")
	}
	for word := range strings.FieldsSeq(n.Value) {
		if i := strings.Index(f.text[at:], word); i >= 0 {
			at += i + len(word)
		}
	}
	return at
}

func (f *file) quotedEnd(at int, quote byte, escape string) int {
	for at++; at < len(f.text); at++ {
		if strings.HasPrefix(f.text[at:], escape) {
			at++
		} else if f.text[at] == quote {
			return at + 1
		}
	}
	return len(f.text)
}
