package keydir

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha512"
	"encoding/base32"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// claimsVersion is the version of claims that jwt/v2 writes.
const claimsVersion = 2

// signatureSize is the length of a signature in a JWT.
var signatureSize = base64.RawURLEncoding.EncodedLen(ed25519.SignatureSize)

// encode produces the same bytes as jwt/v2's Encode, apart from [ClaimsJSON], but takes the time as an argument. The caller sets the
// claims' type and version. data must point to the claims' own ClaimsData.
func encode(claims any, data *jwt.ClaimsData, key nkeys.KeyPair, now time.Time) (string, error) {
	return encodeAt(claims, data, key, Date{Time: now})
}

func encodeAt(claims any, data *jwt.ClaimsData, key nkeys.KeyPair, at Date) (string, error) {
	issuer, err := key.PublicKey()
	if err != nil {
		return "", fmt.Errorf("issuer key: %w", err)
	}
	text, err := unsigned(claims, data, issuer, at)
	if err != nil {
		return "", err
	}
	return seal(text, key)
}

// unsigned sets the issuer, time and id in data, and returns the text of the JWT up to its signature.
func unsigned(claims any, data *jwt.ClaimsData, issuer string, at Date) (string, error) {
	data.Issuer = issuer
	data.IssuedAt = at.Unix()
	data.ID = ""
	withoutID, err := json.Marshal(data) // the id is the hash of the other standard claims
	if err != nil {
		return "", fmt.Errorf("claims: %w", err)
	}
	sum := sha512.Sum512_256(withoutID)
	data.ID = base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:])
	if at.provisional {
		data.ID = provisionalID + data.ID[len(provisionalID):]
	}
	header, err := encodePart(jwt.Header{Type: jwt.TokenTypeJwt, Algorithm: jwt.AlgorithmNkey})
	if err != nil {
		return "", err
	}
	body, err := encodePart(claims)
	return header + "." + body, err
}

// seal appends the signature to the unsigned text of a JWT.
func seal(text string, key nkeys.KeyPair) (string, error) {
	sig, err := key.Sign([]byte(text))
	if err != nil {
		return "", fmt.Errorf("sign: %w", err)
	}
	return text + "." + base64.RawURLEncoding.EncodeToString(sig), nil
}

// plainWildcard undoes how encoding/json writes ">", which takes six bytes.
var plainWildcard = strings.NewReplacer(`\\`, `\\`, `\u003e`, ">")

// ClaimsJSON is json.Marshal, but shorter for claims with scoped signing keys. Those have many wildcards, and can reach the size limit.
func ClaimsJSON(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if bytes.Contains(text, []byte(`"kind":"user_scope"`)) {
		text = []byte(plainWildcard.Replace(string(text)))
	}
	return text, err
}

func encodePart(v any) (string, error) {
	text, err := ClaimsJSON(v)
	if err != nil {
		return "", fmt.Errorf("claims: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(text), nil
}

// sign signs claims, and writes the JWT to the file rel.
func (d *Dir) sign(rel string, c jwt.Claims, key nkeys.KeyPair, now time.Time) error {
	write, err := d.signed(rel, c, key, now)
	if err != nil {
		return err
	}
	return write()
}

// signed signs claims, and returns the function that writes the JWT.
func (d *Dir) signed(rel string, c jwt.Claims, key nkeys.KeyPair, now time.Time) (write func() error, err error) {
	vr := jwt.CreateValidationResults()
	c.Validate(vr)
	if err := errors.Join(vr.Errors()...); err != nil {
		return nil, fmt.Errorf("%s: claims: %w", rel, err)
	}
	token, err := encode(c, c.Claims(), key, now)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", rel, err)
	}
	return func() error {
		_, err := d.write(rel, []byte(token))
		return err
	}, nil
}

// SignUser signs user claims that do not come from a profile.
func SignUser(c *jwt.UserClaims, key nkeys.KeyPair, now time.Time) (string, error) {
	c.Type, c.Version = jwt.UserClaim, claimsVersion
	return encode(c, &c.ClaimsData, key, now)
}

// Document is the JSON of an account JWT. Unlike jwt.AccountClaims, it keeps unknown fields.
type Document map[string]any

// Payload decodes the claims of a JWT without checking its signature.
func Payload(token string, into any) error {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return fmt.Errorf("a JWT must have 3 parts, not %d", len(parts))
	}
	dec := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(parts[1])))
	dec.UseNumber()
	return dec.Decode(into)
}

// Diff lists the values that differ in next, ignoring the issuer and the issue time.
func (d Document) Diff(next Document) []string { return d.entries().diff(next.entries()) }

// SealAccount signs the claims of an account that is kept elsewhere, as in an nsc store.
func SealAccount(d Document, key nkeys.KeyPair, at Date) (string, error) {
	issuer, err := key.PublicKey()
	if err != nil {
		return "", err
	}
	data := &jwt.ClaimsData{Subject: fmt.Sprint(d["sub"])}
	d = maps.Clone(d)
	d["iss"], d["iat"], d["jti"] = issuer, &data.IssuedAt, &data.ID // pointers, because encode sets iat and jti in data before it marshals d
	return encodeAt(d, data, key, at)
}

// Hardened returns the claims of a new account, in which users have no permissions by default.
func Hardened(c *jwt.AccountClaims) (Document, error) {
	harden(c)
	c.Type, c.Version = jwt.AccountClaim, claimsVersion
	all, err := claimsEntries(c)
	return all.document(), err
}
