package wire

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

// Canonical returns the RFC 8785 form of a JSON document. It returns [Faults] for duplicate names, lone surrogates, numbers that overflow a
// double, and nesting deeper than 16 levels.
func Canonical(document []byte) ([]byte, error) {
	root, err := parseIJSON(document)
	if err != nil {
		return nil, err
	}
	return []byte(canonical(root)), nil
}

// parseIJSON reads a document that has a canonical form.
func parseIJSON(document []byte) (*jsonNode, error) {
	root, fault := parseJSON(document)
	if fault != nil {
		return nil, Faults{*fault}
	}
	return root, overflows(root, nil).err()
}

// overflows appends a fault for each number that no double can hold.
func overflows(n *jsonNode, out Faults) Faults {
	if n.kind == jsonNumber {
		if _, err := strconv.ParseFloat(n.text, 64); err != nil {
			return append(out, Fault{Path: n.path, Line: n.line, Col: n.col, What: "is too large", Got: short(n.text), Want: "an IEEE 754 double"})
		}
	}
	for _, m := range n.members {
		out = overflows(m.value, out)
	}
	for _, item := range n.items {
		out = overflows(item, out)
	}
	return out
}

// canonical is the RFC 8785 form of a value. A number that overflows stays as it was written.
func canonical(n *jsonNode) string {
	value := jsontext.Value(appendJSON(nil, n))
	_ = value.Format(jsontext.ReorderRawObjects(true)) // cannot fail: the nodes come from valid JSON
	return string(value)
}

// appendJSON writes strings and numbers in their canonical form, and members in the order in which they came.
func appendJSON(out []byte, n *jsonNode) []byte {
	switch n.kind {
	case jsonObject:
		out = append(out, '{')
		for _, m := range n.members {
			out, _ = jsontext.AppendQuote(out, m.name)
			out = append(appendJSON(append(out, ':'), m.value), ',')
		}
		return append(bytes.TrimSuffix(out, []byte(",")), '}')
	case jsonArray:
		out = append(out, '[')
		for _, item := range n.items {
			out = append(appendJSON(out, item), ',')
		}
		return append(bytes.TrimSuffix(out, []byte(",")), ']')
	case jsonString:
		out, _ = jsontext.AppendQuote(out, n.text)
		return out
	case jsonNull:
		return append(out, "null"...)
	}
	value := jsontext.Value(n.text)
	if _, err := strconv.ParseFloat(n.text, 64); err == nil {
		_ = value.Canonicalize()
	}
	return append(out, value...)
}

// contentDigest hashes the whole artifact, including sig. A child handle names its parent by this digest (§13.7 Content addressing).
func contentDigest(n *jsonNode) string {
	sum := sha256.Sum256([]byte(canonical(n)))
	return "sha256:" + hex.EncodeToString(sum[:])
}
