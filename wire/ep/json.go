package ep

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// MaxInteger is the largest integer that every JSON reader holds exactly.
const MaxInteger = 1<<53 - 1

// Marshal writes v as compact JSON, with the keys of maps sorted.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, json.Deterministic(true)) }

// Unmarshal reads JSON by exact names. It refuses repeated names and invalid UTF-8, and ignores unknown names (§5).
func Unmarshal(data []byte, v any) error { return json.Unmarshal(data, v) }

// UnmarshalClosed is [Unmarshal] that also refuses unknown names.
func UnmarshalClosed(data []byte, v any) error {
	return json.Unmarshal(data, v, json.RejectUnknownMembers(true))
}

// Unreadable says why [Unmarshal] or [UnmarshalClosed] has failed, for a reader who does not know the Go types.
func Unreadable(err error) string {
	wrong, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case ok && errors.Is(err, json.ErrUnknownName):
		return fmt.Sprintf("unknown key %.80q", wrong.JSONPointer.LastToken())
	case !ok || wrong.Err != nil || wrong.GoType == nil:
		return Cut(strings.TrimPrefix(err.Error(), "jsontext: "), 300)
	}
	got := map[jsontext.Kind]string{'"': "a string", '0': "a number", 't': "true", 'f': "false", '{': "an object", '[': "a list"}
	want := map[reflect.Kind]string{reflect.String: "a string", reflect.Bool: "true or false", reflect.Struct: "an object",
		reflect.Map: "an object", reflect.Slice: "a list"}
	text := fmt.Sprintf("the value must be %s, not %s", cmp.Or(want[wrong.GoType.Kind()], "a number"), got[wrong.JSONKind])
	if wrong.JSONPointer != "" {
		text = fmt.Sprintf("%.80s: %s", wrong.JSONPointer[1:], text)
	}
	return text
}

// Size describes how large a JSON document is, or how large it may be.
type Size struct {
	Bytes int `json:"maxBytes"`
	Depth int `json:"maxDepth"` // the nesting depth of objects and arrays; 0 for a scalar
	Items int `json:"maxItems"` // members and elements, at all levels together
}

// Within reports whether no field of s exceeds the same field of limit.
func (s Size) Within(limit Size) bool {
	return s.Bytes <= limit.Bytes && s.Depth <= limit.Depth && s.Items <= limit.Items
}

func (s Size) String() string {
	return fmt.Sprintf("%d bytes, depth %d, %d items", s.Bytes, s.Depth, s.Items)
}

// Measure returns the size of one I-JSON document. It refuses repeated names, lone surrogates and numbers that no double holds.
func Measure(data []byte) (Size, error) {
	size, d := Size{Bytes: len(data)}, jsontext.NewDecoder(bytes.NewBuffer(data))
	for {
		inside, count := d.StackIndex(d.StackDepth())
		token, err := d.ReadToken()
		if err != nil {
			return size, err
		}
		kind := token.Kind()
		if kind == '0' {
			if _, err := strconv.ParseFloat(token.String(), 64); err != nil {
				return size, fmt.Errorf("the number %.32s is too large", token.String())
			}
		}
		if kind != '}' && kind != ']' && (inside == '[' || inside == '{' && count%2 == 0) {
			size.Items++
		}
		size.Depth = max(size.Depth, d.StackDepth())
		if d.StackDepth() == 0 {
			break
		}
	}
	if _, err := d.ReadToken(); err != io.EOF {
		return size, errors.New("there is more text after the JSON document")
	}
	return size, nil
}

// Canonical returns the RFC 8785 form of an I-JSON document.
func Canonical(data []byte) ([]byte, error) {
	if _, err := Measure(data); err != nil {
		return nil, err
	}
	value := jsontext.Value(data).Clone()
	err := value.Canonicalize()
	return value, err
}

// MarshalCanonical writes v in the form of RFC 8785.
func MarshalCanonical(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return Canonical(data)
}

// Digest is "sha256:" and the hash of the bytes as they are.
func Digest(data []byte) string {
	sum := sha256.Sum256(data)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// DigestOf is the [Digest] of the canonical form of v.
func DigestOf(v any) (string, error) {
	data, err := MarshalCanonical(v)
	return Digest(data), err
}
