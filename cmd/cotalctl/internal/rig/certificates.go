//go:build integration

package rig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// PEMPair is the file of a certificate and that of its key.
type PEMPair struct{ Cert, Key string }

// NewAuthority returns a new certificate authority.
func NewAuthority(t *testing.T, name string) PEMPair {
	cert, key := SelfSigned(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true})
	return PEMPair{cert, key}
}

// Issue signs a certificate for the loopback address. It lasts an hour unless c has an end.
func (p PEMPair) Issue(t *testing.T, name string, c x509.Certificate) PEMPair {
	issuer := must.Get(tls.LoadX509KeyPair(p.Cert, p.Key))
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	c.Subject = pkix.Name{CommonName: name}
	c.SerialNumber = big.NewInt(2)
	c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	c.NotBefore = time.Now().Add(-time.Hour)
	if c.NotAfter.IsZero() {
		c.NotAfter = time.Now().Add(time.Hour)
	}
	write := func(kind string, der []byte) string {
		return KeptFile(t, "tls.pem", string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	cert := write("CERTIFICATE", must.Get(x509.CreateCertificate(rand.Reader, &c, issuer.Leaf, &key.PublicKey, issuer.PrivateKey)))
	return PEMPair{cert, write("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(key)))}
}

// FollowedBy appends another certificate to the file.
func (p PEMPair) FollowedBy(t *testing.T, next PEMPair) PEMPair {
	p.Cert = KeptFile(t, "chain.pem", string(must.Get(os.ReadFile(p.Cert)))+string(must.Get(os.ReadFile(next.Cert))))
	return p
}

func (p PEMPair) Settings() string { return fmt.Sprintf("cert_file: %q, key_file: %q", p.Cert, p.Key) }

// SelfSigned writes a certificate for the loopback address with the names of c, and returns its file and that of its key.
func SelfSigned(t *testing.T, c x509.Certificate) (certFile, keyFile string) {
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	c.SerialNumber = big.NewInt(1)
	c.NotBefore = time.Now().Add(-time.Hour)
	c.NotAfter = time.Now().Add(time.Hour)
	c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	write := func(kind string, der []byte) string {
		return KeptFile(t, "tls.pem", string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	certFile = write("CERTIFICATE", must.Get(x509.CreateCertificate(rand.Reader, &c, &c, &key.PublicKey, key)))
	return certFile, write("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(key)))
}
