package rig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// identities starts an issuer and puts its URL for $ISSUER into logins.yaml. It writes tokens and certificates. $TOKEN is alice.token.
// jwks.json holds the issuer's keys. $SPLIT is the issuer of split.token, whose keys are on the port of $ISSUER.
func identities(ts *testscript.TestScript, _ bool, _ []string) {
	sso, err := local.Start()
	ts.Check(err)
	ts.Defer(sso.Close)
	split := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer": %q, "jwks_uri": %q}`, "http://"+r.Host, sso.URL+"/keys")
	}))
	ts.Defer(split.Close)
	now := time.Now()
	aliceWith := func(name string, value any) map[string]any {
		claims := sso.Keycloak("alice", []string{"customer"}, now, time.Hour)
		claims[name] = value
		return claims
	}
	write := func(name string, data []byte) { ts.Check(os.WriteFile(ts.MkAbs(name), data, 0o600)) }
	for name, claims := range map[string]map[string]any{
		"alice":    sso.Keycloak("alice", []string{"customer"}, now, time.Hour),
		"visitor":  sso.Keycloak("bob", []string{"visitor"}, now, time.Hour),
		"wildcard": sso.Keycloak("*", []string{"customer"}, now, time.Hour),
		"expired":  sso.Keycloak("alice", []string{"customer"}, now.Add(-2*time.Hour), time.Hour),
		"grouped":  aliceWith("groups", []string{"staff"}),
		"overage":  aliceWith("_claim_names", map[string]string{"groups": "src1"}),
		"implicit": aliceWith("hasgroups", true),
		"auth0":    aliceWith("sub", "auth0|17"),
		"split":    aliceWith("iss", split.URL),
	} {
		token, err := sso.Sign(claims)
		ts.Check(err)
		write(name+".token", []byte(token))
	}
	ts.Setenv("ISSUER", sso.URL)
	ts.Setenv("SPLIT", split.URL)
	write("jwks.json", sso.KeySet())
	ts.Setenv("TOKEN", ts.ReadFile("alice.token"))
	write("logins.yaml", []byte(os.Expand(ts.ReadFile("logins.yaml"), ts.Getenv)))
	ca, err := local.NewCA("machines", now)
	ts.Check(err)
	client, err := ca.Issue(x509.Certificate{Subject: pkix.Name{CommonName: "orders-1"}})
	ts.Check(err)
	write("ca.pem", ca.PEM)
	write("client.pem", client.PEM)
	write("client.key", client.KeyPEM)
}
