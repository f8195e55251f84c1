// Package identity verifies what a client presents at login, and returns who the client is. It decides nothing about permissions.
//
// Start in login_kinds.go, which lists the kinds of login and says how to add one. Each kind is verified in its own file: oidc.go,
// kubernetes.go, certificate.go and bearer.go.
package identity

import (
	"maps"
	"time"
)

// Kind is a kind of login. Its value is the key that declares such an issuer in a logins file.
type Kind string

// The kinds of login. To add one:
//
// Write its verification in a file named after it, and add a constant here and a case to each function below. Then read its YAML in
// internal/login/loader/issuer.go, and describe it in logins.schema.json beside that file and in docs/callout/issuers.md. A kind that is a
// JWT with other claims needs only a case in Check and a step in identify (oidc.go); see kubernetes.go.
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

	URL        string // must equal the iss claim of its tokens
	Audience   string
	Algorithms []string
	KeysURL    string // URL of its key set; "" uses OIDC discovery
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

// Identity returns the identity of a client that presents this secret.
func (b Bearer) Identity(issuer string) Identity {
	claims := map[string]any{}
	maps.Copy(claims, b.Claims)
	claims["sub"] = b.Name
	return Identity{Issuer: issuer, Subject: b.Name, Claims: claims}
}

// Presented holds the credentials that a client sent.
type Presented struct {
	Token  string
	Chains [][]string // PEM, as the server verified them, each with the client's certificate first
}

// Identity describes a verified client.
type Identity struct {
	Issuer  string // the issuer's name in the logins file
	Subject string
	Claims  map[string]any // as JSON decodes them, with json.Number
	Expires time.Time      // zero if the token or secret never expires
}

// Refusal explains to the operator why a login failed. It contains no secret.
type Refusal struct {
	Reason string // one of a fixed set, for metrics: "expired", "no_rule"
	Detail string
	Hint   string // how to make the login succeed
}

func (r *Refusal) Error() string { return r.Reason + ": " + r.Detail }
