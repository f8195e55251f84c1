package mint

import (
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const (
	noLimit = jwt.NoLimit

	// header is {"typ":"JWT","alg":"ed25519-nkey"}, the one header that jwt/v2 writes.
	header = "eyJ0eXAiOiJKV1QiLCJhbGciOiJlZDI1NTE5LW5rZXkifQ"

	tokenIDText   = 52 // base32 of the 32 bytes of a hash
	signatureSize = 86 // base64 of the 64 bytes of an Ed25519 signature

	// claimsVersion is the version that jwt/v2 writes into all claims. That library does not export it.
	claimsVersion = 2
)

// encodedSize returns the exact size of the signed JWT for a payload of the given size.
func encodedSize(payload int) int {
	return len(header) + len(".") + base64.RawURLEncoding.EncodedLen(payload) + len(".") + signatureSize
}

// appendPayload writes the claims as jwt/v2 does: the field order of UserClaims, empty fields left out.
func (i *Issuer) appendPayload(b []byte, r *Request, t terms, subject string) ([]byte, error) {
	b = i.appendClaims(b, r.Name, t, subject, nil)
	id := tokenID(b)
	b = i.appendClaims(b[:0], r.Name, t, subject, id[:])
	b = append(b[:len(b)-1], `,"nats":{`...)
	if !r.Scoped {
		var err error
		if b, err = appendLimits(b, r, t); err != nil {
			return b, err
		}
	}
	if i.account != i.public {
		b = append(append(append(b, `"issuer_account":"`...), i.account...), `",`...)
	}
	if len(r.Tags) > 0 {
		b = appendTexts(append(b, `"tags":`...), r.Tags)
	}
	b = append(b, `"type":"`+jwt.UserClaim+`","version":`...)
	return append(strconv.AppendInt(b, claimsVersion, 10), "}}"...), nil
}

// appendLimits writes the permissions and limits, followed by a comma. The server rejects a scoped user that has them.
func appendLimits(b []byte, r *Request, t terms) ([]byte, error) {
	if r.Prepared != nil {
		b = append(b, r.Prepared.json...)
	} else {
		var err error
		if b, err = appendPermissions(b, r.Set); err != nil {
			return b, err
		}
	}
	login := contract.LoginTerms(r.Profile)
	b = append(b, ',')
	if len(login.SourceNetworks) > 0 {
		b = appendTexts(append(b, `"src":`...), login.SourceNetworks)
	}
	if hours, locale := login.Hours(); hours != nil {
		times, _ := json.Marshal(hours) // they are texts
		b = append(append(append(b, `"times":`...), times...), ',')
		if locale != "" {
			b = append(appendText(append(b, `"times_location":`...), locale), ',')
		}
	}
	subs, payload := t.subs, int64(noLimit)
	if most := login.MaxSubscriptions; most != nil && *most == 0 { // only at_most can say that
		subs = 0
	}
	if login.MaxPayload != nil {
		payload = *login.MaxPayload
	}
	b = strconv.AppendInt(append(b, `"subs":`...), subs, 10)
	b = strconv.AppendInt(append(b, `,"data":-1,"payload":`...), payload, 10)
	if login.Bearer {
		b = append(b, `,"bearer_token":true`...)
	}
	if login.ProxyRequired {
		b = append(b, `,"proxy_required":true`...)
	}
	return appendTexts(append(b, `,"allowed_connection_types":`...), r.Profile.ConnectionTypes()), nil
}

// appendTexts writes a JSON array of at least one string, with the comma after it.
func appendTexts(b []byte, texts []string) []byte {
	for n, text := range texts {
		b = appendText(append(b, "[,"[min(n, 1)]), text)
	}
	return append(b, "],"...)
}

// appendClaims writes the registered claims as one JSON object. It omits an empty id and an expiry of 0 (never).
func (i *Issuer) appendClaims(b []byte, name string, t terms, subject string, id []byte) []byte {
	b = append(b, '{')
	if i.audience != "" {
		b = append(appendText(append(b, `"aud":`...), i.audience), ',')
	}
	if t.expires != 0 && !Unlimited(t.issued, t.expires) {
		b = append(strconv.AppendInt(append(b, `"exp":`...), t.expires, 10), ',')
	}
	if len(id) > 0 {
		b = append(append(append(b, `"jti":"`...), id...), `",`...)
	}
	b = strconv.AppendInt(append(b, `"iat":`...), t.issued, 10)
	b = append(append(append(b, `,"iss":"`...), i.public...), '"')
	if name != "" {
		b = appendText(append(b, `,"name":`...), name)
	}
	if t.notBefore != 0 {
		b = strconv.AppendInt(append(b, `,"nbf":`...), t.notBefore, 10)
	}
	b = append(append(append(b, `,"sub":"`...), subject...), '"')
	return append(b, '}')
}

// tokenID is the "jti" of jwt/v2: a hash of the registered claims. It does not cover the permissions, so it does not identify the
// credential's content.
func tokenID(claims []byte) (text [tokenIDText]byte) {
	sum := sha512.Sum512_256(claims)
	base32Text.Encode(text[:], sum[:])
	return text
}

// escapedGreater is ">" as encoding/json writes it.
const escapedGreater = `\u003e`

// Classes of bytes in a subject; every other byte is plain and written as it is.
const (
	classDot     = 1 << iota
	classSpecial // escaped by encoding/json, not ASCII, or invalid in a subject
)

// classes maps each byte to its class.
var classes = func() (table [256]uint8) {
	for c := range table {
		if !isPlain(byte(c)) {
			table[c] = classSpecial
		}
	}
	table['.'] = classDot
	return table
}()

// plainPrefix returns the length of the longest prefix of s without a special byte or an empty token. stop has the classes that end the
// scan: special always, and dot at the start or after a dot.
func plainPrefix(s string) int {
	stop := uint8(classSpecial | classDot)
	for k := 0; k < len(s); k++ {
		class := classes[s[k]]
		if class&stop != 0 {
			return k
		}
		stop = class | classSpecial
	}
	return len(s)
}

// appendSubject writes a subject or queue without quotes and reports whether it is valid: UTF-8 without empty tokens, white space or
// control bytes. The fast path handles plain patterns with an optional final ">".
func appendSubject(b []byte, s string) ([]byte, bool) {
	n := len(s)
	if n == 0 || s[n-1] == '.' {
		return b, false
	}
	switch plain := plainPrefix(s); {
	case plain == n:
		return append(b, s...), true
	case plain == n-1 && s[plain] == '>':
		return append(append(b, s[:plain]...), escapedGreater...), true
	}
	if s[0] == '.' || strings.Contains(s, "..") || !utf8.ValidString(s) {
		return b, false
	}
	for k := range n {
		if s[k] <= ' ' || s[k] == 0x7f {
			return b, false
		}
	}
	text := appendText(nil, s)
	return append(b, text[1:len(text)-1]...), true
}

// isPlain reports whether c is not a space and encoding/json writes it unescaped.
func isPlain(c byte) bool {
	return c > ' ' && c < 0x7f && c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
}

// appendText writes a JSON string exactly as encoding/json does, HTML escapes included.
func appendText(b []byte, s string) []byte {
	for k := range len(s) {
		if c := s[k]; classes[c]&classSpecial != 0 && c != ' ' && c != '>' {
			text, _ := json.Marshal(s) // cannot fail for a string
			return append(b, text...)
		}
	}
	b = append(b, '"')
	for {
		k := strings.IndexByte(s, '>') // the only common escape, in channel tags
		if k < 0 {
			return append(append(b, s...), '"')
		}
		b = append(append(b, s[:k]...), escapedGreater...)
		s = s[k+1:]
	}
}
