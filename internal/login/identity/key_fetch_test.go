package identity_test

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

func firstFetch(t *testing.T, issuer identity.Issuer) error {
	v := start(t, patient, issuer)
	defer v.Close()
	v.Wait(t.Context())
	return v.Ready()
}

func TestKeySets(t *testing.T) {
	good, encryption := key("a"), key("a")
	encryption.Use = "enc"
	set := func(keys ...any) []byte { return must.Get(json.Marshal(object{"keys": keys})) }
	for name, tt := range map[string]struct {
		set  []byte
		want string
	}{
		"unknown type beside a good key": {set(object{"kty": "new"}, good.Public()), ""},
		"too large":                      {append(keySet(good), bytes.Repeat([]byte(" "), 1<<20)...), "larger than"},
		"HTML":                           {[]byte("<html>"), "not a JSON object"},
		"for encryption":                 {keySet(encryption), "no public signing key"},
		"private":                        {set(good), "no public signing key"},
		"symmetric":                      {set(jose.JSONWebKey{Key: make([]byte, 32)}), "no public signing key"},
		"short":                          {keySet(jose.JSONWebKey{Key: must.Get(rsa.GenerateKey(rand.Reader, 1024))}), "no public signing key"},
	} {
		t.Run(name, func(t *testing.T) { failsWith(t, firstFetch(t, issuerAt(newProvider(t, body(tt.set)).URL)), tt.want) })
	}
}

func TestOnlyConfiguredHostsAreContacted(t *testing.T) {
	other := newProvider(t, serves("b"))
	for want, handler := range map[string]http.HandlerFunc{
		"status 302":               http.RedirectHandler(other.URL, http.StatusFound).ServeHTTP,
		"not on the issuer's host": func(w http.ResponseWriter, r *http.Request) { document(w, "http://"+r.Host, other.URL) },
		"did not match":            func(w http.ResponseWriter, _ *http.Request) { document(w, other.URL, other.URL) },
		"larger than":              body(make([]byte, 2<<20)),
	} {
		server := httptest.NewServer(handler)
		failsWith(t, firstFetch(t, issuerAt(server.URL)), want)
		server.Close()
	}
	issuer := issuerAt(newProvider(t, serves("a")).URL)
	v, jku := start(t, patient, issuer), new(jose.SignerOptions).WithHeader("jku", other.URL)
	equal(t, "iss", outcome(t, v, other.token("b")), identity.UnknownIssuer)
	equal(t, "jku", outcome(t, v, signWith(key("b"), claims(object{"iss": issuer.URL}), jku)), identity.UnknownKey)
	equal(t, "requests to the other host", other.fetches.Load(), 0)
	issuer.KeysURL = other.URL
	failsWith(t, firstFetch(t, issuer), "")
	equal(t, "requests once it is configured", other.fetches.Load(), 1)
}

func TestKubernetesAPIServer(t *testing.T) {
	advertised := newProvider(t, away)
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer current":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == discovery:
			document(w, "https://"+r.Host, advertised.URL+"/openid/v1/jwks")
		case r.URL.Path == "/openid/v1/jwks":
			serves("a")(w, r)
		}
	}))
	defer api.Close()
	issuer := issuerAt(api.URL)
	issuer.Kind, issuer.CA = identity.Kubernetes, must.Get(local.NewCA("other", now)).PEM
	failsWith(t, firstFetch(t, issuer), "unknown authority")
	issuer.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})
	issuer.TokenFile = filepath.Join(t.TempDir(), "token")
	failsWith(t, firstFetch(t, issuer), issuer.TokenFile)
	failsWith(t, os.WriteFile(issuer.TokenFile, []byte("stale"), 0o600), "")
	v := start(t, patient, issuer)
	v.Wait(t.Context())
	failsWith(t, v.Ready(), "status 401")
	failsWith(t, os.WriteFile(issuer.TokenFile, []byte("current\n"), 0o600), "")
	eventually(t, "the new token is used", func() bool { return v.Ready() == nil })
	equal(t, "requests to the advertised address", advertised.fetches.Load(), 0)
}

func TestCheckURL(t *testing.T) {
	for url, want := range map[string]string{
		issuerURL: "", "http://127.0.0.1:8080": "", "http://[::1]": "", "http://localhost/realms/shop": "",
		"http://sso.invalid": "must use https", "http://localhost.invalid": "must use https",
		"https://user:password@sso.invalid": "without user", "sso.invalid": "must have the form",
	} {
		failsWith(t, issuerAt(url).Check(), want)
		issuer := issuerAt(issuerURL)
		issuer.KeysURL = url
		failsWith(t, issuer.Check(), want)
	}
}

func TestBadIssuers(t *testing.T) {
	good := fileIssuer(key("a"))
	hmac, anyAudience := good, good
	hmac.Algorithms, anyAudience.Audience = []string{"HS256"}, ""
	for want, issuers := range map[string][]identity.Issuer{
		"":                        {good, bearers("a"), bearers("b")},
		`algorithm "HS256"`:       {hmac},
		"an audience":             {anyAudience},
		"no public signing key":   {fileIssuer()},
		"same URL and audience":   {good, good},
		"same secret":             {bearers("a"), bearers("a")},
		"non-empty":               {bearers("")},
		"contains no certificate": {{Kind: identity.Certificate}},
	} {
		_, err := identity.NewVerifier(issuers, identity.Options{})
		failsWith(t, err, want)
	}
}

func TestReasonsAreDocumented(t *testing.T) {
	page := string(must.Get(os.ReadFile("../../../docs/reference/callout.md")))
	for _, name := range identity.Reasons() {
		equal(t, "row for "+name, strings.Contains(page, "| `"+name+"` |"), true)
	}
}
