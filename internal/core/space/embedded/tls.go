package embedded

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"time"
)

// Pin returns the digest of the broker's certificate, and the client certificate for local commands. Both are "" without TLS.
func (s *Server) Pin() (digest, client string) { return s.pin, s.client }

// admitLocal lets commands on this machine connect to a TLS listener. If the listener requires client certificates, it creates a certificate
// for those commands. This gives no new access: the key stays in the space directory, beside the keys that sign users.
func (s *Server) admitLocal(config *tls.Config) error {
	if config == nil {
		return nil
	}
	s.pin = fmt.Sprintf("%x", sha256.Sum256(config.Certificates[0].Certificate[0]))
	if config.ClientCAs == nil {
		return nil
	}
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	self := &x509.Certificate{Subject: pkix.Name{CommonName: "cotalctl"}, NotAfter: time.Now().AddDate(100, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	der, err := x509.CreateCertificate(rand.Reader, self, self, public, private)
	if err == nil {
		self, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return err
	}
	config.ClientCAs.AddCert(self)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	s.client = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return err
}
