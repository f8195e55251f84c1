package api

import (
	"encoding/json"
	"fmt"
	"time"
)

// The operator's routes for trust anchors. The body of AddSigner is the anchor.
const (
	AddSigner    Route[json.RawMessage, Done] = "/v1/signer/add"
	RevokeSigner Route[SignerName, Done]      = "/v1/signer/revoke"
)

// Routes for the operator, and for the holder who owns the issuing key or is a party to the session.
const (
	RegisterHandle Route[Chain, Done]       = "/v1/handle/register"
	RevokeHandle   Route[HandleName, Done]  = "/v1/handle/revoke"
	CloseSession   Route[SessionCall, Done] = "/v1/session/close"
)

// The holders' routes that give a bearer. The body of OpenSession is the session grant.
const (
	Redeem        Route[Redemption, Bearer]      = "/v1/handle/redeem"
	OpenSession   Route[json.RawMessage, Bearer] = "/v1/session/open"
	AcceptSession Route[SessionCall, Bearer]     = "/v1/session/accept"
)

// Done answers a request that is in force.
type Done struct{}

// SignerName names a trust anchor.
type SignerName struct {
	KeyID string `json:"keyId"`
}

// HandleName names a handle.
type HandleName struct {
	KeyID string `json:"keyId"`
	ID    string `json:"id"`
}

// Chain holds signed handles, root first.
type Chain struct {
	Links []json.RawMessage `json:"chain"`
}

// Redemption asks for the bearer that the last handle of a chain confers.
type Redemption struct {
	Chain
	ID      string `json:"opId,omitempty"` // the same id gives the same credential
	Seconds uint32 `json:"ttlSeconds,omitempty"`
}

// SessionCall names a session. A serving instance has no bearer of its own and adds a proof.
type SessionCall struct {
	ID    string         `json:"sessionId"`
	Proof *InstanceProof `json:"proof,omitempty"`
}

// InstanceProof shows that the sender has the seed of an instance's credential.
type InstanceProof struct {
	Endpoint  string `json:"endpoint"`
	Instance  string `json:"instanceId"`
	Principal string `json:"principal"`
	User      string `json:"user"` // the credential's public key
	Time      int64  `json:"ts"`   // Unix milliseconds
	Signature string `json:"sig"`  // of [ProofText], in base64url without padding
}

// ProofAge is how far the time of a proof may be from the plane's.
const ProofAge = 30 * time.Second

// ProofText is what an instance signs. It is good for one route and one session.
func ProofText(route, space, sessionID string, millis int64) []byte {
	return fmt.Appendf(nil, "cotal %s %s %s %d", route, space, sessionID, millis)
}
