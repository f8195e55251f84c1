package subject

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EncodedBytes is the longest result of [Encode]. It leaves 16 bytes of a parameter's value for a prefix.
const EncodedBytes = 48

// Encode turns any text into one token of lower-case letters, digits and single underscores inside. Each other byte becomes "_" and two
// hexadecimal digits. If the result would be too long or start with "_", it is "h_x" and a part of the text's SHA-256 instead. No escape
// sequence can produce that prefix, so different texts give different tokens.
func Encode(text string) string {
	var out strings.Builder
	for _, c := range []byte(text[:min(len(text), EncodedBytes+1)]) {
		if 'a' <= c && c <= 'z' || '0' <= c && c <= '9' {
			out.WriteByte(c)
		} else {
			fmt.Fprintf(&out, "_%02x", c)
		}
	}
	if out.Len() <= EncodedBytes && !strings.HasPrefix(out.String(), "_") {
		return out.String()
	}
	sum := sha256.Sum256([]byte(text))
	return ("h_x" + hex.EncodeToString(sum[:]))[:EncodedBytes]
}

// Decode returns the text from which [Encode] makes a token, and whether there is one that can be printed. That of a hash is "".
func Decode(token string) (text string, ok bool) {
	if strings.HasPrefix(token, "h_x") && len(token) == EncodedBytes {
		return "", true
	}
	text, err := url.PathUnescape(strings.ReplaceAll(token, "_", "%"))
	printable := utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
	return text, err == nil && printable && Encode(text) == token
}

// NameOfID reads a user's name in which an id stands as it is between two texts, as in web.alice@example.com. It returns the name with that
// id encoded, or "" if the texts do not match.
func NameOfID(text, before, after string) string {
	id, begins := strings.CutPrefix(text, before)
	id, ends := strings.CutSuffix(id, after)
	if !begins || !ends {
		return ""
	}
	return before + Encode(id) + after
}
