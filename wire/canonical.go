package wire

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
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
	var b strings.Builder
	writeCanonical(&b, n)
	return b.String()
}

func writeCanonical(b *strings.Builder, n *jsonNode) {
	switch n.kind {
	case jsonObject:
		members := slices.Clone(n.members)
		slices.SortFunc(members, func(x, y jsonMember) int {
			return slices.Compare(utf16.Encode([]rune(x.name)), utf16.Encode([]rune(y.name)))
		})
		b.WriteByte('{')
		for i, m := range members {
			if i > 0 {
				b.WriteByte(',')
			}
			writeString(b, m.name)
			b.WriteByte(':')
			writeCanonical(b, m.value)
		}
		b.WriteByte('}')
	case jsonArray:
		b.WriteByte('[')
		for i, item := range n.items {
			if i > 0 {
				b.WriteByte(',')
			}
			writeCanonical(b, item)
		}
		b.WriteByte(']')
	case jsonString:
		writeString(b, n.text)
	case jsonNumber:
		b.WriteString(canonicalNumber(n.text))
	case jsonNull:
		b.WriteString("null")
	default:
		b.WriteString(n.text)
	}
}

// canonicalNumber formats a number as ECMAScript does (RFC 8785, 3.2.2.3).
func canonicalNumber(text string) string {
	f, err := strconv.ParseFloat(text, 64)
	switch abs := math.Abs(f); {
	case err != nil:
		return text
	case abs == 0:
		return "0"
	case abs >= 1e-6 && abs < 1e21:
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return strings.Replace(strconv.FormatFloat(f, 'e', -1, 64), "e-0", "e-", 1)
}

// writeString escapes only what RFC 8785 escapes. encoding/json would also escape U+2028 and U+2029.
func writeString(b *strings.Builder, s string) {
	const special, letters = "\"\\\b\t\n\f\r", `"\btnfr`
	b.WriteByte('"')
	for _, c := range []byte(s) {
		switch i := strings.IndexByte(special, c); {
		case i >= 0:
			b.WriteByte('\\')
			b.WriteByte(letters[i])
		case c < ' ':
			fmt.Fprintf(b, `\u%04x`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
}

// contentDigest is the digest by which a child names its parent: of the whole artifact, sig included (§13.7 Content addressing).
func contentDigest(n *jsonNode) string {
	sum := sha256.Sum256([]byte(canonical(n)))
	return "sha256:" + hex.EncodeToString(sum[:])
}
