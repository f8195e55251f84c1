package api

import "encoding/json"

// The operator's routes for trust anchors. The body of AddSigner is the anchor.
const (
	AddSigner    Route[json.RawMessage, Done] = "/v1/signer/add"
	RevokeSigner Route[SignerName, Done]      = "/v1/signer/revoke"
)

// Routes for the operator, and for the user who owns the issuing key or is a party to the session.
const (
	RegisterHandle Route[Chain, Done]       = "/v1/handle/register"
	RevokeHandle   Route[HandleName, Done]  = "/v1/handle/revoke"
	CloseSession   Route[SessionCall, Done] = "/v1/session/close"
)

// The users' routes that return a login token. The body of OpenSession is the session grant.
const (
	Redeem        Route[Redemption, Bearer]      = "/v1/handle/redeem"
	OpenSession   Route[json.RawMessage, Bearer] = "/v1/session/open"
	AcceptSession Route[SessionCall, Bearer]     = "/v1/session/accept"
)

// SessionEnd tells the user with a session's login token why the session has ended.
const SessionEnd Route[SessionCall, Ending] = "/v1/session/reason"

// Ending has the reason of a session's end frame, or none while the session lasts.
type Ending struct {
	Reason string `json:"reason,omitempty"`
}

// Done is an empty request or answer.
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

// Redemption asks for the login token that the last handle of a chain confers.
type Redemption struct {
	Chain
	ID      string `json:"opId,omitempty"` // the same id gives the same credential
	Seconds uint32 `json:"ttlSeconds,omitempty"`
}

// SessionCall names a session.
type SessionCall struct {
	ID string `json:"sessionId"`
}
