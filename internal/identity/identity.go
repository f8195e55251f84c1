// Package identity verifies what a client presents at a login: an OIDC token, a Kubernetes service account token, a client certificate
// or a static bearer. It says who that is, and decides nothing about permissions.
package identity

import (
	"maps"
	"time"
)

// Kind is how an issuer proves identities.
type Kind string

// The kinds of issuers.
const (
	OIDC        Kind = "oidc"
	Kubernetes  Kind = "kubernetes"
	Certificate Kind = "certificate"
	Bearers     Kind = "bearers"
)

// Issuer is a source of identities, as a logins file declares it.
type Issuer struct {
	Name string
	Kind Kind

	URL        string // the iss of its tokens
	Audience   string
	Algorithms []string
	KeysURL    string // of its key set; "" finds it by discovery
	Keys       []byte // a key set from a file, in place of any URL
	TokenFile  string // the service's own token for reading the keys of Kubernetes
	CA         []byte // PEM: the roots for HTTPS, or those that a client's certificate must chain to

	Bearers []Bearer
}

// Bearer is a static secret, of which only a hash is kept.
type Bearer struct {
	Name   string
	SHA256 [32]byte
	Claims map[string]any
}

// Identity is who the holder of the secret is.
func (b Bearer) Identity(issuer string) Identity {
	claims := map[string]any{}
	maps.Copy(claims, b.Claims)
	claims["sub"] = b.Name
	return Identity{Issuer: issuer, Subject: b.Name, Claims: claims}
}

// Presented is what a client brought.
type Presented struct {
	Token  string
	Chains [][]string // PEM, as the server verified them, each with the client's certificate first
}

// Identity is who a client has proven to be.
type Identity struct {
	Issuer  string // its Name
	Subject string
	Claims  map[string]any // as JSON decodes them, with json.Number
	Expires time.Time      // zero if the proof does not end
}

// Refusal is why a login fails. It is for the operator, and holds no secret.
type Refusal struct {
	Reason string // one of a fixed set, for metrics: "expired", "no_rule"
	Detail string
	Hint   string // what would let it in
}

func (r *Refusal) Error() string { return r.Reason + ": " + r.Detail }
