package wire

import (
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/nats-io/nkeys"
)

// Sign returns an artifact in canonical form with its signature in "sig", in place of any that it had (§13.10). It does not check
// what kind of artifact it signs.
func Sign(artifact []byte, key nkeys.KeyPair) ([]byte, error) {
	root, err := parseIJSON(artifact)
	if err != nil {
		return nil, err
	}
	if root.kind != jsonObject {
		return nil, Faults{{Line: root.line, Col: root.col, What: "has the wrong type", Got: string(root.kind), Want: string(jsonObject)}}
	}
	body, _ := splitSignature(root)
	sig, err := key.Sign([]byte(canonical(body)))
	if err != nil {
		return nil, fmt.Errorf("signing: %w", err)
	}
	value := &jsonNode{kind: jsonString, text: base64.RawURLEncoding.EncodeToString(sig)}
	body.members = append(body.members, jsonMember{name: "sig", value: value})
	return []byte(canonical(body)), nil
}

// splitSignature returns a copy of an object without "sig", and the text of "sig".
func splitSignature(root *jsonNode) (body *jsonNode, sig string) {
	members := slices.Clone(root.members)
	if i := slices.IndexFunc(members, func(m jsonMember) bool { return m.name == "sig" }); i >= 0 {
		sig = members[i].value.text
		members = slices.Delete(members, i, i+1)
	}
	return &jsonNode{kind: jsonObject, members: members}, sig
}

// signedBy checks an artifact's signature. The decoding is strict, because a second spelling of "sig" would give one handle two digests.
func signedBy(root *jsonNode, publicKey string) bool {
	body, text := splitSignature(root)
	sig, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || !validSigningKey(publicKey) {
		return false
	}
	key, err := nkeys.FromPublicKey(publicKey)
	return err == nil && key.Verify([]byte(canonical(body)), sig) == nil
}

// validSigningKey reports whether text is a public user nkey. nkeys checks the checksum, and not the length.
func validSigningKey(text string) bool {
	const length = 56
	return len(text) == length && nkeys.IsValidPublicUserKey(text)
}
