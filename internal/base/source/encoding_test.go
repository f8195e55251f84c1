package source

import (
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// utf16Text encodes text as PowerShell's > and Notepad do.
func utf16Text(text string, bigEndian, marked bool) []byte {
	if marked {
		text = "\uFEFF" + text
	}
	var out []byte
	for _, u := range utf16.Encode([]rune(text)) {
		if bigEndian {
			out = append(out, byte(u>>8), byte(u))
		} else {
			out = append(out, byte(u), byte(u>>8))
		}
	}
	return out
}

func utf32Text(text string) []byte {
	var out []byte
	for _, r := range "\uFEFF" + text {
		out = append(out, byte(r), byte(r>>8), byte(r>>16), 0)
	}
	return out
}

// A byte order mark selects the encoding. Text without one must be UTF-8 and is refused at its first bad byte.
func TestText(t *testing.T) {
	const text = "a: ä\r\nb: 👍\n"
	for _, tt := range []struct {
		name, in, want, err string
	}{
		{"UTF-8", text, text, ""},
		{"UTF-8 with a mark", "\uFEFF" + text, text, ""},
		{"UTF-16, little endian", string(utf16Text(text, false, true)), text, ""},
		{"UTF-16, big endian", string(utf16Text(text, true, true)), text, ""},
		{"UTF-32", string(utf32Text(text)), text, ""},
		{"nothing but a mark", "\uFEFF", "", ""},
		{"nothing but a mark of UTF-16", "\xff\xfe", "", ""},
		{"nothing", "", "", ""},
		{"UTF-16 without a mark", string(utf16Text(text, false, false)), "", "f:1:1: the file looks like UTF-16 without a byte order mark, but must be UTF-8"},
		{"UTF-16, big endian, without a mark", string(utf16Text(text, true, false)), "", "f:1:1: the file looks like UTF-16 without a byte order mark, but must be UTF-8"},
		{"half a UTF-16 character", string(utf16Text(text, false, true)[:19]), "", "f:2:3: the file contains half a character of UTF-16"},
		{"Latin-1", "x\nä: \xe9", "x\nä: \xe9", "f:2:4: byte 0xE9 is not UTF-8; the file looks like Latin-1 (or Windows-1252)"},
		{"Latin-1 behind a mark", "\uFEFFä: \xe9", "ä: \xe9", "f:1:4: byte 0xE9 is not UTF-8; the file looks like Latin-1 (or Windows-1252)"},
		{"no text", "PNG\x89\r\n\x00", "PNG\x89\r\n\x00", "f:1:4: byte 0x89 is not UTF-8; the file looks like binary data"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Text("f", []byte(tt.in))
			said := ""
			if err != nil {
				said = err.Error()
			}
			if diff := cmp.Diff([]string{tt.want, tt.err}, []string{string(got), said}); diff != "" {
				t.Errorf("text and error (-want +got):\n%s", diff)
			}
		})
	}
}

// Syntax errors have exact positions, which stoppedAt reads from the parser's private fields. This fails if a new parser version moves
// those fields.
func TestSyntaxPlaces(t *testing.T) {
	const copied = " is not allowed here; use a plain space, or none | retype it: text copied from a web page or a chat often has such characters\n"
	for _, tt := range []struct{ in, want string }{
		{"a: b: c", "f:1:5: not valid YAML: mapping values are not allowed in this context\n"},
		{"# c\n\n\nä: ö: c", "f:4:5: not valid YAML: mapping values are not allowed in this context\n"},
		{"a: b\r\nc: @\r\n", "f:2:4: not valid YAML: found character that cannot start any token\n"},
		{"\uFEFFä: @", "f:1:4: not valid YAML: found character that cannot start any token\n"},
		{"x:\n  - a\n b: c\n", "f:3:2: not valid YAML: did not find expected key in the map that begins at 1:1\n"},
		{"a: b\nc: 'd\n", "f:3:1: not valid YAML: found unexpected end of stream in the quoted text that begins at 2:4\n"},
		{"a: b\nc: *d\n", "f:2:4: not valid YAML: unknown anchor 'd' referenced\n"},
		{"a: b\nc: d\x00", "f:2:5: control character U+0000 is not allowed | remove it\n"},
		{"a: b\n\tc: d\n\te: f\n", "f:2:1: tab characters are not allowed, and 2 lines have one; use spaces\n"},
		{"```yaml\na: b\n```\n", "f:1:1: the text is inside a Markdown code fence (```) | remove the lines that begin with ```\n"},
		{"a:\u00A0b\nc: d\n", "f:1:3: no-break space (U+00A0)" + copied},
		{"a: b\n\u00A0 c: d\n", "f:2:1: no-break space (U+00A0)" + copied},
		{"ä\u00A0: b\n", "f:1:2: no-break space (U+00A0)" + copied},
		{"a: 5\u200B\n", "f:1:5: zero-width space (U+200B)" + copied},
		{"a: b\n\uFEFFc: d\n", "f:2:1: byte order mark inside the text (U+FEFF)" + copied},
		{"a: \"b\u00A0c\"\nd: as\u00A0prose has it\n# \u00A0\n", ""},
		{"# caf\xe9\na: b\n", ""}, // the bad byte is only in a comment
		{"# caf\xe9\na: b: c\n", "f:1:6: byte 0xE9 is not UTF-8; the file looks like Latin-1 (or Windows-1252) | save it as UTF-8\n"},
	} {
		r := &Report{}
		Parse(r, "f", []byte(tt.in))
		if diff := cmp.Diff(tt.want, lines(r.Err())); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.in, diff)
		}
	}
	if _, _, err := DecodeParams("f", []byte("a: b\u00A0c\n"), nil); lines(err) != "f:1:5: no-break space (U+00A0)"+copied {
		t.Errorf("inside a word of a parameter, got %v", err)
	}
}

// Any input gives valid UTF-8 or an error with a position.
func FuzzText(f *testing.F) {
	for _, text := range []string{"", "a: b", "\uFEFFa", "\xff\xfea\x00", "\xfe\xff\x00a", "\xff\xfe\x00\x00a\x00\x00\x00", "\xff\xfe\x00\xd8", "a\x00", "\xe9", "\xff\xfe"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Text("f", data)
		if err == nil && (text == nil || !utf8.Valid(text)) {
			t.Errorf("%q gives %q", data, text)
		}
		if err != nil && !strings.HasPrefix(err.Error(), "f:") {
			t.Errorf("%q: %v has no place", data, err)
		}
	})
}

func TestJunk(t *testing.T) {
	for name, want := range map[string]bool{".#rows.yaml": true, "._rows.yaml": true, ".DS_Store": true, ".~lock.rows.yaml#": true, "Thumbs.db": true,
		"rows.yaml": false, ".rows.yaml": false, ".cotal": false, "#rows.yaml": false} {
		if got := Junk(name); got != want {
			t.Errorf("%s, got %v, want %v", name, got, want)
		}
	}
}

// A space-like character at the edge of an unquoted string is read as a space, so existing contracts with one still load.
func TestBlanksAtEdges(t *testing.T) {
	for text, want := range map[string]string{"a: b c\u00a0\n": "b c", "a: \u00a0b\n": "b", "a: \"b\u00a0\"\n": "b\u00a0", "a: b\u00a0c\n": "b\u00a0c"} {
		r := &Report{}
		got := Parse(r, "f", []byte(text)).Map("a").Get("a").Text()
		if diff := cmp.Diff(want, got); diff != "" || r.Err() != nil {
			t.Errorf("%q: %s %v", text, diff, r.Err())
		}
	}
}
