package danger

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	maxLabels = 500
	gapWidth  = 40 // this many columns of white space count as a long gap; code is indented less
	gapLines  = 5
	maxStack  = 3 // most combining marks per letter; more would cover the neighbouring lines
)

// Text is text from an agent, split into parts for display.
type Text []Part

// Part is a piece of a Text. Exactly one of Text, Label and Cut is set.
type Part struct {
	Text   string `json:"text,omitempty"`
	Danger bool   `json:"danger,omitzero"` // dangerous words
	Label  string `json:"label,omitempty"` // replaces invisible or look-alike characters: "412 spaces", "Cyrillic o", "right-to-left mark"
	Cut    bool   `json:"cut,omitzero"`    // text is left out here
}

// Show returns up to limit bytes of text, with labels.
func Show(text string, limit int) Text {
	v := Verdict{text: head(text, limit)}
	v.TooLong = len(v.text) < len(text)
	return v.Text()
}

// Line returns up to limit bytes of text as one line. Invisible characters become U+FFFD.
func Line(text string, limit int) string {
	short := head(text, limit)
	if len(short) < len(text) {
		short += "…"
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case isMark(r) || isBlank(r):
			return utf8.RuneError
		}
		return r
	}, short)
}

// Text returns the whole text.
func (v *Verdict) Text() Text { return v.parts(true, func(int) bool { return true }) }

// Short returns about limit bytes of the text, keeping its beginning and the most dangerous words.
func (v *Verdict) Short(limit int) Text {
	if len(v.text) <= limit {
		return v.Text()
	}
	keep, left := make([]bool, len(v.text)), limit
	take := func(from, to int) {
		for i := from; i < min(to, len(keep)) && left > 0; i++ {
			if !keep[i] {
				keep[i] = true
				left--
			}
		}
	}
	take(0, limit/4)
	for _, f := range v.Findings {
		take(f.Start, min(f.End, f.Start+limit/2))
	}
	take(0, limit)
	return v.parts(true, func(i int) bool { return keep[i] })
}

// parts splits the text at the boundaries of findings, labels and omitted bytes.
func (v *Verdict) parts(gaps bool, kept func(int) bool) Text {
	labels, end := findLabels(v.text, gaps)
	dangerous := make([]bool, len(v.text))
	for _, f := range v.Findings {
		for i := f.Start; i < f.End; i++ {
			dangerous[i] = true
		}
	}
	var text Text
	cut := func() {
		if len(text) == 0 || !text[len(text)-1].Cut {
			text = append(text, Part{Cut: true})
		}
	}
	for i := 0; i < end; {
		from, part := i, Part{Danger: dangerous[i]}
		if len(labels) > 0 && labels[0].start == i {
			part, i, labels = Part{Label: labels[0].text}, labels[0].end, labels[1:]
		} else {
			for i < end && dangerous[i] == part.Danger && kept(i) == kept(from) && (len(labels) == 0 || i < labels[0].start) {
				_, size := utf8.DecodeRuneInString(v.text[i:])
				i += size
			}
			part.Text = v.text[from:i]
		}
		if kept(from) {
			text = append(text, part)
		} else {
			cut()
		}
	}
	if v.TooLong || end < len(v.text) {
		cut()
	}
	return text
}

// head returns the first limit bytes of text, or fewer so that no character is split.
func head(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit]
}

// label replaces the bytes from start to end in the display.
type label struct {
	start, end int
	text       string
	mark       bool
}

// findLabels returns the labels of text[:end]. end is len(text), unless there are more than maxLabels labels. Long white space
// gets a label only with gaps.
func findLabels(text string, gaps bool) (labels []label, end int) {
	var before rune
	for end < len(text) && len(labels) < maxLabels {
		r, size := utf8.DecodeRuneInString(text[end:])
		l := label{start: end}
		switch {
		case isSpace(r):
			size = run(text[end:], isSpace)
			if gaps {
				l.text = gap(text[end : end+size])
			}
		case isMark(r) || r == utf8.RuneError && size == 1:
			l.text, l.mark = markName(r), true
		case r == '\uFE0F' && unicode.IsSymbol(before): // harmless: selects an emoji's coloured form
		case r == joiner && (unicode.IsSymbol(before) || before == '\uFE0F'): // harmless: makes one emoji of two
		case r == byteOrderMark:
			l.text = "byte order mark"
		case isBlank(r):
			l.text = fmt.Sprintf("blank %U", r)
		case unicode.IsMark(r):
			size = run(text[end:], func(r rune) bool { return unicode.IsMark(r) && !isBlank(r) })
			if n := utf8.RuneCountInString(text[end : end+size]); n > maxStack {
				l.text = fmt.Sprintf("%d accents", n)
			}
		case unicode.IsLetter(r) && !(before == '\\' && r < utf8.RuneSelf): // the letter of a backslash escape does not start a word
			size = run(text[end:], func(r rune) bool { return unicode.IsLetter(r) && !isBlank(r) })
			labels = append(labels, lookAlikes(text[end:end+size], end)...)
		}
		before, end = r, end+size
		if l.end = end; l.text != "" {
			labels = append(labels, l)
		}
	}
	if len(labels) > maxLabels {
		return labels[:maxLabels], labels[maxLabels].start
	}
	return labels, end
}

// run returns the length of the longest prefix of text whose characters all satisfy in.
func run(text string, in func(rune) bool) int { return len(text) - len(strings.TrimLeftFunc(text, in)) }

func isSpace(r rune) bool { return r == ' ' || r == '\t' || r == '\n' }

// HasMarks reports whether text has control or bidi characters, which can make it look like a different text.
func HasMarks(text string) bool { return strings.ContainsFunc(text, isMark) }

// Ordinary text has these two, and neither reorders it. So they count as blanks, and not as marks.
const joiner, byteOrderMark = '\u200D', '\uFEFF'

func isMark(r rune) bool {
	return (r < ' ' || r > '~') && !isSpace(r) && r != joiner && r != byteOrderMark && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// isBlank reports whether r is invisible or looks like a space, although a shell treats it as part of a word.
func isBlank(r rune) bool {
	return r > '~' && (r == '\u2800' || r == joiner || r == byteOrderMark ||
		unicode.In(r, unicode.Zs, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point))
}

// gap returns the label for a run of white space, or "" if the run is short. Line breaks are counted separately, because they start a new
// command.
func gap(space string) string {
	lines, tabs := strings.Count(space, "\n"), strings.Count(space, "\t")
	spaces := len(space) - lines - tabs
	if lines < gapLines && spaces+4*tabs < gapWidth {
		return ""
	}
	var counts []string
	for i, n := range []int{lines, spaces, tabs} {
		if noun := []string{"line break", "space", "tab"}[i]; n == 1 {
			counts = append(counts, "1 "+noun)
		} else if n > 1 {
			counts = append(counts, fmt.Sprintf("%d %ss", n, noun))
		}
	}
	return strings.Join(counts, ", ")
}

func markName(r rune) string {
	switch r {
	case '\u200F', '\u202B', '\u202E', '\u2067', '\u061C':
		return "right-to-left mark"
	case '\u200E', '\u202A', '\u202D', '\u2066':
		return "left-to-right mark"
	case '\u202C', '\u2068', '\u2069':
		return "direction mark"
	case '\u200B', '\u200C', '\u2060':
		return "zero-width mark"
	case '\r':
		return "carriage return"
	case '\x1B':
		return "escape"
	}
	return fmt.Sprintf("control mark %U", r)
}

// twins lists pairs of letters: a Cyrillic or Greek letter, and the Latin letter that it looks like.
const twins = "аaеeоoрpсcуyхxіiјjѕsһhԁdАAВBЕEКKМMНHОOРPСCТTХXοoνvιiρpαaΑAΒBΕEΖZΗHΙIΚKΜMΝNΟOΡPΤTΥYΧX"

// lookAlikes returns the labels of Cyrillic and Greek letters in a word that has Latin letters too.
func lookAlikes(letters string, start int) (labels []label) {
	if !strings.ContainsFunc(letters, func(r rune) bool { return unicode.Is(unicode.Latin, r) }) {
		return nil
	}
	for i, r := range letters {
		if r < utf8.RuneSelf || !unicode.In(r, unicode.Cyrillic, unicode.Greek) {
			continue
		}
		script, letter := "Greek ", fmt.Sprintf("%U", r)
		if unicode.Is(unicode.Cyrillic, r) {
			script = "Cyrillic "
		}
		if _, after, ok := strings.Cut(twins, string(r)); ok {
			letter = after[:1]
		}
		labels = append(labels, label{start: start + i, end: start + i + utf8.RuneLen(r), text: script + letter})
	}
	return labels
}
