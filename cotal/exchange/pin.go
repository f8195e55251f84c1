package exchange

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
)

// ErrPin means that a server's certificate is not the pinned one.
var ErrPin = errors.New("the certificate is not that of the space, so another host answers, or the space has a new one")

// PinOf returns the pin of a certificate: the SHA-256 of its public key.
func PinOf(certificate *x509.Certificate) string {
	sum := sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// Pinned returns a configuration that trusts only the key of a pin, under any name.
func Pinned(pin string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, // the pin replaces the CA
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || PinOf(s.PeerCertificates[0]) != pin {
				return ErrPin
			}
			return nil
		}}
}
