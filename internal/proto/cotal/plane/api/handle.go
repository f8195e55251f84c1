package api

import "encoding/json"

// The operator's routes for trust anchors. The body of AddSigner is the anchor.
const (
	AddSigner    Route[json.RawMessage, Done] = "/v1/signer/add"
	RevokeSigner Route[SignerName, Done]      = "/v1/signer/revoke"
)

// Routes that the operator may call. A user may call them too if it owns the issuing key or is a party to the session.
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

// SessionEnd is the route that returns why a session has ended. The caller authenticates with the session's login token.
const SessionEnd Route[SessionCall, Ending] = "/v1/session/reason"

// Ending contains the reason why a session has ended. The reason is empty while the session is open.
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

// Redemption is a request for a login token with the permissions of a chain's last handle.
type Redemption struct {
	Chain
	ID      string `json:"opId,omitempty"` // a repeated id returns the same credential
	Seconds uint32 `json:"ttlSeconds,omitempty"`
}

// SessionCall names a session.
type SessionCall struct {
	ID string `json:"sessionId"`
}

// SignResume is the route by which the holder of a checkpoint has its resume signed.
const SignResume Route[Resumption, json.RawMessage] = "/v1/resume/sign"

// Resumption names a checkpoint, and the answer to it.
type Resumption struct {
	Endpoint string `json:"endpoint"`
	Token    string `json:"token"`
	AnswerID string `json:"answerId"`
}
