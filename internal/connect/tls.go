package connect

import (
	"errors"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/greeting"
	"github.com/cotalctl/cotalctl/internal/source"
)

// TLS is what a connection needs beside its credential; "" is no file.
type TLS struct {
	CA        string // certificates that the server is checked against
	Cert, Key string // of the client
	First     bool   // the handshake comes before the server's INFO; it is found out where this is not set
}

// Options are those of a connection.
func (f TLS) Options() ([]nats.Option, error) {
	for _, path := range []string{f.CA, f.Cert, f.Key} { // nats.go reads them at each connect, with no bound and no end
		if _, err := source.ReadFileUpTo(path, source.MaxBytes); path != "" && err != nil {
			return nil, err
		}
	}
	var opts []nats.Option
	if f.CA != "" {
		opts = append(opts, nats.RootCAs(f.CA))
	}
	if (f.Cert == "") != (f.Key == "") {
		return nil, exit.Usage(errors.New("--tlscert and --tlskey, got one of them, want both or neither"), "")
	}
	if f.Cert != "" {
		opts = append(opts, nats.ClientCert(f.Cert, f.Key))
	}
	if f.First {
		opts = append(opts, nats.TLSHandshakeFirst())
	}
	return opts, nil
}

// Way reaches a server with these settings, without a client library.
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
