package login

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

var errNoToken = fmt.Errorf("%w: the request has no token", ErrRefused)

// Of returns the login for the token in the Authorization header, or else in ?access_token. Without a token it returns the anonymous login.
// The caller must Release it.
func (l *Logins) Of(r *http.Request) (*Login, error) {
	if header := r.Header.Get("Authorization"); header != "" {
		scheme, token, _ := strings.Cut(header, " ")
		if !strings.EqualFold(scheme, "Bearer") {
			return nil, l.failed(fmt.Errorf("%w: the Authorization header has no bearer token", ErrRefused))
		}
		return l.Get(r.Context(), strings.TrimSpace(token))
	}
	switch token := r.URL.Query().Get("access_token"); {
	case token != "":
		return l.Get(r.Context(), token)
	case l.config.Anonymous == nil:
		return nil, errNoToken
	case !local(r):
		return nil, ErrForeign
	}
	return l.get(r.Context(), "")
}

// proxyHeader matches the headers by which proxies and tunnels name themselves or their client.
var proxyHeader = lazy.Regexp(`(?i)^via$|forwarded|(real|client|connecting|originating)-ip|^(cf|cdn|tailscale|ngrok|x-envoy|x-original)-`)

// local reports whether a request comes directly from this machine, and not through a proxy or from another site's page. Checking the Host
// header defeats DNS rebinding.
func local(r *http.Request) bool {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !peer.Addr().IsLoopback() {
		return false
	}
	for name := range r.Header {
		if proxyHeader().MatchString(name) {
			return false
		}
	}
	for _, origin := range r.Header.Values("Origin") {
		if u, err := url.Parse(origin); err != nil || !Loopback(u.Hostname()) {
			return false
		}
	}
	return Loopback((&url.URL{Host: r.Host}).Hostname())
}

// Loopback reports whether a host without a port can only be this machine.
func Loopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && address.IsLoopback()
}

// Refuse answers a request whose login failed. The detailed reason goes only to the log.
func Refuse(w http.ResponseWriter, err error) {
	status, code, detail := http.StatusServiceUnavailable, "unavailable", "the login cannot be checked now; try again"
	switch {
	case errors.Is(err, errNoToken):
		status, code, detail = http.StatusUnauthorized, "unauthorized", "send a token as Authorization: Bearer"
		w.Header().Set("WWW-Authenticate", `Bearer realm="aep"`)
	case errors.Is(err, ErrRefused):
		status, code, detail = http.StatusUnauthorized, "unauthorized", "the token is refused"
		w.Header().Set("WWW-Authenticate", `Bearer realm="aep", error="invalid_token"`)
	case errors.Is(err, ErrForeign):
		status, code, detail = http.StatusForbidden, "forbidden", ErrForeign.Error()
	default:
		w.Header().Set("Retry-After", "1")
	}
	WriteError(w, status, code, detail)
}

// WriteError answers a request with a status and the body {error, detail}.
func WriteError(w http.ResponseWriter, status int, code, detail string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"error": code, "detail": detail}) // the client may be gone
}
