package source

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// mark is a position as the YAML parser counts it: from 1, with columns in characters.
type mark struct{ line, col int }

func (m mark) pos(file string) problem.Pos {
	return problem.Pos{File: file, Line: m.line, Col: m.col}
}

func (m mark) compare(o mark) int {
	return cmp.Or(cmp.Compare(m.line, o.line), cmp.Compare(m.col, o.col))
}

// blank is a character that is invisible or looks like a space, but that YAML treats as part of a word.
type blank struct {
	mark
	char   rune
	offset int
}

// invisibles records the characters of a text that editors do not show.
type invisibles struct {
	control *blank // the first control character; the parser refuses it without a position
	tab     mark   // the first tab
	tabbed  int    // number of lines with a tab
	blanks  []blank
}

func findInvisibles(text string) invisibles {
	var out invisibles
	at, tabbed := mark{1, 1}, 0
	for i, r := range text {
		switch {
		case r == '\n' || r == '\r' && !strings.HasPrefix(text[i+1:], "\n"):
			at = mark{at.line + 1, 0}
		case r == '\r':
		case r == '\t' && tabbed != at.line:
			if tabbed == 0 {
				out.tab = at
			}
			tabbed = at.line
			out.tabbed++
		case r == '\t':
		case isBlank(r):
			out.blanks = append(out.blanks, blank{at, r, i})
		case unicode.IsControl(r) || r == 0xFFFE || r == 0xFFFF:
			if out.control == nil {
				out.control = &blank{at, r, i}
			}
		}
		at.col++
	}
	return out
}

// isBlank reports whether r is a blank. The two zero-width joiners are not, because several scripts use them inside words.
func isBlank(r rune) bool {
	const nextLine = 0x85
	return r > '~' && r != '\u200C' && r != '\u200D' && (r == nextLine || unicode.In(r, unicode.Zs, unicode.Zl, unicode.Zp, unicode.Cf))
}

// separates reports whether b is where YAML expects a space: at the edge of a line, or next to punctuation. It looks at most 80
// bytes each way, so that a file full of blanks is still checked quickly.
func (b blank) separates(text []byte) bool {
	const far = 80
	skip := func(r rune) bool { return r == ' ' || isBlank(r) }
	end := b.offset + utf8.RuneLen(b.char)
	before := bytes.TrimRightFunc(text[max(0, b.offset-far):b.offset], skip)
	after := bytes.TrimLeftFunc(text[end:min(len(text), end+far)], skip)
	return len(before) == 0 || strings.IndexByte("\r\n:-,[{", before[len(before)-1]) >= 0 ||
		len(after) == 0 || strings.IndexByte("\r\n:#,]}", after[0]) >= 0
}

// syntaxError is a YAML syntax error with its position.
type syntaxError struct {
	at   mark
	what string
}

func (e *syntaxError) Error() string { return e.what }

// stoppedAt adds the exact position to a parser error. The parser's messages give at most a line, sometimes the previous one, so the
// position is read from its private fields. The library no longer changes, and a test checks the positions.
func stoppedAt(dec *yaml.Decoder, text []byte, err error) error {
	if _, placed := err.(*syntaxError); placed {
		return err
	}
	e := &syntaxError{at: mark{1, 1}, what: strings.TrimPrefix(err.Error(), "yaml: ")}
	if rest, ok := strings.CutPrefix(e.what, "line "); ok {
		if _, what, ok := strings.Cut(rest, ": "); ok {
			e.what = what
		}
	}
	field := func(v reflect.Value, names ...string) reflect.Value {
		for _, name := range names {
			if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
				return reflect.Value{}
			}
			v = v.FieldByName(name)
		}
		return v
	}
	place := func(v reflect.Value) (m mark, ok bool) {
		line, col := field(v, "line"), field(v, "column")
		if !line.IsValid() || !col.IsValid() {
			return m, false
		}
		return mark{int(line.Int()) + 1, int(col.Int()) + 1}, true
	}
	reader := field(reflect.ValueOf(dec), "parser")
	parser := field(reader, "parser")
	at := field(parser, "problem_mark")
	if problem := field(parser, "problem"); problem.IsValid() && problem.Len() == 0 { // not a syntax error but, for example, an unknown alias
		at = field(reader, "event", "start_mark")
	}
	if m, ok := place(at); ok {
		e.at = m
	}
	if last := At("", text, len(text)); e.at.line > last.Line { // the parser appends a newline
		e.at = mark{last.Line, last.Col}
	}
	if context := field(parser, "context"); context.IsValid() && context.Kind() == reflect.String {
		if m, ok := place(field(parser, "context_mark")); ok && m != e.at && within[context.String()] != "" {
			e.what += fmt.Sprintf(" in the %s that begins at %d:%d", within[context.String()], m.line, m.col)
		}
	}
	return e
}

// within maps the parser's context strings to the nouns used in messages.
var within = map[string]string{
	"while parsing a flow sequence": "list", "while parsing a block collection": "list", "while parsing a flow mapping": "map",
	"while parsing a block mapping": "map", "while scanning a quoted scalar": "quoted text", "while scanning a simple key": "key",
}

// cause picks the error to report for invalid YAML. It prefers a Markdown code fence, or an earlier look-alike of a space,
// to the parser's own error, because those are the likelier cause.
func (u invisibles) cause(file string, text []byte, err error) Error {
	e, ok := err.(*syntaxError)
	if !ok {
		return Error{Kind: problem.Syntax, Pos: At(file, nil, 0), What: "not valid YAML: " + err.Error()}
	}
	if fence := codeFence(file, text); fence != nil {
		return *fence
	}
	if i := slices.IndexFunc(u.blanks, func(b blank) bool { return b.compare(e.at) <= 0 && b.separates(text) }); i >= 0 {
		return u.blanks[i].wrong(file)
	}
	return Error{Kind: problem.Syntax, Pos: e.at.pos(file), What: "not valid YAML: " + e.what}
}

// PasteError checks whether dec failed because of a Markdown code fence, or a tab or invisible character. It returns nil for any other
// cause, and never quotes the text. It is for YAML that [Parse] does not read, such as Kubernetes manifests.
func PasteError(file string, text []byte, dec *yaml.Decoder, err error) *Error {
	if fence := codeFence(file, text); fence != nil {
		return fence
	}
	at := stoppedAt(dec, text, err).(*syntaxError).at
	for _, b := range findInvisibles(string(text)).blanks {
		if (b.line == at.line || b.line == at.line-1) && b.separates(text) {
			return new(b.wrong(file))
		}
	}
	if lines := bytes.Split(text, []byte("\n")); at.line <= len(lines) && bytes.HasPrefix(bytes.TrimLeft(lines[at.line-1], " "), []byte("\t")) {
		return new(invisibles{tab: at}.tabs(file))
	}
	return nil
}

// codeFence returns an error if the text was copied from Markdown together with its fence.
func codeFence(file string, text []byte) *Error {
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("```")) {
		return &Error{Pos: At(file, nil, 0), What: "the text is inside a Markdown code fence (```)", Hint: "remove the lines that begin with ```"}
	}
	return nil
}

var blankNames = map[rune]string{0xA0: "no-break space", 0x202F: "narrow no-break space", 0x3000: "ideographic space", 0x200B: "zero-width space",
	0xFEFF: "byte order mark inside the text", 0xAD: "soft hyphen", 0x2028: "line separator"}

// wrong returns the error for an invisible character, or a look-alike of a space, outside quotes.
func (b blank) wrong(file string) Error {
	return Error{Pos: b.pos(file),
		What: fmt.Sprintf("%s (%U) is not allowed here; use a plain space, or none", cmp.Or(blankNames[b.char], "invisible character"), b.char),
		Hint: "retype it: text copied from a web page or a chat often has such characters"}
}

// trimBlanks strips blanks from the edges of an unquoted string, as YAML does with spaces. It leaves them on a number or boolean, whose
// type would change; word then refuses that value.
func trimBlanks(n *yaml.Node) {
	edges := strings.TrimFunc(n.Value, isBlank)
	if n.Kind == yaml.ScalarNode && n.Style == 0 && edges != "" && (&yaml.Node{Kind: yaml.ScalarNode, Value: edges}).ShortTag() == "!!str" {
		n.Value = edges
	}
}

// word refuses invisible characters and look-alikes of a space in an unquoted word, where they would silently become part of the value.
func (c *checker) word(n *yaml.Node) {
	if len(c.blanks) == 0 || n.Kind != yaml.ScalarNode || n.Style&^yaml.TaggedStyle != 0 || !strings.ContainsFunc(n.Value, isBlank) {
		return
	}
	i, _ := slices.BinarySearchFunc(c.blanks, mark{n.Line, n.Column}, func(b blank, m mark) int { return b.compare(m) })
	if i < len(c.blanks) {
		c.r.Add(c.blanks[i].wrong(c.file))
	}
}
