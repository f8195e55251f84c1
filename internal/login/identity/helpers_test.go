package identity_test

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

const (
	admitted  = "admitted"
	issuerURL = "https://sso.invalid" // never contacted: tests that use it load the keys from a file
	discovery = "/.well-known/openid-configuration"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

type object = map[string]any

func equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// failsWith checks that err contains want, or is nil if want is empty.
func failsWith(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

// key derives a key from its id.
func key(id string) jose.JSONWebKey {
	seed := sha256.Sum256([]byte(id))
	return jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(seed[:]), KeyID: id, Algorithm: "EdDSA"}
}

func keySet(keys ...jose.JSONWebKey) []byte {
	public := []jose.JSONWebKey{}
	for _, k := range keys {
		public = append(public, k.Public())
	}
	return must.Get(json.Marshal(object{"keys": public}))
}

// claims returns valid claims with changes. Nil removes a claim.
func claims(changes object) []byte {
	all := object{"iss": issuerURL, "aud": "nats", "sub": "alice", "exp": now.Unix() + 60}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	return must.Get(json.Marshal(all))
}

func sign(k jose.JSONWebKey, payload []byte) string { return signWith(k, payload, nil) }

func signWith(k jose.JSONWebKey, payload []byte, options *jose.SignerOptions) string {
	signer := must.Get(jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(k.Algorithm), Key: k}, options))
	return must.Get(must.Get(signer.Sign(payload)).CompactSerialize())
}

func fileIssuer(keys ...jose.JSONWebKey) identity.Issuer {
	return identity.Issuer{Name: "staff", Kind: identity.OIDC, URL: issuerURL, Audience: "nats", Keys: keySet(keys...)}
}

func start(t testing.TB, options identity.Options, issuers ...identity.Issuer) *identity.Verifier {
	v := must.Get(identity.NewVerifier(issuers, options))
	t.Cleanup(v.Close)
	return v
}

func outcome(t testing.TB, v *identity.Verifier, token string) string {
	t.Helper()
	id, err := v.Verify(t.Context(), identity.Presented{Token: token}, now)
	if err != nil && len(token) > 100 && strings.Contains(err.Error(), token) {
		t.Error("the refusal holds the token")
	}
	return reason(t, id, err)
}

// reason returns the reason of a refusal, or admitted. It also checks that the refusal is well formed.
func reason(t testing.TB, id identity.Identity, err error) string {
	t.Helper()
	if err == nil {
		return admitted
	}
	r, ok := errors.AsType[*identity.Refusal](err)
	if !ok || !slices.Contains(identity.Reasons(), r.Reason) || r.Hint == "" || len(r.Detail) > 1000 || strings.Contains(r.Detail, "\n") {
		t.Errorf("not a well-formed refusal: %#v", err)
		return ""
	}
	equal(t, "identity beside a refusal", id, identity.Identity{})
	return r.Reason
}

// provider is an issuer whose answer for the key set can be replaced.
type provider struct {
	*httptest.Server
	keys    atomic.Pointer[http.HandlerFunc]
	fetches atomic.Int32
}

func newProvider(t *testing.T, keys http.HandlerFunc) *provider {
	p := &provider{}
	p.answer(keys)
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == discovery {
			document(w, "http://"+r.Host, "http://"+r.Host+"/keys")
			return
		}
		p.fetches.Add(1)
		(*p.keys.Load())(w, r)
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *provider) answer(keys http.HandlerFunc) { p.keys.Store(&keys) }
func (p *provider) token(id string) string       { return sign(key(id), claims(object{"iss": p.URL})) }

func issuerAt(url string) identity.Issuer {
	return identity.Issuer{Name: url, Kind: identity.OIDC, URL: url, Audience: "nats"}
}

func document(w http.ResponseWriter, issuer, keys string) {
	_ = json.NewEncoder(w).Encode(object{"issuer": issuer, "jwks_uri": keys})
}

func body(data []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(data) }
}

func serves(id string) http.HandlerFunc            { return body(keySet(key(id))) }
func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
func away(w http.ResponseWriter, _ *http.Request)  { w.WriteHeader(http.StatusServiceUnavailable) }

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for tick, deadline := time.Tick(time.Millisecond), time.After(time.Minute); !holds(); {
		select {
		case <-tick:
		case <-deadline:
			t.Fatal("timed out: " + what)
		}
	}
}
