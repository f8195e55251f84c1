package flags

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// TLSFlags are the TLS settings of a NATS connection.
type TLSFlags struct {
	TLSCA    string `group:"Connection:" name:"tlsca" type:"path" help:"CA certificates that the server is checked against." placeholder:"FILE"`
	TLSCert  string `group:"Connection:" name:"tlscert" type:"path" help:"Client certificate." placeholder:"FILE"`
	TLSKey   string `group:"Connection:" name:"tlskey" type:"path" help:"Key of the client certificate." placeholder:"FILE"`
	TLSFirst bool   `group:"Connection:" name:"tlsfirst" help:"Start with the TLS handshake, for a server with handshake_first. Default: detected."`

	pinned string // see PinBroker
}

// PinBroker makes connections accept the certificate of the built-in broker that runs on a directory, and no other.
func (f *TLSFlags) PinBroker(dir string) { f.pinned = dir }

// TLS returns the settings.
func (f TLSFlags) TLS() connect.TLS {
	return connect.TLS{CA: f.TLSCA, Cert: f.TLSCert, Key: f.TLSKey, First: f.TLSFirst}
}

// Options reads the files, and returns the options of a connection.
func (f TLSFlags) Options() ([]nats.Option, error) {
	options, err := f.TLS().Options()
	if f.pinned != "" {
		options = append(options, connect.Pinned(func() (string, string) {
			broker := keydir.RecordedBroker(f.pinned)
			return broker.Pin, broker.Client
		}))
	}
	return options, err
}

// ReadCAs reads the PEM file that a flag names. Without a file it returns nil, which means the system's CAs.
func ReadCAs(file, flag string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	pem, err := source.ReadFileUpTo(file, source.MaxBytes)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, exit.Failed(fmt.Errorf("%s holds no certificate", file), flag+" takes a PEM file")
	}
	return roots, nil
}

// ServerFlags say how to connect to external servers instead of the broker that runs on the space directory.
type ServerFlags struct {
	Server  string   `group:"Connection:" help:"Server URLs. Default: the broker that runs on the directory, else an embedded one${or_servers=}." placeholder:"URL[,URL…]"`
	Offline bool     `group:"Connection:" help:"Change only the files. A later run with --server updates the servers."`
	Timeout WaitFlag `group:"Connection:" default:"10s" help:"Longest wait for a server. Default: ${default}, or 30s for an election or a lock." placeholder:"DURATION"`
	TLSFlags

	// Package statecmd carries these two out, before the command runs.
	Context  string `group:"Connection:" help:"Take the URLs and TLS files from this context of the nats command, but not its login." placeholder:"NAME|FILE.json"`
	Remember bool   `group:"Connection:" help:"Remember the URLs and TLS files for later commands on this target."`
}

// Request returns a request for the named space of dir, on these servers.
func (f ServerFlags) Request(dir, name string) (space.Request, error) {
	if f.Offline && f.Server != "" {
		return space.Request{}, exit.Usage(errors.New("--offline and --server cannot be used together"), "")
	}
	opts, err := f.Options()
	return space.Request{Dir: dir, Name: name, Server: f.Server, Offline: f.Offline, Timeout: f.Timeout.Duration(), Options: opts}, err
}

// TimeoutFlag limits the wait for a server's reply.
type TimeoutFlag struct {
	Timeout WaitFlag `group:"Connection:" default:"2s" help:"Longest wait for answers of servers. Default: 2s." placeholder:"DURATION"`
}

// CheckLogins refuses URLs with a login that nats.go cannot parse, since its error would quote the password. It runs for every --server.
func CheckLogins(list string) error {
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); !strings.Contains(part, "://") {
			part = "nats://" + part
		}
		if _, err := url.Parse(part); err != nil && strings.Contains(list, "@") {
			return exit.Failed(errors.New("--server is not a valid URL; its login may contain a comma or another reserved character"),
				"percent-encode it, as %2C for a comma")
		}
	}
	return nil
}

// CheckServerList rejects a URL list in which a login seems to contain a comma: its first half would be dialled as a host. Some commands
// do not call it, to stay compatible with earlier releases that accept such lists.
func CheckServerList(list string) error {
	parts := strings.Split(list, ",")
	for i, part := range parts[1:] {
		if strings.Contains(part, "@") && !strings.Contains(part, "://") && !strings.Contains(parts[i], "@") {
			return exit.Usage(errors.New("the login in a server URL seems to contain a comma"), "write it as %2C, and begin each URL with nats://")
		}
	}
	return nil
}

// OptionsAs returns the options to connect within wait, with these TLS flags and the credential file, if one is named.
func (f TLSFlags) OptionsAs(creds string, wait time.Duration, more ...nats.Option) ([]nats.Option, error) {
	options, err := f.Options()
	var user []nats.Option
	if err == nil && creds != "" {
		user, _, err = connect.Unexpired(creds, time.Now())
	}
	return slices.Concat(options, user, more, []nats.Option{nats.Timeout(wait), connect.Reach(wait)}), err
}
