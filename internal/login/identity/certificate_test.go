package identity_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

func issued(ca *local.Certificate, template x509.Certificate) identity.Presented {
	return identity.Presented{Chains: [][]string{{string(must.Get(ca.Issue(template)).PEM), string(ca.PEM)}}}
}

func authority(name string, ca *local.Certificate) identity.Issuer {
	return identity.Issuer{Name: name, Kind: identity.Certificate, CA: ca.PEM}
}

func TestCertificateClaims(t *testing.T) {
	root := must.Get(local.NewCA("root", now))
	middle := must.Get(root.Issue(x509.Certificate{Subject: pkix.Name{CommonName: "middle"}, IsCA: true, NotAfter: now.Add(time.Hour)}))
	v := start(t, identity.Options{}, authority("other", must.Get(local.NewCA("other", now))), authority("devices", root))
	const uri = "spiffe://shop/pump"
	leaf := x509.Certificate{
		Subject:  pkix.Name{CommonName: "pump", OrganizationalUnit: []string{"a", "b"}, Organization: []string{"shop"}},
		DNSNames: []string{"pump.example"}, EmailAddresses: []string{"ops@example.com"}, URIs: []*url.URL{must.Get(url.Parse(uri))},
		NotAfter: now.Add(2 * time.Hour),
	}
	equal(t, "identity", must.Get(v.Verify(t.Context(), issued(middle, leaf), now)), identity.Identity{
		Issuer: "devices", Subject: "pump", Expires: now.Add(time.Hour),
		Claims: object{"sub": "pump", "cn": "pump", "ou": []any{"a", "b"}, "o": []any{"shop"},
			"dns": []any{"pump.example"}, "email": []any{"ops@example.com"}, "uri": []any{uri}},
	})
	equal(t, "claims of a URI alone", must.Get(v.Verify(t.Context(), issued(root, x509.Certificate{URIs: leaf.URIs}), now)).Claims,
		object{"sub": uri, "uri": []any{uri}})
}

func TestCertificateRefusals(t *testing.T) {
	type cert = x509.Certificate
	root, name := must.Get(local.NewCA("root", now)), pkix.Name{CommonName: "pump"}
	v, plain := start(t, identity.Options{}, authority("devices", root)), cert{Subject: name}
	usage := func(u x509.ExtKeyUsage) cert { return cert{Subject: name, ExtKeyUsage: []x509.ExtKeyUsage{u}} }
	foreign := issued(must.Get(local.NewCA("root", now)), plain)
	for _, tt := range []struct {
		name      string
		presented identity.Presented
		want      string
	}{
		{"control", issued(root, plain), admitted},
		{"for clients", issued(root, usage(x509.ExtKeyUsageClientAuth)), admitted},
		{"for servers", issued(root, usage(x509.ExtKeyUsageServerAuth)), identity.UntrustedCertificate},
		{"another CA of the same name", foreign, identity.UntrustedCertificate},
		{"the CA appended", identity.Presented{Chains: [][]string{{foreign.Chains[0][0], string(root.PEM)}}}, identity.UntrustedCertificate},
		{"signed by a client", issued(must.Get(root.Issue(plain)), plain), identity.UntrustedCertificate},
		{"empty chain", identity.Presented{Chains: [][]string{{}}}, identity.UntrustedCertificate},
		{"expired", issued(root, cert{Subject: name, NotAfter: now}), identity.Expired},
		{"early", issued(root, cert{Subject: name, NotBefore: now.Add(time.Minute), NotAfter: now.Add(time.Hour)}), identity.NotYetValid},
		{"no name", issued(root, cert{}), identity.NoSubject},
		{"beside a bad token", identity.Presented{Token: "x", Chains: issued(root, plain).Chains}, identity.MalformedToken},
	} {
		id, err := v.Verify(t.Context(), tt.presented, now)
		equal(t, tt.name, reason(t, id, err), tt.want)
	}
}
