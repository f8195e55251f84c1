package trust

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// Document is the JSON of an account JWT. Unlike jwt.AccountClaims it keeps the fields that this release does not know.
type Document map[string]any

// Payload decodes the claims of a JWT without checking its signature.
func Payload(token string, into any) error {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return fmt.Errorf("JWT, got %d parts, want 3", len(parts))
	}
	dec := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(parts[1])))
	dec.UseNumber()
	return dec.Decode(into)
}

// Diff says value by value how next differs, apart from who signed it and when.
func (d Document) Diff(next Document) []string { return d.entries().diff(next.entries()) }

// Sign makes a JWT that is dated now, but at least one second after last.
func (d Document) Sign(key nkeys.KeyPair, now time.Time, last int64) (string, error) {
	issuer, err := key.PublicKey()
	if err != nil {
		return "", err
	}
	data := &jwt.ClaimsData{Subject: fmt.Sprint(d["sub"])}
	d = maps.Clone(d)
	d["iss"], d["iat"], d["jti"] = issuer, &data.IssuedAt, &data.ID // encode sets these two
	return encode(d, data, key, later(now, last))
}
