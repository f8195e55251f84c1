package plane

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// SpaceName is the placeholder for a space's name in the URL of a [Shared] exchange.
const SpaceName = "{space}"

// spacePath returns a space's path prefix on a shared listener. Every plane accepts that prefix, so URLs stay valid when a space moves.
func spacePath(name string) string { return "/spaces/" + name }

// Shared is one listener for the clients of many planes. It only routes requests; each plane authenticates them with its own keys.
type Shared struct {
	url     string
	web     *http.Server
	editing chan struct{} // held by the plane that edits the directory at its start

	mu     sync.RWMutex
	planes map[string]*Server // the running planes, by space
	bare   string             // the space that had this URL before it was shared; it needs no path prefix
}

// Share opens the port. It calls failed if the listener stops serving.
func Share(w Web, log *slog.Logger, failed func(error)) (*Shared, error) {
	listener, url, err := w.listen(log)
	if err != nil {
		return nil, err
	}
	e := &Shared{url: url, editing: make(chan struct{}, 1), planes: map[string]*Server{}}
	e.web = serveHTTP(listener, boundBodies(e), log, failed)
	return e, nil
}

// URL is where clients reach the listener. It may contain [SpaceName].
func (e *Shared) URL() string { return e.url }

// Close frees the port. Close the planes first.
func (e *Shared) Close() { e.web.Close() }

// urlOf returns the URL of a plane, which is also the issuer of its login tokens.
func (e *Shared) urlOf(s *Server) string {
	name := s.space.Name
	if strings.Contains(e.url, SpaceName) {
		return strings.ReplaceAll(e.url, SpaceName, name)
	}
	before, _ := os.ReadFile(s.path(loginsName)) // a space without a logins file had no URL
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.bare == "" && bytes.Contains(before, fmt.Appendf(nil, "oidc: %q", e.url)) {
		e.bare = name
	}
	if e.bare == name {
		return e.url
	}
	return e.url + spacePath(name)
}

func (e *Shared) add(s *Server) (remove func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.planes[s.space.Name] = s
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.planes, s.space.Name)
	}
}

// ServeHTTP routes a request to its plane. If there is none it answers "unavailable", not a refusal: the plane may be about to start, and
// clients give up when refused.
func (e *Shared) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s := e.choose(r); s != nil {
		s.serveHolder(w, r)
		return
	}
	refuse(w, api.Error{Code: api.Unavailable, Message: "the request matches none of the spaces that are currently served here",
		Hint: "try again, or name the space: " + spacePath("NAME") + " follows host and port in the plane's URL"})
}

// refuse answers a request that reaches no route.
func refuse(w http.ResponseWriter, failure api.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(failure.Status())
	_ = json.NewEncoder(w).Encode(failure) // fails only if the client has disconnected
}

// choose selects the plane by path, then by host, then by the caller's token or proof. The last way serves older credential files, whose URLs
// name no space.
func (e *Shared) choose(r *http.Request) *Server {
	e.mu.RLock()
	if rest, ok := strings.CutPrefix(r.URL.Path, spacePath("")); ok {
		defer e.mu.RUnlock()
		name, _, _ := strings.Cut(rest, "/")
		return e.planes[name]
	}
	planes, bare := slices.Collect(maps.Values(e.planes)), e.planes[e.bare]
	e.mu.RUnlock()
	if strings.Contains(e.url, SpaceName) {
		if s := find(planes, func(s *Server) bool { return s.hasHost(r.Host) }); s != nil {
			return s
		}
	}
	c := callFrom(r)
	if c.proof != "" || strings.HasPrefix(c.token, api.SecretPrefix) || strings.HasPrefix(c.token, api.ServicesSecretPrefix) {
		return find(planes, func(s *Server) bool { return s.knows(c) })
	} else if c.token != "" && c.route != string(api.Exchange) {
		named := audienceOf(c.token)
		return find(planes, func(s *Server) bool { return audience(s.space.Name) == named })
	}
	return bare // a person's token names no space
}

func find(planes []*Server, fits func(*Server) bool) *Server {
	if i := slices.IndexFunc(planes, fits); i >= 0 {
		return planes[i]
	}
	return nil
}

func (s *Server) hasHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	own, err := url.Parse(s.url)
	return err == nil && own.Path == "" && strings.EqualFold(own.Hostname(), host)
}

// knows reports whether a secret was made by this plane, or a proof was signed for its space.
func (s *Server) knows(c *call) bool {
	if c.proof == "" {
		return s.keys.sealed(c.token)
	}
	_, refusal := exchange.Verify(c.proof, s.space.Name, c.route, c.body, s.config.Env.Now())
	return refusal == nil || string(refusal.Code) == api.Expired
}

// audienceOf returns the audience of a login token without verifying it.
func audienceOf(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	var claims struct{ Aud string }
	if json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(payload))).Decode(&claims) != nil {
		return ""
	}
	return claims.Aud
}

// serveHolder serves a client's request, with or without the space's path prefix.
func (s *Server) serveHolder(w http.ResponseWriter, r *http.Request) {
	if prefix := spacePath(s.space.Name); strings.HasPrefix(r.URL.Path, prefix+"/") {
		http.StripPrefix(prefix, s.holders).ServeHTTP(w, r)
		return
	}
	s.holders.ServeHTTP(w, r)
}
