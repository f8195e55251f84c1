package connect

import (
	"cmp"
	"errors"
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
