package identity

import (
	"fmt"
	"strconv"
)

// The reasons for which Verify refuses. docs/callout/logins.md#issuers explains each.
const (
	NoIdentity           = "no_identity"
	TokenTooLarge        = "token_too_large"
	MalformedToken       = "malformed_token"
	UnknownBearer        = "unknown_bearer"
	UnknownIssuer        = "unknown_issuer"
	WrongAudience        = "wrong_audience"
	AlgNone              = "alg_none"
	Unsigned             = "unsigned"
	WrongAlgorithm       = "wrong_algorithm"
	KeysUnavailable      = "keys_unavailable"
	UnknownKey           = "unknown_key"
	BadSignature         = "bad_signature"
	NoExpiry             = "no_expiry"
	Expired              = "expired"
	NotYetValid          = "not_yet_valid"
	NoSubject            = "no_subject"
	WrongTokenType       = "wrong_token_type"
	UntrustedCertificate = "untrusted_certificate"
)

// Reasons lists every reason for which Verify refuses.
func Reasons() []string {
	return []string{
		NoIdentity, TokenTooLarge, MalformedToken, UnknownBearer, UnknownIssuer, WrongAudience, AlgNone, Unsigned, WrongAlgorithm,
		KeysUnavailable, UnknownKey, BadSignature, NoExpiry, Expired, NotYetValid, NoSubject, WrongTokenType, UntrustedCertificate,
	}
}

func refuse(reason, hint, format string, args ...any) error {
	return &Refusal{Reason: reason, Detail: fmt.Sprintf(format, args...), Hint: hint}
}

// quote shortens and escapes untrusted text for a log line.
func quote(text string) string {
	const limit = 120
	if len(text) > limit {
		return strconv.Quote(text[:limit]) + "..."
	}
	return strconv.Quote(text)
}
