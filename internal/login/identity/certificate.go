package identity

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

const hintCA = "use a client certificate from the CA of an issuer, or send a token"

// verifyChains verifies the certificate again, because the server may trust more CAs than an issuer does.
func (v *Verifier) verifyChains(chains [][]string, now time.Time) (Identity, error) {
	leaf, intermediates, err := parseChains(chains)
	if err != nil {
		return Identity{}, refuse(UntrustedCertificate, hintCA, "the client's certificate cannot be decoded")
	}
	name := quote(leaf.Subject.String())
	switch {
	case !now.Before(leaf.NotAfter):
		return Identity{}, refuse(Expired, "renew the certificate", "certificate %s expired at %s", name, leaf.NotAfter.Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return Identity{}, refuse(NotYetValid, "compare the clocks of the CA and this machine",
			"certificate %s is valid from %s", name, leaf.NotBefore.Format(time.RFC3339))
	}
	why := "no issuer accepts certificates"
	for _, a := range v.authorities {
		verified, err := leaf.Verify(x509.VerifyOptions{
			Roots: a.roots, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		})
		if err == nil {
			return certificateIdentity(a.name, verified[0])
		}
		why = fmt.Sprintf("issuer %s: %.200s", a.name, err.Error())
	}
	return Identity{}, refuse(UntrustedCertificate, hintCA, "certificate %s is not trusted: %s", name, why)
}

// parseChains returns the client's certificate, with which every chain starts, and the other certificates of all chains.
func parseChains(chains [][]string) (*x509.Certificate, *x509.CertPool, error) {
	intermediates := x509.NewCertPool()
	for _, chain := range chains {
		if len(chain) == 0 || chain[0] != chains[0][0] {
			return nil, nil, errors.New("the chains do not start with one certificate")
		}
		for _, text := range chain[1:] {
			intermediates.AppendCertsFromPEM([]byte(text))
		}
	}
	block, _ := pem.Decode([]byte(chains[0][0]))
	if block == nil {
		return nil, nil, errors.New("not PEM")
	}
	leaf, err := x509.ParseCertificate(block.Bytes)
	return leaf, intermediates, err
}

func certificateIdentity(issuer string, chain []*x509.Certificate) (Identity, error) {
	leaf := chain[0]
	var uris []string
	for _, u := range leaf.URIs {
		uris = append(uris, u.String())
	}
	names := slices.Concat([]string{leaf.Subject.CommonName}, uris, leaf.DNSNames, leaf.EmailAddresses)
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	if len(names) == 0 {
		return Identity{}, refuse(NoSubject, "give it a common name, URI, DNS name or email address", "the certificate has no name")
	}
	claims := map[string]any{"sub": names[0]}
	if leaf.Subject.CommonName != "" {
		claims["cn"] = leaf.Subject.CommonName
	}
	for name, values := range map[string][]string{
		"ou": leaf.Subject.OrganizationalUnit, "o": leaf.Subject.Organization, "dns": leaf.DNSNames, "uri": uris, "email": leaf.EmailAddresses,
	} {
		for _, value := range values {
			list, _ := claims[name].([]any)
			claims[name] = append(list, value)
		}
	}
	earliest := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return Identity{Issuer: issuer, Subject: names[0], Claims: claims, Expires: earliest.NotAfter}, nil
}

// roots parses the issuer's CA. A nil pool means the system's roots, which are used for HTTPS but never for client certificates.
func (i Issuer) roots() (*x509.CertPool, error) {
	if i.CA == nil && i.Kind != Certificate {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(i.CA) {
		return nil, errors.New("the CA file contains no certificate in PEM format")
	} else if bytes.Count(i.CA, []byte("-----BEGIN")) != bytes.Count(i.CA, []byte("-----END")) {
		return nil, errors.New("the CA file ends in the middle of a certificate")
	}
	return pool, nil
}

type authority struct {
	name  string
	roots *x509.CertPool
}

// LastCA returns the CA certificate of an issuer of certificates that expires last, or nil.
func (i Issuer) LastCA() (last *x509.Certificate) {
	if i.Kind != Certificate {
		return nil
	}
	for block, rest := pem.Decode(i.CA); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && (last == nil || c.NotAfter.After(last.NotAfter)) {
			last = c
		}
	}
	return last
}
