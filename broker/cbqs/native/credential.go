package native

import (
	"encoding/hex"
	"errors"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Profile is the profile of the contract cbqs-v2 that a grant compiles to.
const Profile = "holder"

// maxBodyBytes limits the body of every request except an append.
const maxBodyBytes = 1024

// The errors for a grant that is valid, but cannot get a NATS credential.
var (
	ErrTooLarge = errors.New("the grant names too many lanes for a NATS credential")
	ErrTooShort = errors.New("the grant expires too soon for a NATS credential, which counts in seconds")
	ErrNoVerbs  = errors.New("the grant has no verb")
	// ErrAdminKey protects the owner. A NATS client signs any nonce that a server sends, and a malicious server could send the id of a
	// grant.
	ErrAdminKey = errors.New("the grant's holder key is the stream's admin key, which must not sign for a NATS server")
)

// Order describes the NATS credential to mint for a grant.
type Order struct {
	User               string         // the holder's key
	Params             map[string]any // parameters of the profile
	NotBefore, Expires time.Time
	MaxPayload         int64
}

// Compile verifies a grant and returns the credential to mint. A grant that starts in the future is verified as of its start time.
func Compile(g *cbqs.Grant, s *cbqs.Snapshot, now time.Time) (*Order, error) {
	nowMS := uint64(now.UnixMilli())
	if err := g.Verify(s, max(nowMS, min(g.NotBeforeMS, nowMS+s.Params.MaxGrantTTLMS))); err != nil {
		return nil, err
	}
	o := &Order{
		User:      keyfile.UserKey(g.HolderKey),
		NotBefore: time.UnixMilli(int64(g.NotBeforeMS)),
		// A server closes a connection up to a second after the JWT's expiry.
		Expires:    time.UnixMilli(int64(g.ExpiresAtMS)).Truncate(time.Second).Add(-time.Second),
		MaxPayload: maxPayload(g),
	}
	verbs, terms := verbNames(g.Verbs), termsOf(g)
	switch {
	case !g.HolderKey.Valid(): // for a small-order key, a NATS server would accept a forged signature
		return nil, cbqs.Errorf(cbqs.InvalidProofOfPossession, "the grant's holder key cannot prove possession")
	case g.HolderKey == s.Stream.AdminKey:
		return nil, ErrAdminKey
	case len(verbs) == 0:
		return nil, ErrNoVerbs
	case len(terms) > maxTermsBytes:
		return nil, ErrTooLarge
	case o.Expires.Unix() <= max(now.Unix(), o.NotBefore.Unix()):
		return nil, ErrTooShort
	}
	o.Params = map[string]any{
		"stream": hex.EncodeToString(g.StreamID[:]), "generation": strconv.FormatUint(g.AuthorizationGeneration, 10),
		"terms": terms, "verbs": verbs, "groups": scopeParams(g.Groups)[0],
	}
	// Pass lanes only if a verb needs them: the compiler rejects a parameter that no row of the contract uses.
	if g.Verbs&(cbqs.VerbAppend|cbqs.VerbConsume|cbqs.VerbReplay|cbqs.VerbGroupAdmin|cbqs.VerbLaneAdmin) != 0 {
		o.Params["lanes"] = scopeParams(g.Lanes)
	}
	return o, nil
}

// maxPayload returns the payload limit for the JWT, which applies to all requests. The Service enforces the exact limit for appends.
func maxPayload(g *cbqs.Grant) int64 {
	n := int64(1) // a limit of 0 would mean unlimited
	if g.Verbs&cbqs.VerbAppend != 0 {
		n = max(n, int64(min(g.MaxMessageBytes, cbqs.MaxPayloadBytes)))
	}
	if g.Verbs != cbqs.VerbAppend {
		n = max(n, maxBodyBytes)
	}
	return n
}

func verbNames(verbs cbqs.Verbs) (names []any) {
	for bit, name := range []string{"append", "consume", "acknowledge", "replay", "group-admin", "", "lane-admin", "stream-admin"} {
		if verbs&(1<<bit) != 0 && name != "" {
			names = append(names, name)
		}
	}
	return names
}

// scopeParams converts a scope to the list of records that the profile takes as a parameter.
func scopeParams(s cbqs.Scope) (records []any) {
	if s.Kind == cbqs.Any {
		return []any{"any"}
	}
	for _, id := range s.IDs {
		records = append(records, map[string]any{"exact": map[string]any{"id": strconv.FormatUint(id, 10)}})
	}
	return records
}
