package gate

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// Certificate is a self-signed certificate, in files.
type Certificate struct {
	CertFile, KeyFile string
	Pin               string
	Config            *tls.Config
}

// Certify returns the certificate in a folder. It makes the key once, so that the pin stays, and the certificate for each new host.
func Certify(folder, host string, now time.Time) (c Certificate, err error) {
	c = Certificate{CertFile: filepath.Join(folder, "cert.pem"), KeyFile: filepath.Join(folder, "key.pem")}
	if err := files.MkdirAll(folder); err != nil {
		return c, err
	}
	pair, err := tls.LoadX509KeyPair(c.CertFile, c.KeyFile)
	if err != nil || pair.Leaf.VerifyHostname(host) != nil || pair.Leaf.NotAfter.Before(now.AddDate(1, 0, 0)) {
		if err := c.issue(host, now); err != nil {
			return c, err
		}
		if pair, err = tls.LoadX509KeyPair(c.CertFile, c.KeyFile); err != nil {
			return c, err
		}
	}
	c.Pin, c.Config = exchange.PinOf(pair.Leaf), &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	return c, nil
}

func (c Certificate) issue(host string, now time.Time) error {
	key, err := c.key()
	if err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Cotal space"}, NotBefore: now.Add(-24 * time.Hour), NotAfter: now.AddDate(10, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	return files.Replace(c.CertFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// key reads the key, or makes it.
func (c Certificate) key() (*ecdsa.PrivateKey, error) {
	text, err := os.ReadFile(c.KeyFile)
	if errors.Is(err, fs.ErrNotExist) {
		return c.newKey()
	} else if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	return nil, exit.Failed(fmt.Errorf("%s is damaged", show.Path(c.KeyFile)), "restore it; or remove it, and write every invitation again")
}

func (c Certificate) newKey() (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return key, files.Replace(c.KeyFile, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
}
