package mint

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// DecodeUsualUser returns the claims of a validly signed user JWT of version 2 in which jwt/v2 knows every field. For any other token it
// returns nil, and jwt.Decode must decide. It parses the JSON once, where jwt.Decode and a search for unknown fields take three passes.
func DecodeUsualUser(token string) *jwt.UserClaims {
	parts := strings.Split(token, ".")
	if len(token) > jwt.MaxTokenSize || len(parts) != 3 || parts[0] != header {
		return nil
	}
	signed := []byte(token[:len(header)+1+len(parts[1])])
	payload, err := base64.RawURLEncoding.AppendDecode(nil, signed[len(header)+1:])
	if err != nil {
		return nil
	}
	var c jwt.UserClaims
	decoder := json.NewDecoder(bytes.NewReader(payload))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&c) != nil || decoder.InputOffset() != int64(len(payload)) || c.Type != jwt.UserClaim || c.Version != 2 {
		return nil
	}
	issuer, err := nkeys.FromPublicKey(c.Issuer)
	if err != nil || !nkeys.IsValidPublicAccountKey(c.Issuer) {
		return nil
	}
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil || issuer.Verify(signed, signature) != nil {
		return nil
	}
	return &c
}
