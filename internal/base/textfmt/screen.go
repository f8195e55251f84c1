// Package textfmt prepares text for people: it wraps, escapes and colors it, and formats lists and counts.
package textfmt

import (
	"fmt"
	"io"
	"strings"
)

// Style is an ANSI attribute. All styles are readable on both light and dark backgrounds.
type Style string

// The styles.
const (
	Plain Style = ""
	Bold  Style = "1"
	Bad   Style = "1;31"
	Good  Style = "1;32"
	Mind  Style = "1;35"
)

// labelWidth is the column at which the text of a field begins.
const labelWidth = 9

// Screen writes text for a person. Write errors are left to the writer.
type Screen struct {
	io.Writer
	Width int // columns; 0 wraps nothing
	Color bool
}

// Paint returns the text after Clean, styled if Color is set.
func (s Screen) Paint(style Style, text string) string {
	if text = Clean(text); !s.Color || style == Plain {
		return text
	}
	return "\x1b[" + string(style) + "m" + text + "\x1b[0m"
}

// Line writes a paragraph.
func (s Screen) Line(style Style, text string) {
	for _, line := range Wrap(Clean(text), s.Width) {
		fmt.Fprintln(s, s.Paint(style, line))
	}
}

// Field writes texts one below the other, with a label before the first. A text that begins with a space is for pasting and is not wrapped.
func (s Screen) Field(label string, texts ...string) {
	for _, text := range texts {
		lines := []string{Clean(text)}
		if !strings.HasPrefix(text, " ") {
			lines = Wrap(lines[0], s.Width-labelWidth)
		}
		for _, line := range lines {
			if label != "" {
				fmt.Fprint(s, s.Paint(Bold, label))
			}
			fmt.Fprintln(s, strings.Repeat(" ", max(1, labelWidth-Columns(label)))+line)
			label = ""
		}
	}
}
