package greeting

import (
	"cmp"
	"net"
	"net/url"
	"strings"
)

// parse reads a server's URL as nats.go does. It returns an empty URL for an invalid one.
func parse(text string) *url.URL {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, "://") {
		text = "nats://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return &url.URL{}
	}
	return u
}

// Address returns the HOST:PORT that a client dials for a URL, or "".
func Address(server string) string {
	u := parse(server)
	if u.Hostname() == "" {
		return ""
	}
	usual := map[string]string{"ws": "80", "wss": "443"}[u.Scheme]
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), usual, "4222"))
}

// IsWebSocket reports whether a URL begins with ws:// or wss://.
func IsWebSocket(server string) bool {
	scheme := parse(server).Scheme
	return scheme == "ws" || scheme == "wss"
}

// HostName returns the first host in urls that is not an IP address, or "".
func HostName(urls []string) string {
	for _, text := range urls {
		if host := parse(text).Hostname(); host != "" && net.ParseIP(host) == nil {
			return host
		}
	}
	return ""
}
