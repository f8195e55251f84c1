package wire

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// maxJSONDepth is how deep a strict document may nest: a handle needs five levels.
const maxJSONDepth = 16

// jsonKind is the kind of a JSON value.
type jsonKind string

// The kinds of values, as error messages name them.
const (
	jsonObject jsonKind = "an object"
	jsonArray  jsonKind = "an array"
	jsonString jsonKind = "a string"
	jsonNumber jsonKind = "a number"
	jsonBool   jsonKind = "a boolean"
	jsonNull   jsonKind = "null"
)

// jsonNode is a JSON value with its position. A signed artifact must have exactly one meaning, and its faults need positions. encoding/json
// would keep the last of two equal names, replace lone surrogates and drop positions.
type jsonNode struct {
	kind      jsonKind
	path      string // "grants[0].endpoint"; "" is the document
	line, col int
	text      string // a decoded string, or the source text of a number or boolean
	members   []jsonMember
	items     []*jsonNode
}

type jsonMember struct {
	name  string
	key   *jsonNode
	value *jsonNode
}

// jsonReader builds nodes from the tokens of jsontext, which reads strict RFC 8259 and refuses lone surrogates, as I-JSON does.
type jsonReader struct {
	data      []byte
	tokens    *jsontext.Decoder
	at        int // the offset that line and col refer to
	line, col int
}

// parseJSON reads one document.
func parseJSON(data []byte) (*jsonNode, *Fault) {
	// Allow duplicate names here: the method members reports them, with the line of the first.
	r := &jsonReader{data: data, tokens: jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true)), line: 1, col: 1}
	if !utf8.Valid(data) || bytes.HasPrefix(data, []byte("\uFEFF")) {
		return nil, r.faultAt(firstInvalid(data), "not plain UTF-8", "", "UTF-8 without a byte order mark")
	}
	root, fault := r.value("", 1)
	if rest := r.skip(""); fault == nil && rest < len(data) {
		fault = r.faultAt(rest, "not valid JSON", r.found(rest), "one value with nothing after it")
	}
	return root, fault
}

// firstInvalid returns the offset of the first byte that is not UTF-8, or 0.
func firstInvalid(data []byte) int {
	for at, c := range string(data) {
		if c == utf8.RuneError && !bytes.HasPrefix(data[at:], []byte("\uFFFD")) {
			return at
		}
	}
	return 0
}

// skip returns the offset of the first byte after the last token that is neither white space nor one of the separators.
func (r *jsonReader) skip(separators string) int {
	return len(r.data) - len(bytes.TrimLeft(r.data[r.tokens.InputOffset():], " \t\r\n"+separators))
}

// moveTo advances line and col to an offset.
func (r *jsonReader) moveTo(offset int) {
	for r.at < offset {
		c, size := utf8.DecodeRune(r.data[r.at:])
		r.at, r.col = r.at+size, r.col+1
		if c == '\n' {
			r.line, r.col = r.line+1, 1
		}
	}
}

func (r *jsonReader) faultAt(offset int, what, got, want string) *Fault {
	r.moveTo(offset)
	return &Fault{Line: r.line, Col: r.col, What: what, Got: got, Want: want}
}

// found describes the input at an offset, for an error message.
func (r *jsonReader) found(offset int) string {
	if offset >= len(r.data) {
		return "the end of the file"
	}
	c, _ := utf8.DecodeRune(r.data[offset:])
	return strconv.QuoteRune(c)
}

// token reads the next token, and moves to its start.
func (r *jsonReader) token() (jsontext.Token, *Fault) {
	start := r.skip(",:")
	token, err := r.tokens.ReadToken()
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case err == nil:
		r.moveTo(start)
		return token, nil
	case !ok || r.tokens.StackDepth() == 0 && int(syntax.ByteOffset) == start:
		return token, r.faultAt(r.skip(""), "not valid JSON", r.found(r.skip("")), "a value")
	}
	return token, r.faultAt(int(syntax.ByteOffset), "not valid JSON: "+syntax.Err.Error(), "", "")
}

var jsonKinds = map[jsontext.Kind]jsonKind{'{': jsonObject, '[': jsonArray, '"': jsonString, '0': jsonNumber, 't': jsonBool, 'f': jsonBool,
	'n': jsonNull}

func (r *jsonReader) value(path string, depth int) (*jsonNode, *Fault) {
	token, fault := r.token()
	if fault != nil {
		return nil, fault
	}
	if depth > maxJSONDepth {
		return nil, r.faultAt(r.at, "is nested too deeply", fmt.Sprintf("more than %d levels", maxJSONDepth), "")
	}
	n := &jsonNode{kind: jsonKinds[token.Kind()], path: path, line: r.line, col: r.col}
	switch n.kind {
	case jsonObject:
		fault = r.members(n, depth)
	case jsonArray:
		fault = r.items(n, depth)
	case jsonString, jsonNumber, jsonBool:
		n.text = token.String()
	}
	return n, fault
}

func (r *jsonReader) members(n *jsonNode, depth int) *Fault {
	seen := map[string]int{}
	for {
		token, fault := r.token()
		if fault != nil || token.Kind() == '}' {
			return fault
		}
		key := &jsonNode{kind: jsonString, path: joinPath(n.path, token.String()), line: r.line, col: r.col, text: token.String()}
		if line, dup := seen[key.text]; dup {
			return &Fault{Path: key.path, Line: key.line, Col: key.col, What: fmt.Sprintf("duplicate key, first given in line %d", line),
				Hint: "remove one of them, because JSON parsers disagree about which one counts"}
		}
		seen[key.text] = key.line
		value, fault := r.value(key.path, depth+1)
		if fault != nil {
			return fault
		}
		n.members = append(n.members, jsonMember{key.text, key, value})
	}
}

func (r *jsonReader) items(n *jsonNode, depth int) *Fault {
	for r.tokens.PeekKind() != ']' {
		item, fault := r.value(fmt.Sprintf("%s[%d]", n.path, len(n.items)), depth+1)
		if fault != nil {
			return fault
		}
		n.items = append(n.items, item)
	}
	_, fault := r.token()
	return fault
}

func joinPath(path, name string) string {
	if !plainKey(name) {
		name = strconv.Quote(short(name))
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

func plainKey(name string) bool { return isRouting(name) && len(name) <= maxToken }
