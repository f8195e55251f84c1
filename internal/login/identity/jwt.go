package identity

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

const hintJWT = `send the signed JWT as the issuer gave it, without "Bearer "; opaque and encrypted tokens cannot be verified`

// token is a decoded JWT. Until its signature is verified, its fields only select among the configured issuers and their keys.
type token struct {
	text      string
	algorithm string
	claims    map[string]any
}

func decodeToken(text string) (token, error) {
	parts := strings.SplitN(text, ".", 4)
	if len(parts) != 3 {
		return token{}, refuse(MalformedToken, hintJWT, "the token is not a JWT of three parts")
	}
	header, t := decodePart(parts[0]), token{text: text, claims: decodePart(parts[1])}
	t.algorithm, _ = header["alg"].(string)
	switch {
	case t.algorithm == "" || t.claims == nil:
		return token{}, refuse(MalformedToken, hintJWT, "the header or the claims of the token cannot be decoded")
	case header["crit"] != nil || header["b64"] != nil:
		return token{}, refuse(MalformedToken, hintJWT, "the header of the token asks for an extension")
	case strings.EqualFold(t.algorithm, "none"):
		return token{}, refuse(AlgNone, "have the issuer sign its tokens", "the token has the algorithm none")
	case parts[2] == "":
		return token{}, refuse(Unsigned, hintJWT, "the token has no signature")
	}
	return t, nil
}

// decodePart returns nil unless part is exactly one JSON object in base64url.
func decodePart(part string) map[string]any {
	data, err := base64.RawURLEncoding.DecodeString(part)
	if err != nil {
		return nil
	}
	return DecodeObject(data)
}

// DecodeObject decodes JSON as claims are decoded, with json.Number. It returns nil unless data is exactly one object.
func DecodeObject(data []byte) map[string]any {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var object map[string]any
	if decoder.Decode(&object) != nil || len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return nil
	}
	return object
}

// texts returns the strings of a claim that is a string or a list.
func texts(claim any) []string {
	items, ok := claim.([]any)
	if !ok {
		items = []any{claim}
	}
	var all []string
	for _, item := range items {
		if text, ok := item.(string); ok {
			all = append(all, text)
		}
	}
	return all
}

func (i *tokenIssuer) verifySignature(ctx context.Context, t token) error {
	if !slices.Contains(i.Algorithms, t.algorithm) {
		return refuse(WrongAlgorithm, "issuer "+i.Name+" accepts "+strings.Join(i.Algorithms, ", "),
			"the token has the algorithm %s", quote(t.algorithm))
	}
	signed, err := jose.ParseSignedCompact(t.text, []jose.SignatureAlgorithm{jose.SignatureAlgorithm(t.algorithm)})
	if err != nil {
		return refuse(MalformedToken, hintJWT, "the header or the signature of the token cannot be decoded")
	}
	if i.tryKeys(signed, nil) == nil {
		return nil
	}
	// Refresh after a bad signature too: some issuers reuse the old key id for a new key, or use no ids.
	return i.tryKeys(signed, i.cache.refresh(ctx))
}

// tryKeys uses the cached keys only, never a key or a URL from the token's header. stale says why the issuer may have newer ones.
func (i *tokenIssuer) tryKeys(signed *jose.JSONWebSignature, stale error) error {
	header := signed.Signatures[0].Header
	keys, fetchErr := i.cache.current()
	fetchErr = cmp.Or(fetchErr, stale)
	var known, tried bool
	for _, key := range keys {
		if header.KeyID != "" && key.KeyID != header.KeyID {
			continue
		}
		known = true
		if !fits(key, header.Algorithm) {
			continue
		}
		tried = true
		if _, err := signed.Verify(key.Key); err == nil {
			return nil
		}
	}
	const hint = "get a new token from the issuer"
	switch {
	case tried:
		return refuse(BadSignature, hint, "the signature does not match the keys of issuer %s", i.Name)
	case known:
		return refuse(WrongAlgorithm, hint, "key %s of issuer %s is not for %s", quote(header.KeyID), i.Name, header.Algorithm)
	case fetchErr != nil:
		return refuse(KeysUnavailable, "check that the service can reach the issuer and trusts its certificate",
			"cannot get the keys of issuer %s: %v", i.Name, fetchErr)
	}
	return refuse(UnknownKey, hint, "issuer %s has no key %s", i.Name, quote(header.KeyID))
}

// fits reports whether a key's type, and its algorithm if it names one, allow an algorithm.
func fits(key jose.JSONWebKey, algorithm string) bool {
	if key.Algorithm != "" && key.Algorithm != algorithm {
		return false
	}
	switch public := key.Key.(type) {
	case *rsa.PublicKey:
		return strings.HasPrefix(algorithm, "RS") || strings.HasPrefix(algorithm, "PS")
	case *ecdsa.PublicKey:
		return algorithm == map[int]string{256: "ES256", 384: "ES384", 521: "ES512"}[public.Params().BitSize]
	}
	return algorithm == string(jose.EdDSA)
}

// member returns a member of a JSON object, or nil.
func member(value any, name string) any {
	object, _ := value.(map[string]any)
	return object[name]
}

// Algorithms lists the signature algorithms that an issuer may use. An issuer that names none accepts them all.
func Algorithms() []string {
	return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}
}
