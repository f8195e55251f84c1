package identity_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

func encode(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }

func TestClaims(t *testing.T) {
	v, second := start(t, identity.Options{}, fileIssuer(key("a"))), now.Unix()
	logout := object{"http://schemas.openid.net/event/backchannel-logout": object{}}
	for _, tt := range []struct {
		name, claim string
		good, bad   any
		want        string
	}{
		{"expired", "exp", second + 1, second, identity.Expired},
		{"no expiry", "exp", float64(second) + 1.5, nil, identity.NoExpiry},
		{"expiry as text", "exp", 4e9, "4000000000", identity.MalformedToken},
		{"expiry overflows", "exp", 4e9, 1e30, identity.MalformedToken},
		{"clock five minutes ahead", "iat", second + 60, second + 300, identity.NotYetValid},
		{"clock five minutes behind", "exp", second + 60, second + 60 - 300, identity.Expired},
		{"not before", "nbf", second + 60, second + 61, identity.NotYetValid},
		{"foreign issuer", "iss", issuerURL, issuerURL + "/", identity.UnknownIssuer},
		{"issuer that floods the log", "iss", issuerURL, strings.Repeat("x\n", 5000), identity.UnknownIssuer},
		{"foreign audience", "aud", []string{"web", "nats"}, []string{"web"}, identity.WrongAudience},
		{"no audience", "aud", "nats", nil, identity.WrongAudience},
		{"no subject", "sub", "bob", nil, identity.NoSubject},
		{"logout token", "events", object{}, logout, identity.WrongTokenType},
		{"1 MB", "pad", strings.Repeat("x", 40<<10), strings.Repeat("x", 1<<20), identity.TokenTooLarge},
	} {
		equal(t, tt.name+": control", outcome(t, v, sign(key("a"), claims(object{tt.claim: tt.good}))), admitted)
		equal(t, tt.name, outcome(t, v, sign(key("a"), claims(object{tt.claim: tt.bad}))), tt.want)
	}
}

func TestSignatures(t *testing.T) {
	private, curve := must.Get(rsa.GenerateKey(rand.Reader, 2048)), must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	as := func(k any, id, alg string) jose.JSONWebKey { return jose.JSONWebKey{Key: k, KeyID: id, Algorithm: alg} }
	issuer := fileIssuer(key("a"), as(private, "rsa", "RS256"), as(private, "any", ""), as(curve, "ec", ""))
	issuer.Algorithms = []string{"EdDSA", "RS256", "PS256", "ES256"}
	v, good := start(t, identity.Options{}, issuer), claims(nil)
	part := strings.Split(sign(key("a"), good), ".")
	for _, tt := range []struct{ name, token, want string }{
		{"EdDSA", strings.Join(part, "."), admitted},
		{"RS256", sign(as(private, "rsa", "RS256"), good), admitted},
		{"PS256", sign(as(private, "any", "PS256"), good), admitted},
		{"ES256 without key id", sign(as(curve, "", "ES256"), good), admitted},
		{"nothing", "", identity.NoIdentity},
		{"opaque", "secret", identity.MalformedToken},
		{"encrypted", "a.b.c.d.e", identity.MalformedToken},
		{"two objects", sign(key("a"), append(claims(nil), "{}"...)), identity.MalformedToken},
		{"extension", signWith(key("a"), good, new(jose.SignerOptions).WithCritical("x")), identity.MalformedToken},
		{"signature not base64", part[0] + "." + part[1] + ".!", identity.MalformedToken},
		{"unsigned", part[0] + "." + part[1] + ".", identity.Unsigned},
		{"alg none", encode(`{"alg":"none"}`) + "." + part[1] + ".", identity.AlgNone},
		{"alg nOnE with signature", encode(`{"alg":"nOnE"}`) + "." + part[1] + "." + part[2], identity.AlgNone},
		{"public key for HMAC", sign(as(must.Get(x509.MarshalPKIXPublicKey(private.Public())), "any", "HS256"), good), identity.WrongAlgorithm},
		{"algorithm not listed", sign(as(private, "any", "RS512"), good), identity.WrongAlgorithm},
		{"algorithm not the key's", sign(as(private, "rsa", "PS256"), good), identity.WrongAlgorithm},
		{"key of another type", sign(as(curve, "any", "ES256"), good), identity.WrongAlgorithm},
		{"foreign key", sign(key("b"), good), identity.UnknownKey},
		{"foreign key with a known id", sign(as(key("b").Key, "a", "EdDSA"), good), identity.BadSignature},
		{"key in the header", signWith(key("b"), good, &jose.SignerOptions{EmbedJWK: true}), identity.BadSignature},
		{"changed claims", part[0] + "." + encode(string(claims(object{"sub": "root"}))) + "." + part[2], identity.BadSignature},
	} {
		equal(t, tt.name, outcome(t, v, tt.token), tt.want)
	}
}

func TestAudienceSelectsIssuer(t *testing.T) {
	other := fileIssuer(key("b"))
	other.Name, other.Audience = "other", "second"
	v, payload := start(t, identity.Options{}, fileIssuer(key("a")), other), claims(object{"aud": "second"})
	equal(t, "key of the first issuer", outcome(t, v, sign(key("a"), payload)), identity.UnknownKey)
	equal(t, "identity", must.Get(v.Verify(t.Context(), identity.Presented{Token: sign(key("b"), payload)}, now)), identity.Identity{
		Issuer: "other", Subject: "alice", Expires: now.Add(time.Minute),
		Claims: object{"iss": issuerURL, "aud": "second", "sub": "alice", "exp": json.Number("1772366460")},
	})
}

func TestServiceAccount(t *testing.T) {
	cluster := must.Get(local.Start())
	defer cluster.Close()
	issuer := cluster.Issuer("cluster")
	issuer.Kind = identity.Kubernetes
	v, c := start(t, patient, issuer), cluster.Kubernetes("shop", "billing", now, time.Hour)
	c["namespace"] = "kube-system"
	got := must.Get(v.Verify(t.Context(), identity.Presented{Token: must.Get(cluster.Sign(c))}, now)).Claims
	equal(t, "claims", []any{got["namespace"], got["serviceaccount"], got["pod"]}, []any{"shop", "billing", "billing-0"})
	c["sub"] = "system:serviceaccount:shop:admin"
	equal(t, "another subject", outcome(t, v, must.Get(cluster.Sign(c))), identity.WrongTokenType)
	equal(t, "a person", outcome(t, v, must.Get(cluster.Sign(cluster.Keycloak("alice", nil, now, time.Hour)))), identity.WrongTokenType)
}

func bearers(secret string) identity.Issuer {
	return identity.Issuer{Name: "site", Kind: identity.Bearers,
		Bearers: []identity.Bearer{{Name: "kiosk", SHA256: sha256.Sum256([]byte(secret)), Claims: object{"floor": "2", "sub": "root"}}}}
}

func TestBearer(t *testing.T) {
	v := start(t, identity.Options{}, bearers("with.two.dots"), fileIssuer(key("a")))
	equal(t, "identity", must.Get(v.Verify(t.Context(), identity.Presented{Token: "with.two.dots"}, now)),
		identity.Identity{Issuer: "site", Subject: "kiosk", Claims: object{"floor": "2", "sub": "kiosk"}})
	equal(t, "another secret", outcome(t, v, strings.Repeat("secret", 20)), identity.UnknownBearer)
	equal(t, "a JWT", outcome(t, v, sign(key("a"), claims(nil))), admitted)
}

// FuzzVerify presents its input as a token, as a certificate, and as the claims of a token with a good signature.
func FuzzVerify(f *testing.F) {
	v, good := start(f, identity.Options{}, fileIssuer(key("a"))), claims(nil)
	f.Add(sign(key("a"), good))
	f.Add(encode(`{"alg":"none"}`) + "." + encode(string(good)) + ".")
	f.Add(string(claims(object{"aud": []any{1, "nats"}, "nbf": 1.5})))
	f.Fuzz(func(t *testing.T, input string) {
		if outcome(t, v, input) == admitted {
			equal(t, "admitted claims", must.Get(base64.RawURLEncoding.DecodeString(strings.Split(input, ".")[1])), good)
		}
		id, err := v.Verify(t.Context(), identity.Presented{Chains: [][]string{{input}}}, now)
		if reason(t, id, err) == admitted {
			t.Error("admitted a certificate without a CA")
		}
		id, err = v.Verify(t.Context(), identity.Presented{Token: sign(key("a"), []byte(input))}, now)
		if reason(t, id, err) == admitted && (id.Subject == "" || !id.Expires.After(now) || id.Claims["iss"] != issuerURL) {
			t.Errorf("admitted %+v", id)
		}
	})
}
