package doctor

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Byte limits for printing untrusted text. The end is kept too, because a long list often ends with the problem.
const (
	shownHead = 1200
	shownTail = 300
	shownName = 100
)

// clean truncates untrusted text and makes it safe for a terminal.
func clean(s string) string { return plain(clip(s, shownHead, shownTail)) }

// cleanName is like clean, for a name in a list. It quotes a name that could be read as two names.
func cleanName(s string) string {
	s = clip(s, shownName, 0)
	if strings.ContainsAny(s, ",;: \"") {
		return strconv.Quote(s)
	}
	return plain(s)
}

// cleanObject is cleanName for an object, which has a kind and a name.
func cleanObject(s string) string {
	s = clip(s, 2*shownName, 0)
	if strings.ContainsAny(s, ",;\"") {
		return strconv.Quote(s)
	}
	return plain(s)
}

func plain(s string) string { return textfmt.Printable(strings.ToValidUTF8(s, "\ufffd")) }

// clip shortens a long string to its first head bytes and its last tail bytes, and says in between how long it was.
func clip(s string, head, tail int) string {
	said := fmt.Sprintf("… (%d bytes)", len(s))
	if len(s) <= head+tail+len(said) {
		return s
	}
	for head > 0 && !utf8.RuneStart(s[head]) {
		head--
	}
	end := len(s) - tail
	for end < len(s) && !utf8.RuneStart(s[end]) {
		end++
	}
	if tail > 0 {
		said += " …"
	}
	return s[:head] + said + s[end:]
}

// list joins names and abbreviates those beyond most; 0 means no limit.
func list(names []string, most int) string {
	if most > 0 && len(names) > most+1 { // "and 1 more" is no shorter than the name
		return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
	}
	return strings.Join(names, ", ")
}

// narrowest is the width below which text is not wrapped further.
const narrowest = 40

// wrap breaks a line at spaces to fit width where possible, and indents the continuation lines.
func wrap(line string, width int, indent string) string {
	if width == 0 || utf8.RuneCountInString(line) <= width {
		return line
	}
	body := strings.TrimLeft(line, " ")
	start := len(line) - len(body)
	return line[:start] + textfmt.Hang(body, start, max(width, narrowest), indent)
}
