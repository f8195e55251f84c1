package aep

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"

	"github.com/go-json-experiment/json/jsontext"
)

// Digest returns the value of a *_digest field (AEP-0003 §9 item 3): the first 16 bytes, in hex, of the SHA-256 of a JSON value
// in the canonical form of RFC 8785. It does not hide content that can be guessed.
func Digest(json []byte) (string, error) {
	canonical := jsontext.Value(bytes.Clone(json))
	if err := canonical.Canonicalize(); err != nil {
		return "", syntax(err)
	}
	sum := sha256.Sum256(canonical)
	return hex.EncodeToString(sum[:16]), nil
}
