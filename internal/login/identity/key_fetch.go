package identity

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
)

const (
	maxResponse = 1 << 20
	maxHeaders  = 64 << 10
	minRSABits  = 2048
)

var errNoKeys = errors.New("the key set has no public signing key (RSA of at least 2048 bits, ECDSA or Ed25519)")

func sameKeySource(a, b Issuer) bool {
	return a.Name == b.Name && a.Kind == b.Kind && a.URL == b.URL && a.KeysURL == b.KeysURL && a.TokenFile == b.TokenFile &&
		bytes.Equal(a.Keys, b.Keys) && bytes.Equal(a.CA, b.CA)
}

func fetchKeys(ctx context.Context, issuer Issuer, timeout time.Duration) ([]jose.JSONWebKey, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	roots, err := issuer.roots()
	if err != nil {
		return nil, err
	}
	base := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}, TLSHandshakeTimeout: timeout,
		MaxResponseHeaderBytes: maxHeaders,
	}
	defer base.CloseIdleConnections()
	client := &http.Client{Transport: transport{base, issuer.TokenFile}}
	address := issuer.KeysURL
	if address == "" {
		if address, err = discover(ctx, client, issuer); err != nil {
			return nil, err
		}
	}
	body, err := get(ctx, client, address)
	if err != nil {
		return nil, err
	}
	return parseKeys(body)
}

// discover returns the URL of the key set, which is always on the issuer's own host.
func discover(ctx context.Context, client *http.Client, issuer Issuer) (string, error) {
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, client), issuer.URL)
	if err != nil {
		return "", fmt.Errorf("discovery: %.400s", err.Error()) // truncated, because it may quote the whole response
	}
	var document struct {
		Keys string `json:"jwks_uri"`
	}
	if err := provider.Claims(&document); err != nil {
		return "", fmt.Errorf("discovery: %w", err)
	}
	switch {
	case sameOrigin(document.Keys, issuer.URL):
		return document.Keys, nil
	case issuer.Kind == Kubernetes:
		// A Kubernetes API server advertises its external address but serves the same keys at every address, so keep the issuer's URL.
		return strings.TrimSuffix(issuer.URL, "/") + "/openid/v1/jwks", nil
	}
	return "", fmt.Errorf("discovery: the key set %s is not on the issuer's host; to trust it, set it as jwks_url or --oidc-keys",
		quote(document.Keys))
}

func sameOrigin(a, b string) bool {
	x, errX := url.Parse(a)
	y, errY := url.Parse(b)
	return cmp.Or(errX, errY) == nil && x.Scheme == y.Scheme && strings.EqualFold(x.Host, y.Host)
}

func get(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// transport adds the service's token and limits the response. Any status but 200 is an error, so no redirect is followed.
type transport struct {
	base      http.RoundTripper
	tokenFile string
}

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if t.tokenFile != "" {
		token, err := os.ReadFile(t.tokenFile) // read for every request, because the kubelet rotates the token
		if err != nil {
			return nil, err
		}
		request = request.Clone(request.Context())
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	response, err := t.base.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxResponse {
		return nil, fmt.Errorf("the response is larger than %d bytes", maxResponse)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// parseKeys returns the public signing keys of a set. It skips other entries, as RFC 7517 section 5 asks.
func parseKeys(data []byte) ([]jose.JSONWebKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(data, &set) != nil || set.Keys == nil {
		return nil, errors.New(`the key set is not a JSON object with a list "keys"`)
	}
	var keys []jose.JSONWebKey
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || !key.Valid() || !key.IsPublic() || cmp.Or(key.Use, "sig") != "sig" {
			continue
		}
		if public, ok := key.Key.(*rsa.PublicKey); !ok || public.N.BitLen() >= minRSABits {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return errors.New("the URL must have the form https://host/path, without user or password")
	}
	addr, _ := netip.ParseAddr(u.Hostname()) // for a host name, addr is zero and so not loopback
	if u.Scheme == "https" || u.Scheme == "http" && (addr.IsLoopback() || u.Hostname() == "localhost") {
		return nil
	}
	return fmt.Errorf("%s must use https; http is accepted for loopback only", quote(text))
}
