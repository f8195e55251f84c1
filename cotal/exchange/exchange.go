// Package exchange is the client of the authority plane: JSON over HTTPS, authenticated by a login token or by a proof signed with a
// credential's seed (proof.go). Package cotal and the manager use it.
package exchange

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxAnswer = 1 << 20
	maxWait   = time.Minute
)

// Bearer is a login token, with everything else that a user needs to connect.
type Bearer struct {
	Token        string    `json:"token"`
	Expires      time.Time `json:"expires"`
	Principal    string    `json:"principal"`
	UID          string    `json:"lifecycleUid"`
	CredentialID string    `json:"credentialId"`
	Sentinel     string    `json:"sentinel"` // the text of a .creds file that permits nothing
}

// Login returns the options of one connection with the login token, and its inbox prefix (§10).
func (b Bearer) Login() (inbox string, options []nats.Option) {
	id := rand.Text()
	inbox = "_INBOX_" + id
	return inbox, []nats.Option{nats.UserCredentialBytes([]byte(b.Sentinel)), nats.UserInfo(id, b.Token), nats.CustomInboxPrefix(inbox)}
}

// Authorize returns the Authorization header with the login token.
func (b Bearer) Authorize(string, []byte) (string, error) { return "Bearer " + b.Token, nil }

// Identity produces the Authorization header of a request. It is a [Bearer] or a [Prover].
type Identity interface {
	Authorize(route string, body []byte) (string, error)
}

// Errors of [CheckURL].
var (
	ErrURL         = errors.New("the plane's URL must have the form https://HOST[:PORT], or that with /spaces/NAME")
	ErrUnencrypted = errors.New("http would carry secrets unencrypted, and is accepted on loopback only")
)

// CheckURL accepts the address of a plane: HTTPS, or HTTP on loopback.
func CheckURL(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || strings.TrimSuffix(address, "/") != u.Scheme+"://"+u.Host+spacePath(u) {
		return ErrURL
	} else if u.Scheme != "https" && (u.Scheme != "http" || !Loopback(u.Hostname())) {
		return ErrUnencrypted
	}
	return nil
}

// spacePath returns the URL's path if it selects one of several spaces that share a listener, else "".
func spacePath(u *url.URL) string {
	path := strings.TrimSuffix(u.EscapedPath(), "/")
	if name, ok := strings.CutPrefix(path, "/spaces/"); ok && ep.Space(name).Valid() {
		return path
	}
	return ""
}

// Loopback reports whether a host is this machine, without resolving it.
func Loopback(host string) bool {
	addr, _ := netip.ParseAddr(host)
	return addr.IsLoopback() || host == "localhost"
}

// Client calls the plane at one address. It keeps no connection open, and follows no redirect.
type Client struct {
	URL string
	TLS *tls.Config // may be nil
}

// Call posts in to a route, and reads the answer into out, which may be nil. Every error is an [*ep.Error], marked as received.
func (c Client) Call(ctx context.Context, as Identity, route string, in, out any) error {
	return ep.AsReceived(c.call(ctx, as, route, in, out))
}

func (c Client) call(ctx context.Context, as Identity, route string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	request, err := c.request(ctx, as, route, in)
	if err != nil {
		return ep.Refuse(ep.FailedPrecondition, "%v", err)
	}
	response, err := (&http.Transport{TLSClientConfig: c.TLS, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}).RoundTrip(request)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return ep.Refuse(ep.Unavailable, "no plane answers at %s: %v", c.URL, op.Err)
	} else if err != nil {
		return ep.Errorf(ep.Unavailable, ep.Unknown, "the plane at %s did not answer: %v", c.URL, err)
	}
	defer response.Body.Close()
	var failure struct{ Code, Message, Hint string }
	if response.StatusCode != http.StatusOK || out == nil {
		out = &failure
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxAnswer)).Decode(out)
	if err == nil && response.StatusCode == http.StatusOK {
		return nil
	} else if err != nil || !ep.Code(failure.Code).Valid() {
		return ep.Errorf(ep.Unavailable, ep.Unknown, "%s is not a plane: it answers %s with status %d", c.URL, route, response.StatusCode)
	}
	outcome := ep.NotExecuted
	if response.StatusCode >= http.StatusInternalServerError {
		outcome = ep.Unknown
	}
	return ep.Errorf(ep.Code(failure.Code), outcome, "%s", strings.TrimSuffix(failure.Message+"; "+failure.Hint, "; "))
}

func (c Client) request(ctx context.Context, as Identity, route string, in any) (*http.Request, error) {
	if c.URL == "" {
		return nil, errors.New("the credential file names no plane: give its URL with the option Plane")
	} else if err := CheckURL(c.URL); err != nil {
		return nil, err
	}
	body, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	header, err := as.Authorize(route, body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(c.URL, "/")+route, bytes.NewReader(body))
	if err == nil {
		request.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {header}}
	}
	return request, err
}
