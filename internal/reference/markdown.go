package reference

import (
	"fmt"
	"strings"
	"time"
)

// document is a page in Markdown that is being written.
type document struct {
	strings.Builder
}

// line writes one line.
func (d *document) line(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

// heading writes a heading of a level, 1 being the title, apart from what is above and below it.
func (d *document) heading(level int, text string) {
	if d.Len() > 0 {
		d.line("")
	}
	d.line("%s %s", strings.Repeat("#", level), text)
	d.line("")
}

// table writes rows under a head, or that there are none.
func (d *document) table(head []string, rows [][]string) {
	if len(rows) == 0 {
		d.line("None.")
		return
	}
	d.row(head)
	d.line("|%s", strings.Repeat("---|", len(head)))
	for _, r := range rows {
		d.row(r)
	}
}

// row writes one row. A bar ends a cell, even within code, so that one in the text is escaped.
func (d *document) row(cells []string) {
	d.WriteByte('|')
	for _, cell := range cells {
		d.WriteByte(' ')
		d.WriteString(strings.ReplaceAll(cell, "|", `\|`))
		if cell != "" {
			d.WriteByte(' ')
		}
		d.WriteByte('|')
	}
	d.WriteByte('\n')
}

var markup = strings.NewReplacer(`\`, `\\`, "<", "&lt;", "*", `\*`, "`", "\\`", "[", `\[`)

// escape writes text of a contract on one line, so that nothing in it is read as Markdown.
func escape(text string) string { return markup.Replace(strings.Join(strings.Fields(text), " ")) }

var codeText = strings.NewReplacer("`", "'", "\n", " ", "\r", " ")

// code writes text as a code span on one line, and nothing for "". A backtick would end the span and becomes an apostrophe.
func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + codeText.Replace(text) + "`"
}

// codes writes a list of code spans.
func codes(texts []string) string {
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = code(t)
	}
	return strings.Join(out, ", ")
}

// anchor is the anchor that a heading gets.
func anchor(heading string) string { return strings.ReplaceAll(strings.ToLower(heading), " ", "-") }

// link names something that has a heading of its own on the same page, such as "Profile" and its name; "" stays "".
func link(kind, name string) string {
	if name == "" {
		return ""
	}
	return fmt.Sprintf("[%s](#%s)", name, anchor(kind+" "+name))
}

// links writes a list of links.
func links(kind string, names []string) string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = link(kind, n)
	}
	return strings.Join(out, ", ")
}

// duration writes a duration as a contract does.
func duration(d time.Duration) string {
	switch day := 24 * time.Hour; {
	case d == 0:
		return "0s"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}
