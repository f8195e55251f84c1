package dial

import (
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Endpoint is a provider's wss:// URI in parts.
type Endpoint struct {
	Host   string // a name, or an address without brackets
	Port   uint16
	Target string // the path and the query
}

// Parse parses an endpoint. Beyond the chain's rules, it refuses forms on which URL parsers disagree: user information, a fragment, a
// backslash, an escape or a zone in the host, and numeric hosts such as 2130706433 or 127.1.
func Parse(uri string) (Endpoint, error) {
	if err := cbqs.CheckEndpoint(uri); err != nil {
		return Endpoint{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	u, err := url.Parse(uri)
	if err != nil || u.User != nil || strings.ContainsAny(uri, `#\`) {
		return Endpoint{}, fmt.Errorf("%w: an endpoint must have the form wss://host[:port][/path][?query]", ErrRefused)
	}
	e := Endpoint{Host: u.Hostname(), Port: 443, Target: u.RequestURI()}
	if u.Port() != "" || strings.HasSuffix(u.Host, ":") {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return Endpoint{}, fmt.Errorf("%w: the port must be 1 to 65535, not %.16q", ErrRefused, u.Port())
		}
		e.Port = uint16(port)
	}
	addr, err := literal(e.Host)
	if err != nil {
		return Endpoint{}, err
	}
	if addr.Is6() != strings.HasPrefix(u.Host, "[") {
		return Endpoint{}, fmt.Errorf("%w: an IPv6 address needs brackets, and no other host may have them", ErrRefused)
	}
	return e, nil
}

// literal parses host as an IP address. It returns the zero Addr for a valid DNS name.
func literal(host string) (netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil && addr.Zone() == "" {
		return addr, nil
	}
	name := strings.TrimSuffix(host, ".")
	labels := strings.Split(name, ".")
	ok := len(name) <= 253
	for _, label := range labels {
		ok = ok && label != "" && len(label) <= 63 && !strings.ContainsFunc(label, notInName)
	}
	// Some resolvers read a name whose last label begins with a digit as an address.
	if !ok || labels[len(labels)-1][0] <= '9' {
		return netip.Addr{}, fmt.Errorf("%w: the host %.64q is neither a DNS name nor an address", ErrRefused, host)
	}
	return netip.Addr{}, nil
}

func notInName(r rune) bool {
	return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_')
}
