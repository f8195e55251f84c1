package aep

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxInteger is the largest integer in an attribute or a position. JavaScript cannot represent larger integers exactly.
const MaxInteger = 1<<53 - 1

// decoder reads from a bytes.Buffer, so that jsontext returns slices of the input instead of copies.
type decoder struct {
	jsontext.Decoder
	input bytes.Buffer
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// walk calls visit for each member of an object or element of an array, depending on kind. Names are unquoted. It refuses duplicate names
// at any depth, invalid UTF-8 and trailing data.
func walk(text []byte, kind jsontext.Kind, visit func(name []byte, value jsontext.Value) bool) error {
	d := decoders.Get().(*decoder)
	defer func() {
		d.input = bytes.Buffer{}
		d.Reset(&d.input)
		decoders.Put(d)
	}()
	d.input = *bytes.NewBuffer(text)
	d.Reset(&d.input)
	if token, err := d.ReadToken(); err != nil || token.Kind() != kind {
		if kind == '[' {
			return errors.New("not a JSON array")
		}
		return errors.New("not a JSON object")
	}
	for next := d.PeekKind(); next != '}' && next != ']'; next = d.PeekKind() {
		var name []byte
		if kind == '{' {
			quoted, err := d.next(text)
			if err != nil {
				return err
			}
			name = unquote(quoted)
		}
		value, err := d.next(text)
		if err != nil || !visit(name, value) {
			return err
		}
	}
	if _, err := d.ReadToken(); err != nil {
		return syntax(err)
	}
	if len(trimSpace(text[d.InputOffset():])) > 0 {
		return fmt.Errorf("text follows the JSON at byte %d", d.InputOffset())
	}
	return nil
}

// next returns the next value as a part of text, so that it outlasts the decoder's next step.
func (d *decoder) next(text []byte) (jsontext.Value, error) {
	value, err := d.ReadValue()
	if err != nil {
		return nil, syntax(err)
	}
	end := int(d.InputOffset())
	return text[end-len(value) : end : end], nil
}

// syntax rewrites a jsontext error without its JSON path, which can be as long as the input.
func syntax(err error) error {
	cause, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case !ok || errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON ends too early")
	case errors.Is(err, jsontext.ErrDuplicateName):
		return fmt.Errorf("the key %s is repeated at byte %d", brief(cause.JSONPointer.LastToken()), cause.ByteOffset)
	}
	return fmt.Errorf("not JSON at byte %d: %v", cause.ByteOffset, cause.Err)
}

// members yields the members of a JSON object that is known to be valid. It yields nothing for a value that is not an object.
func members(object []byte) iter.Seq2[string, jsontext.Value] {
	return func(yield func(string, jsontext.Value) bool) {
		_ = walk(object, '{', func(name []byte, value jsontext.Value) bool { return yield(string(name), value) })
	}
}

// elements yields the elements of a JSON array that is known to be valid. It yields nothing for a value that is not an array.
func elements(array []byte) iter.Seq[jsontext.Value] {
	return func(yield func(jsontext.Value) bool) {
		_ = walk(array, '[', func(_ []byte, value jsontext.Value) bool { return yield(value) })
	}
}

// memberOf returns the member of an object with this name, or nil.
func memberOf(object []byte, name string) jsontext.Value {
	for other, value := range members(object) {
		if other == name {
			return value
		}
	}
	return nil
}

// textOf returns the member of an object with this name if it is a string, else "".
func textOf(object []byte, name string) string {
	if value := memberOf(object, name); value.Kind() == '"' {
		return string(unquote(value))
	}
	return ""
}

// rewriteObject returns the object with the values that rewrite returns, in the same order. A nil drops the member.
func rewriteObject(object []byte, rewrite func(name string, value jsontext.Value) []byte) []byte {
	out := []byte{'{'}
	for name, value := range members(object) {
		if kept := rewrite(name, value); kept != nil {
			out = appendMember(out, name, kept)
		}
	}
	return append(out, '}')
}

// rewriteArray is like rewriteObject for an array. place is the element's index, counted from 1.
func rewriteArray(array []byte, rewrite func(place int, value jsontext.Value) []byte) []byte {
	out, place := []byte{'['}, 0
	for value := range elements(array) {
		place++
		if kept := rewrite(place, value); kept != nil {
			out = append(appendComma(out), kept...)
		}
	}
	return append(out, ']')
}

// appendMember adds a member to an object that is not closed yet.
func appendMember(object []byte, name string, value []byte) []byte {
	object, _ = jsontext.AppendQuote(appendComma(object), name) // fails only on invalid UTF-8, which it replaces
	return append(append(object, ':'), value...)
}

// appendComma prepares an object or array that is not closed yet for one more entry.
func appendComma(open []byte) []byte {
	if last := open[len(open)-1]; last == '{' || last == '[' {
		return open
	}
	return append(open, ',')
}

func quote(text string) []byte {
	quoted, _ := jsontext.AppendQuote(nil, text) // invalid UTF-8 is replaced
	return quoted
}

// unquote returns the text of a valid JSON string.
func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, quoted)
	return text
}

func trimSpace(text []byte) []byte { return bytes.Trim(text, " \t\r\n") }

// brief quotes the start of untrusted text for an error.
func brief(text string) string { return fmt.Sprintf("%.40q", text) }

// scalar returns a string, an int64 or a bool.
func scalar(value jsontext.Value) (any, bool) {
	switch kind := value.Kind(); kind {
	case '"':
		return string(unquote(value)), true
	case 't', 'f':
		return kind == 't', true
	}
	return integer(value)
}

// integer parses a whole number within ±MaxInteger. As in JSON Schema, 1.0 and 1e3 are whole.
func integer(value jsontext.Value) (int64, bool) {
	if value.Kind() != '0' {
		return 0, false
	}
	f, err := strconv.ParseFloat(string(value), 64)
	if err != nil || f > MaxInteger || f < -MaxInteger {
		return 0, false
	}
	n := int64(f)
	if !bytes.ContainsAny(value, ".eE") {
		return n, true
	}
	// Parsing as a float rounds 1.00000000000000000001 to 1, so also compare the digits.
	digits, _, _ := strings.Cut(strings.ToLower(string(value)), "e")
	return n, f == float64(n) && strings.Trim(strings.Replace(digits, ".", "", 1), "-0") == strings.Trim(strconv.FormatInt(n, 10), "-0")
}

// deeperThan reports whether valid JSON has more than limit levels of objects and arrays.
func deeperThan(value []byte, limit int) bool {
	if len(value) <= 2*limit || bytes.Count(value, []byte("{"))+bytes.Count(value, []byte("[")) <= limit {
		return false
	}
	for d := jsontext.NewDecoder(bytes.NewBuffer(value)); d.StackDepth() <= limit; {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}
