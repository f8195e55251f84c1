package textfmt

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// Wrap breaks a text at blanks. A word stays whole, so that a subject can be copied.
func Wrap(text string, columns int) (lines []string) {
	start, at, used := 0, 0, 0
	for word := range strings.SplitSeq(text, " ") {
		if columns > 0 && used > 0 && used+Columns(word) > columns {
			lines, start, used = append(lines, text[start:at-1]), at, 0
		}
		at, used = at+len(word)+1, used+Columns(word)+1
	}
	if start < len(text) {
		lines = append(lines, text[start:])
	}
	return lines
}

// Columns returns the width on a terminal of a text that has been through Clean.
func Columns(text string) (n int) {
	for _, r := range text {
		if r < utf8.RuneSelf {
			n++
			continue
		}
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.Is(unicode.Mn, r):
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			n += 2
		default:
			n++
		}
	}
	return n
}

// Hang breaks a text at blanks into lines of width characters. The text starts at column start, and later lines begin with indent.
func Hang(text string, start, width int, indent string) string {
	var b strings.Builder
	at := start
	for i, word := range strings.Split(text, " ") {
		n := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case at+1+n > width:
			b.WriteString("\n" + indent)
			at = len(indent)
		default:
			b.WriteByte(' ')
			at++
		}
		b.WriteString(word)
		at += n
	}
	return b.String()
}

// Shorten shortens text to at most the given number of characters.
func Shorten(text string, most int) string {
	if list := []rune(text); len(list) > most {
		return string(list[:most-1]) + "…"
	}
	return text
}

// Cut shortens a text to the given number of bytes without splitting a character, and adds "…" if it removed anything.
func Cut(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	for bytes > 0 && !utf8.RuneStart(text[bytes]) {
		bytes--
	}
	return text[:bytes] + "…"
}
