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

	"github.com/cotalctl/cotalctl/internal/greeting"
)

// maxFirstLine bounds the INFO line of a server, in bytes: the client library would read one that does not end for as long as it waits.
const maxFirstLine = 1 << 20

// Reach has a connection find out whether a server wants the TLS handshake before it sends INFO, and hang up on what listens at an address
// and does not end its first line. It is the last option that says how servers are reached.
func Reach(timeout time.Duration) nats.Option {
	return func(o *nats.Options) error {
		d := &dialer{options: o, timeout: timeout, through: proxy(o)}
		if d.through == nil {
			o.SkipHostLookup = true // the certificate is for the name, and the library would hand over an address
		}
		o.CustomDialer = d
		return nil
	}
}

// Like reaches an address as a connection reaches its server: through its proxy and with its TLS. It takes no credential from it.
func Like(nc *nats.Conn, address string) nats.Option {
	return func(o *nats.Options) error {
		from := &nc.Opts
		o.CustomDialer = proxy(from)
		if webSocket(from) != webSocket(o) || webSocket(o) && !from.Secure { // what one listener wants says nothing of the other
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

// Way is how a connection reaches servers, for dials beside it.
func Way(nc *nats.Conn) (greeting.Way, error) { return WayOf(&nc.Opts) }

// WayOf is how a connection with these options would reach servers.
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

// closer is a connection as Interruptible closes it.
type closer struct{ net.Conn }

// Close closes the connection.
func (c closer) Close() { _ = c.Conn.Close() }

// proxy is the dialer that somebody gave to a connection, or nil.
func proxy(o *nats.Options) nats.CustomDialer {
	if d, ok := o.CustomDialer.(*dialer); ok {
		return d.through
	}
	return o.CustomDialer
}

// tlsOf is what the client library makes of the options for a handshake.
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

// dialer is that of one connection, which dials one server at a time.
type dialer struct {
	options *nats.Options // of the connection
	timeout time.Duration
	through nats.CustomDialer // nil: directly
	secured atomic.Bool       // the handshake was done on the connection that was dialed last
}

// Dial is that of nats.CustomDialer.
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d.timeout)
	defer cancel()
	d.secured.Store(false)
	way, err := WayOf(d.options)
	if err != nil {
		return nil, err
	}
	open := way.Open
	if d.options.TLSHandshakeFirst || webSocket(d.options) { // the library begins, and the server answers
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

// firstLineConn has one reader at a time.
type firstLineConn struct {
	net.Conn
	left int // bytes that the first line may still have; 0: it has ended
}

// Read is that of net.Conn.
func (c *firstLineConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	switch {
	case c.left == 0:
	case bytes.IndexByte(p[:n], '\n') >= 0:
		c.left = 0
	case n >= c.left:
		return 0, fmt.Errorf("what listens there sends no INFO of a nats-server: its first line has more than %d bytes", maxFirstLine)
	default:
		c.left -= n
	}
	return n, err
}
