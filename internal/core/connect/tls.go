package connect

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// TLS names the TLS files of a connection. Empty fields are unused.
type TLS struct {
	CA        string // CA certificates that verify the server
	Cert, Key string // the client's certificate and key
	First     bool   // do the handshake before INFO; detected if not set
}

// Options checks the files and returns the connection options.
func (f TLS) Options() ([]nats.Option, error) {
	for _, path := range []string{f.CA, f.Cert, f.Key} { // nats.go reads them on each connect, without a size limit or timeout
		if _, err := source.ReadFileUpTo(path, source.MaxBytes); path != "" && err != nil {
			return nil, err
		}
	}
	var opts []nats.Option
	if f.CA != "" {
		opts = append(opts, nats.RootCAs(f.CA))
	}
	if (f.Cert == "") != (f.Key == "") {
		return nil, exit.Usage(errors.New("--tlscert and --tlskey must be given together"), "")
	}
	if f.Cert != "" {
		opts = append(opts, nats.ClientCert(f.Cert, f.Key))
	}
	opts = keepingFiles(opts)
	if f.First {
		opts = append(opts, nats.TLSHandshakeFirst())
	}
	return opts, nil
}

// keepingFiles wraps opts so that all connections fall back on the last good content of the TLS files. If the files cannot be read now, it
// returns opts unchanged, so that the connect reports the error.
func keepingFiles(opts []nats.Option) []nats.Option {
	var files nats.Options
	if len(opts) == 0 || slices.ContainsFunc(opts, func(set nats.Option) bool { return set(&files) != nil }) {
		return opts
	}
	roots, pair := LastGood(files.RootCAsCB), LastGood(files.TLSCertCB)
	return []nats.Option{func(o *nats.Options) error {
		o.Secure, o.TLSConfig, o.RootCAsCB, o.TLSCertCB = true, cmp.Or(o.TLSConfig, files.TLSConfig.Clone()), roots, pair
		return nil
	}}
}

// Way returns these settings for dials without nats.go.
func (f TLS) Way() (greeting.Way, error) {
	opts, err := f.Options()
	if err != nil {
		return greeting.Way{}, err
	}
	var o nats.Options
	for _, set := range opts {
		if err := set(&o); err != nil {
			return greeting.Way{}, err
		}
	}
	return WayOf(&o)
}

// Pinned is an option that accepts only the certificate with a SHA-256 digest, whatever names it has. client is a certificate and its key
// in PEM, or "". current is called for each handshake, so a broker may restart with other certificates.
func Pinned(current func() (digest, client string)) nats.Option {
	return nats.Secure(&tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, // VerifyConnection verifies instead
		VerifyConnection: func(state tls.ConnectionState) error {
			if digest, _ := current(); digest != fmt.Sprintf("%x", sha256.Sum256(state.PeerCertificates[0].Raw)) {
				return errors.New("the server's certificate is not that of the broker that runs on the directory")
			}
			return nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			_, client := current()
			pair, err := tls.X509KeyPair([]byte(client), []byte(client))
			return &pair, err
		}})
}
