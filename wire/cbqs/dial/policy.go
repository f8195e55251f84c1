// Package dial is the dialling policy of CBQS (CIP-39 §11.4). Anyone can register an endpoint on the chain, so an attacker could point a
// client at the client's own network. The Policy resolves a name once, checks every address, connects only to those addresses and follows
// no redirect.
package dial

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"
)

// ErrRefused is wrapped in every error for an endpoint, address or redirect that the policy forbids.
var ErrRefused = errors.New("refused by the dialling policy")

const (
	maxAttempts    = 8                // addresses of one name that are tried; all are checked
	attemptTimeout = 10 * time.Second // timeout of each dial, and of the TLS handshake
)

// refused returns the forbidden ranges of §11.4. The first three IPv6 ranges cover everything outside 2000::/3.
var refused = sync.OnceValue(func() (ranges []netip.Prefix) {
	for _, text := range []string{
		"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24",
		"192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
		"::/3", "4000::/2", "8000::/1", "2001::/23", "2001:db8::/32", "2002::/16", "3ffe::/16", "3fff::/20",
	} {
		ranges = append(ranges, netip.MustParsePrefix(text))
	}
	return ranges
})

// Policy connects to providers. The zero value follows §11.4 and uses the system's resolver and root certificates.
type Policy struct {
	AllowLoopback bool // admits 127.0.0.0/8 and ::1, for a provider on this machine

	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)   // nil for the system's resolver
	Dial    func(ctx context.Context, to netip.AddrPort) (net.Conn, error) // nil for TCP
	TLS     *tls.Config                                                    // nil for the defaults
}

// Check returns an error if the policy forbids an address. It does no I/O.
func (p Policy) Check(addr netip.Addr) error {
	if !addr.IsValid() || addr.Zone() != "" {
		return fmt.Errorf("%w: %q is not a plain address", ErrRefused, addr)
	}
	if p.AllowLoopback && addr.IsLoopback() && !addr.Is4In6() {
		return nil
	}
	if i := slices.IndexFunc(refused(), func(r netip.Prefix) bool { return r.Contains(addr) }); i >= 0 {
		return fmt.Errorf("%w: %s is in the blocked range %s", ErrRefused, addr, refused()[i])
	}
	return nil
}

// Addresses resolves a host with at most one lookup. It fails if any of the addresses is forbidden.
func (p Policy) Addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	addr, err := literal(host)
	if err != nil {
		return nil, err
	}
	addrs := []netip.Addr{addr}
	if !addr.IsValid() {
		if p.Resolve == nil {
			p.Resolve = systemResolve
		}
		if addrs, err = p.Resolve(ctx, host); err != nil {
			return nil, fmt.Errorf("resolve %s: %w", host, err)
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("resolve %s: no address", host)
	}
	for _, addr := range addrs {
		if err := p.Check(addr); err != nil {
			return nil, fmt.Errorf("%s: %w", host, err)
		}
	}
	return addrs, nil
}

// Connect returns a connection, without TLS, to the first checked address that answers.
func (p Policy) Connect(ctx context.Context, e Endpoint) (net.Conn, error) {
	addrs, err := p.Addresses(ctx, e.Host)
	if err != nil {
		return nil, err
	}
	if p.Dial == nil {
		p.Dial = systemDial
	}
	var errs []error
	for _, addr := range addrs[:min(len(addrs), maxAttempts)] {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		conn, err := p.Dial(attempt, netip.AddrPortFrom(addr, e.Port))
		cancel()
		if err == nil {
			return conn, nil
		}
		if errs = append(errs, err); ctx.Err() != nil {
			break
		}
	}
	return nil, fmt.Errorf("connect to %s: %w", e.Host, errors.Join(errs...))
}

// Client returns the HTTP client for a WebSocket library. It speaks only TLS, and uses no proxy, which would resolve the name again.
func (p Policy) Client() *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return fmt.Errorf("%w: the server answered with a redirect", ErrRefused)
		},
		Transport: onlyTLS{&http.Transport{
			DialContext: p.dialContext, TLSClientConfig: p.TLS.Clone(), TLSHandshakeTimeout: attemptTimeout,
			MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: attemptTimeout,
		}},
	}
}

func (p Policy) dialContext(ctx context.Context, _, address string) (net.Conn, error) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, err
	}
	return p.Connect(ctx, Endpoint{Host: host, Port: uint16(port)})
}

type onlyTLS struct{ *http.Transport }

// RoundTrip refuses a request whose URL fails Parse.
func (t onlyTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	u := *r.URL
	if u.Scheme == "https" {
		u.Scheme = "wss"
	}
	if _, err := Parse(u.String()); err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	return t.Transport.RoundTrip(r)
}

func systemResolve(ctx context.Context, host string) ([]netip.Addr, error) {
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i := range addrs {
		addrs[i] = addrs[i].Unmap() // the standard library may return an A record as ::ffff:a.b.c.d
	}
	return addrs, err
}

func systemDial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}
