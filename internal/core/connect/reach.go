package connect

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// maxFirstLine limits a server's INFO line, in bytes. nats.go would buffer an endless line until its timeout.
const maxFirstLine = 1 << 20

// Reach is an option that detects servers that want the TLS handshake before INFO, and drops a peer whose first line is too long. It must
// follow all other dialer options.
func Reach(timeout time.Duration) nats.Option {
	return func(o *nats.Options) error {
		d := &dialer{options: o, timeout: timeout, through: proxy(o)}
		if d.through == nil {
			o.SkipHostLookup = true // nats.go would pass an IP address, but the certificate is for the host name
		}
		o.CustomDialer = d
		return nil
	}
}

// Like is an option to reach address with the proxy and TLS settings of nc. It does not copy the credential.
func Like(nc *nats.Conn, address string) nats.Option {
	return func(o *nats.Options) error {
		from := &nc.Opts
		o.CustomDialer = proxy(from)
		if webSocket(from) != webSocket(o) || webSocket(o) && !from.Secure { // the TLS settings of one kind of listener do not apply to another
			return nil
		}
		config, err := tlsOf(from)
		if err != nil {
			return err
		}
		o.Secure, o.TLSHandshakeFirst = from.Secure, from.TLSHandshakeFirst
		o.TLSConfig = greeting.Way{TLS: config, Name: greeting.HostName(from.Servers)}.Config(address)
		return nil
	}
}

// Way returns the proxy and TLS settings of nc, for dialing without nats.go.
func Way(nc *nats.Conn) (greeting.Way, error) { return WayOf(&nc.Opts) }

// WayOf returns the proxy and TLS settings in o.
func WayOf(o *nats.Options) (greeting.Way, error) {
	config, err := tlsOf(o)
	way := greeting.Way{TLS: config, Name: greeting.HostName(o.Servers)}
	if through := proxy(o); through != nil {
		way.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := Interruptible(ctx, func() (closer, error) {
				conn, err := through.Dial(network, address)
				return closer{conn}, err
			})
			return conn.Conn, err
		}
	}
	return way, err
}

// closer adapts a net.Conn to Interruptible.
type closer struct{ net.Conn }

// Close closes the connection.
func (c closer) Close() { _ = c.Conn.Close() }

// proxy returns the caller's custom dialer, or nil.
func proxy(o *nats.Options) nats.CustomDialer {
	if d, ok := o.CustomDialer.(*dialer); ok {
		return d.through
	}
	return o.CustomDialer
}

// tlsOf builds the TLS configuration that nats.go would use for o.
func tlsOf(o *nats.Options) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if o.TLSConfig != nil {
		config = o.TLSConfig.Clone()
	}
	if o.RootCAsCB != nil {
		pool, err := o.RootCAsCB()
		if err != nil {
			return nil, err
		}
		config.RootCAs = pool
	}
	if o.TLSCertCB != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			cert, err := o.TLSCertCB()
			return &cert, err
		}
	}
	return config, nil
}

// dialer serves one connection, which dials one server at a time.
type dialer struct {
	options *nats.Options
	timeout time.Duration
	through nats.CustomDialer // nil dials directly
	secured atomic.Bool       // the last Dial completed a TLS handshake
}

// Dial implements nats.CustomDialer.
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d.timeout)
	defer cancel()
	d.secured.Store(false)
	way, err := WayOf(d.options)
	if err != nil {
		return nil, err
	}
	open := way.Open
	if d.options.TLSHandshakeFirst || webSocket(d.options) { // the client speaks first, so there is no INFO to wait for
		open = way.Connect
	}
	conn, err := open(ctx, address)
	if err != nil {
		return nil, err
	}
	if _, secured := conn.(*tls.Conn); secured {
		d.secured.Store(true)
		return conn, nil
	}
	return &firstLineConn{Conn: conn, left: maxFirstLine}, nil
}

func webSocket(o *nats.Options) bool {
	return slices.ContainsFunc(o.Servers, func(url string) bool { return strings.HasPrefix(strings.TrimSpace(url), "ws") })
}

// SkipTLSHandshake tells the client library that the handshake was done.
func (d *dialer) SkipTLSHandshake() bool { return d.secured.Load() }

// firstLineConn limits the length of the first line. It is not safe for concurrent reads.
type firstLineConn struct {
	net.Conn
	left int // bytes left for the first line; 0 once it has ended
}

// Read implements net.Conn.
func (c *firstLineConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	switch {
	case c.left == 0:
	case bytes.IndexByte(p[:n], '\n') >= 0:
		c.left = 0
	case n >= c.left:
		return 0, fmt.Errorf("the program at this address does not send the INFO line of a nats-server: its first line has more than %d bytes", maxFirstLine)
	default:
		c.left -= n
	}
	return n, err
}
