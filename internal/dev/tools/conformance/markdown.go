package conformance

import (
	"regexp"
	"strings"
)

var listMarker = regexp.MustCompile(`^(?:\d+\.|[a-z]\.|-) `)

// unwrap turns Markdown into the plain text that [Extract] reads: one line for each heading, paragraph, list item and table row, with
// tabs between cells. It leaves out blocks of code.
func unwrap(markdown string) string {
	var w strings.Builder
	inCode, continued := false, false
	for line := range strings.Lines(markdown) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "```"):
			inCode, continued = !inCode, false
		case inCode || line == "":
			continued = false
		case line[0] == '#':
			w.WriteString("\n" + strings.TrimLeft(line, "# "))
			continued = false
		case line[0] == '|':
			w.WriteString("\n" + strings.ReplaceAll(line, "|", "\t"))
		case continued && !listMarker.MatchString(line):
			w.WriteString(" " + line)
		default:
			w.WriteString("\n " + listMarker.ReplaceAllString(line, "")) // the blank keeps it from being taken for a heading
			continued = true
		}
	}
	return w.String()
}
