package local

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"time"
)

// Certificate is a certificate with its private key.
type Certificate struct {
	PEM, KeyPEM []byte

	parsed *x509.Certificate
	key    *ecdsa.PrivateKey
}

// NewCA returns a root that is valid from an hour before now until a day after.
func NewCA(name string, now time.Time) (*Certificate, error) {
	return NewLastingCA(name, now, 24*time.Hour)
}

// NewLastingCA is NewCA with another lifetime.
func NewLastingCA(name string, now time.Time, lifetime time.Duration) (*Certificate, error) {
	return create(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(lifetime), IsCA: true,
		KeyUsage: x509.KeyUsageCertSign, // required by strict verifiers
	}, nil)
}

// Issue signs a certificate for a new key. A template without NotAfter gets the validity of the CA.
func (c *Certificate) Issue(template x509.Certificate) (*Certificate, error) {
	if template.NotAfter.IsZero() {
		template.NotBefore, template.NotAfter = c.parsed.NotBefore, c.parsed.NotAfter
	}
	return create(&template, c)
}

func create(template *x509.Certificate, parent *Certificate) (*Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if parent == nil {
		parent = &Certificate{parsed: template, key: key}
	}
	template.BasicConstraintsValid = true
	der, err := x509.CreateCertificate(rand.Reader, template, parent.parsed, key.Public(), parent.key)
	if err != nil {
		return nil, err
	}
	parsed, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return &Certificate{
		PEM:    pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
		parsed: parsed, key: key,
	}, nil
}
