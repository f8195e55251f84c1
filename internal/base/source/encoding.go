package source

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// marks lists the byte order marks. UTF-32 comes first, because a UTF-32 mark begins with the bytes of a UTF-16 mark.
var marks = []struct {
	mark, name string
	encoding   encoding.Encoding // nil means UTF-8
}{
	{"\xEF\xBB\xBF", "UTF-8", nil},
	{"\xFF\xFE\x00\x00", "UTF-32", utf32.UTF32(utf32.LittleEndian, utf32.ExpectBOM)},
	{"\x00\x00\xFE\xFF", "UTF-32", utf32.UTF32(utf32.BigEndian, utf32.ExpectBOM)},
	{"\xFF\xFE", "UTF-16", unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM)},
	{"\xFE\xFF", "UTF-16", unicode.UTF16(unicode.BigEndian, unicode.ExpectBOM)},
}

const hintUTF8 = "save it as UTF-8"

// Text converts a file's bytes to UTF-8 without a byte order mark. The mark selects the encoding; PowerShell, for example, writes UTF-16. A
// file without one must be UTF-8, because legacy encodings cannot be told apart and a wrong guess would change a name.
//
// For invalid UTF-8, Text returns the position of the first bad byte as an error and also the text, so that the caller can decide whether
// the byte matters. With other errors the text is nil.
func Text(file string, data []byte) ([]byte, error) {
	for _, m := range marks {
		rest, marked := bytes.CutPrefix(data, []byte(m.mark))
		switch {
		case !marked:
			continue
		case m.encoding == nil:
			return rest, validUTF8(file, rest)
		}
		text, err := m.encoding.NewDecoder().Bytes(data)
		if err != nil {
			return nil, &problem.Problem{Pos: At(file, nil, 0), What: "file has the byte order mark of " + m.name + ", but cannot be decoded: " + err.Error(),
				Hint: hintUTF8}
		}
		if at := bytes.IndexRune(text, utf8.RuneError); at >= 0 { // the decoder's replacement for an incomplete character
			return nil, &problem.Problem{Pos: At(file, text, at), What: "the file contains half a character of " + m.name,
				Hint: "the file is damaged: " + hintUTF8}
		}
		return notNil(text), nil
	}
	if len(data) > 1 && (data[0] == 0) != (data[1] == 0) {
		return nil, &problem.Problem{Pos: At(file, nil, 0), What: "the file looks like UTF-16 without a byte order mark, but must be UTF-8",
			Hint: hintUTF8}
	}
	return notNil(data), validUTF8(file, data)
}

// Decoded is [Text] for a stream, without validation. An incomplete character becomes U+FFFD, and a UTF-8 mark is kept.
func Decoded(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	head, _ := in.Peek(4) // the next read returns any error
	for _, m := range marks {
		if m.encoding != nil && bytes.HasPrefix(head, []byte(m.mark)) {
			return m.encoding.NewDecoder().Reader(in)
		}
	}
	return in
}

// notNil turns nil into an empty slice, because a nil text signals an error.
func notNil(text []byte) []byte {
	if text == nil {
		return []byte{}
	}
	return text
}

func validUTF8(file string, data []byte) error {
	if utf8.Valid(data) {
		return nil
	}
	at := 0
	for at < len(data) {
		r, n := utf8.DecodeRune(data[at:])
		if r == utf8.RuneError && n == 1 {
			break
		}
		at += n
	}
	p := &problem.Problem{Pos: At(file, data, at), What: fmt.Sprintf("byte 0x%02X is not UTF-8", data[at]), Hint: hintUTF8}
	if bytes.IndexByte(data, 0) >= 0 {
		p.What, p.Hint = p.What+"; the file looks like binary data", "name a text file"
	} else {
		p.What += "; the file looks like Latin-1 (or Windows-1252)"
	}
	return p
}

// At returns the position of a byte offset in text. It counts lines and columns (in characters) as editors and the YAML parser do.
func At(file string, text []byte, offset int) problem.Pos {
	before := text[:max(0, min(offset, len(text)))]
	p := problem.Pos{File: file, Line: 1, Col: 1}
	start := 0
	for i, c := range before {
		if c == '\n' || c == '\r' && (i+1 == len(text) || text[i+1] != '\n') {
			p.Line, start = p.Line+1, i+1
		}
	}
	p.Col += utf8.RuneCount(before[start:])
	return p
}
