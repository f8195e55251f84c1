// Package identity verifies what a client presents at login, and returns who the client is. It decides nothing about permissions.
//
// Start in login_kinds.go, which lists the kinds of login and says how to add one. Each kind is verified in its own file: oidc.go,
// kubernetes.go, certificate.go and bearer.go.
package identity

import "time"

// Presented holds the credentials that a client sent.
type Presented struct {
	Token  string
	Chains [][]string // PEM, as the server verified them, each with the client's certificate first
}

// Identity describes a verified client.
type Identity struct {
	Issuer  string // the issuer's name in the logins file
	Subject string
	Claims  map[string]any // decoded JSON; numbers are json.Number
	Expires time.Time      // zero if the token or secret never expires
}

// Refusal explains to the operator why a login failed. It contains no secret.
type Refusal struct {
	Reason string // one of a fixed set, for metrics: "expired", "no_rule"
	Detail string
	Hint   string // how to make the login succeed
}

func (r *Refusal) Error() string { return r.Reason + ": " + r.Detail }
