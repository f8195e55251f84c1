// Package local issues tokens and certificates for tests and the demo. Its keys exist in memory only, and it listens on loopback only.
package local

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Audience is the audience of the tokens.
const Audience = "nats"

// Issuer serves a discovery document and a key set, and signs tokens with RS256.
type Issuer struct {
	URL string

	server *http.Server
	key    atomic.Pointer[jose.JSONWebKey]
}

// Start runs an issuer on a free loopback port.
func Start() (*Issuer, error) {
	i := &Issuer{}
	if err := i.Rotate(); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	i.URL = "http://" + listener.Addr().String()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": i.URL, "jwks_uri": i.URL + "/keys"})
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(i.KeySet()) })
	i.server = &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = i.server.Serve(listener) }()
	return i, nil
}

// Close stops serving. Sign keeps working.
func (i *Issuer) Close() { _ = i.server.Close() }

// Issuer declares this issuer to a verifier, with the kind OIDC.
func (i *Issuer) Issuer(name string) identity.Issuer {
	return identity.Issuer{Name: name, Kind: identity.OIDC, URL: i.URL, Audience: Audience, Algorithms: []string{"RS256"}}
}

// Rotate replaces the signing key. The old one leaves the key set.
func (i *Issuer) Rotate() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	i.key.Store(&jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: "RS256", Use: "sig"})
	return nil
}

// KeySet returns the public key as a JSON Web Key Set.
func (i *Issuer) KeySet() []byte {
	data, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Load().Public()}}) // an RSA key always encodes
	return data
}

// Sign returns a token with exactly these claims.
func (i *Issuer) Sign(claims map[string]any) (string, error) {
	payload, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: i.key.Load()}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}

// Keycloak returns the claims of an access token of Keycloak for a user with realm roles.
func (i *Issuer) Keycloak(user string, roles []string, now time.Time, lifetime time.Duration) map[string]any {
	return map[string]any{
		"iss": i.URL, "aud": []string{Audience, "account"}, "sub": "id-" + user, "iat": now.Unix(), "exp": now.Add(lifetime).Unix(),
		"typ": "Bearer", "azp": "app", "scope": "openid profile email",
		"preferred_username": user, "email": user + "@example.com", "email_verified": true,
		"realm_access": map[string]any{"roles": append([]string{}, roles...)},
	}
}

// Kubernetes returns the claims of a projected service account token.
func (i *Issuer) Kubernetes(namespace, account string, now time.Time, lifetime time.Duration) map[string]any {
	return map[string]any{
		"iss": i.URL, "aud": []string{Audience}, "sub": "system:serviceaccount:" + namespace + ":" + account,
		"iat": now.Unix(), "nbf": now.Unix(), "exp": now.Add(lifetime).Unix(),
		"kubernetes.io": map[string]any{
			"namespace":      namespace,
			"serviceaccount": map[string]any{"name": account, "uid": "uid-" + account},
			"pod":            map[string]any{"name": account + "-0", "uid": "uid-" + account + "-0"},
		},
	}
}
