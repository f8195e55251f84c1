// Package greeting reads the INFO with which a nats-server greets a client: at once, or after the TLS handshake where the server wants that
// first.
package greeting

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"time"
)

// quiet is how long a server may be silent before a TLS handshake is tried. A server sends INFO as soon as it accepts a connection, and after
// 50 ms with tls { handshake_first: auto }.
const quiet = 100 * time.Millisecond

// maxInfo bounds an INFO line, in bytes: what listens at an address may send anything.
const maxInfo = 1 << 20

// Way is how an address is reached.
type Way struct {
	Dial func(ctx context.Context, network, address string) (net.Conn, error) // nil: directly
	TLS  *tls.Config                                                          // of a handshake; nil: the system's certificate authorities
	Name string                                                               // host that certificates of the servers may name; "": none
}

// Open connects to an address and returns when the server there has spoken, which ends with ctx at the latest. The connection is a
// *tls.Conn where the server wants the handshake before it sends INFO. Such a server says nothing, and neither does a slow one: the
// handshake is tried on a second connection, and the first that gets an answer is returned.
func (w Way) Open(ctx context.Context, address string) (net.Conn, error) {
	plain, err := w.Connect(ctx, address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = plain.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	greeted := make(chan *peekedConn, 1)
	go func() { greeted <- peek(plain) }()
	silence := time.NewTimer(quiet)
	defer silence.Stop()
	select {
	case c := <-greeted:
		return c, nil
	case <-silence.C:
	}
	ctx, cancel := context.WithCancel(ctx)
	secured := make(chan attempt, 1)
	go func() { secured <- w.handshakeFirst(ctx, address) }()
	select {
	case c := <-greeted:
		cancel()
		go func() { (<-secured).close() }()
		return c, nil
	case a := <-secured:
		cancel()
		if errors.As(a.err, new(tls.RecordHeaderError)) { // it does greet first, and is slow
			return <-greeted, nil
		}
		_ = plain.Close()
		return a.conn, a.err
	}
}

// Ask reads the INFO at an address and hangs up. That line proves nothing, so that a server which sends it after a TLS handshake need not show
// a certificate that is trusted here.
func (w Way) Ask(ctx context.Context, address string) (Info, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if w.TLS != nil {
		config = w.TLS.Clone()
	}
	config.InsecureSkipVerify, w.TLS = true, config
	conn, err := w.Open(ctx, address)
	if err != nil {
		return Info{}, err
	}
	defer conn.Close()
	if end, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(end); err != nil {
			return Info{}, err
		}
	}
	return Read(conn)
}

// Connect makes a connection and says nothing on it.
func (w Way) Connect(ctx context.Context, address string) (net.Conn, error) {
	if w.Dial != nil {
		return w.Dial(ctx, "tcp", address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// attempt is what became of a handshake.
type attempt struct {
	conn net.Conn // nil with an error
	err  error
}

func (a attempt) close() {
	if a.conn != nil {
		_ = a.conn.Close()
	}
}

func (w Way) handshakeFirst(ctx context.Context, address string) attempt {
	conn, err := w.Connect(ctx, address)
	if err != nil {
		return attempt{err: err}
	}
	secure, err := w.Handshake(ctx, conn, address)
	if err != nil {
		_ = conn.Close()
		return attempt{err: err}
	}
	return attempt{conn: secure}
}

// Handshake verifies the certificate for the address, as Config says.
func (w Way) Handshake(ctx context.Context, conn net.Conn, address string) (*tls.Conn, error) {
	secure := tls.Client(conn, w.Config(address))
	return secure, secure.HandshakeContext(ctx)
}

// Config is that of a handshake with an address. Servers tell each other's clients IP addresses, while most certificates name hosts: at an IP
// address a certificate for either is taken, as client libraries do.
func (w Way) Config(address string) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if w.TLS != nil {
		config = w.TLS.Clone()
	}
	if config.ServerName != "" || config.InsecureSkipVerify {
		return config
	}
	host, _, _ := net.SplitHostPort(address)
	config.ServerName = host
	if w.Name == "" || net.ParseIP(host) == nil {
		return config
	}
	config.ServerName, config.InsecureSkipVerify = w.Name, true // VerifyConnection is what verifies
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain := x509.NewCertPool()
		for _, c := range state.PeerCertificates[1:] {
			chain.AddCert(c)
		}
		leaf := state.PeerCertificates[0]
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs, Intermediates: chain}); err != nil {
			return err
		}
		if leaf.VerifyHostname(host) == nil {
			return nil
		}
		return leaf.VerifyHostname(w.Name)
	}
	return config
}

// HostName is the first host in a list of URLs that is no IP address, or "".
func HostName(urls []string) string {
	for _, text := range urls {
		if !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		if u, err := url.Parse(strings.TrimSpace(text)); err == nil && u.Hostname() != "" && net.ParseIP(u.Hostname()) == nil {
			return u.Hostname()
		}
	}
	return ""
}

// peekedConn is a connection of which the beginning was read.
type peekedConn struct {
	net.Conn
	text []byte
	err  error // that followed the text
}

func peek(conn net.Conn) *peekedConn {
	text := make([]byte, 4096)
	n, err := conn.Read(text)
	return &peekedConn{Conn: conn, text: text[:n], err: err}
}

// Read is that of net.Conn.
func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.text) > 0 {
		n := copy(p, c.text)
		c.text = c.text[n:]
		return n, nil
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.Conn.Read(p)
}

// CloseWrite ends the sending half of a TCP connection.
func (c *peekedConn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Info is the part of a server's INFO that tells who it is.
type Info struct {
	ID      string `json:"server_id"`
	Name    string `json:"server_name"`
	Version string `json:"version"`
	Cluster string `json:"cluster"`
	TLS     bool   `json:"tls_required"`
}

// Read reads an INFO line.
func Read(r io.Reader) (Info, error) {
	var i Info
	line, err := bufio.NewReader(io.LimitReader(r, maxInfo)).ReadBytes('\n')
	if len(line) == maxInfo {
		return i, fmt.Errorf("an INFO line, got more than %d bytes", maxInfo)
	}
	text, ok := bytes.CutPrefix(line, []byte("INFO "))
	switch {
	case err != nil:
		return i, err
	case !ok || json.Unmarshal(text, &i) != nil || i.ID == "":
		return i, errors.New("what listens there sends no INFO of a nats-server")
	}
	return i, nil
}
