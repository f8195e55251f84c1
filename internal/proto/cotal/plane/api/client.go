package api

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/unixsock"
)

// maxAnswer bounds the body of an answer, in bytes.
const maxAnswer = 256 << 20

// The plane cancels a call after CallTime. The operator's client waits longer, so it times out only if the plane is frozen.
const (
	CallTime     = 2 * time.Minute
	operatorWait = CallTime + 10*time.Second
	holderWait   = time.Minute
	slowAfter    = 10 * time.Second
)

// ErrNoPlane means that the request reached no plane, so nothing was done.
var ErrNoPlane = errors.New("no plane answers")

// Client calls routes. It keeps no connection open.
type Client struct {
	transport          *http.Transport
	base, token, where string
	notes              io.Writer
}

// Noting makes the client print a note to w when an answer is slow. It is released API; the commands get their note from the context.
func (c *Client) Noting(w io.Writer) *Client {
	c.notes = w
	return c
}

// noteSlow prints a note after slowAfter. It prints nothing once stop has returned.
func (c *Client) noteSlow() (stop func()) {
	written := make(chan struct{})
	timer := time.AfterFunc(slowAfter, func() {
		defer close(written)
		if c.notes != nil {
			fmt.Fprintf(c.notes, "cotalctl: note: waiting up to %.0fs for the plane %s; it, its evictor or a server may be stalled. "+
				"Interrupting does not cancel the request\n", c.transport.ResponseHeaderTimeout.Seconds(), c.where)
		}
	})
	return func() {
		if !timer.Stop() {
			<-written
		}
	}
}

// Operator returns a client for the socket of a space.
func Operator(dir, space string) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return unixsock.Dial(ctx, SocketPath(dir, space))
	}
	return &Client{transport: &http.Transport{DialContext: dial, DisableKeepAlives: true, ResponseHeaderTimeout: operatorWait},
		base: "http://plane", where: "for space " + space + " in " + show.Path(dir)}
}

// Listening reports whether the operator's socket takes connections.
func (c *Client) Listening(ctx context.Context) bool {
	conn, err := c.transport.DialContext(ctx, "", "")
	return err == nil && conn.Close() == nil
}

// Holder returns a client that authenticates with a token. config may be nil.
func Holder(address, token string, config *tls.Config) (*Client, error) {
	if err := CheckURL(address); err != nil {
		return nil, err
	}
	return &Client{transport: &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSHandshakeTimeout: holderWait, ResponseHeaderTimeout: holderWait},
		base: strings.TrimSuffix(address, "/"), token: token, where: "at " + address}, nil
}

// CheckURL accepts the address of a plane: HTTPS, or HTTP on loopback.
func CheckURL(address string) error {
	switch err := exchange.CheckURL(address); err {
	case nil:
		return nil
	case exchange.ErrUnencrypted:
		return exit.Usage(fmt.Errorf("%s would carry secrets unencrypted", address), "use https; http is accepted on loopback only")
	default:
		return exit.Usage(err, "on loopback, http://HOST:PORT works too")
	}
}

// Call sends the request to the plane, without following redirects. Its errors have an exit code and a hint; an error from the plane wraps
// an *Error.
func (route Route[In, Out]) Call(ctx context.Context, c *Client, in In) (out Out, err error) {
	defer retry.Mention(ctx, "the plane "+c.where+"; interrupting does not cancel the request")()
	defer c.noteSlow()()
	err = c.call(ctx, string(route), in, &out)
	return out, err
}

func (c *Client) call(ctx context.Context, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return c.unanswered(err)
	}
	defer response.Body.Close()
	answer := io.LimitReader(response.Body, maxAnswer)
	if response.StatusCode == http.StatusOK {
		return c.unanswered(json.NewDecoder(answer).Decode(out))
	}
	text, _ := io.ReadAll(answer)                                                        // an incomplete text does not decode
	if bytes.HasPrefix(text, []byte("Client sent an HTTP request to an HTTPS server")) { // the answer of net/http
		return exit.Usage(fmt.Errorf("the plane %s now needs https", c.where),
			"ask for a new invitation, or give --plane with https and --plane-ca; cotalctl up --public turns TLS on for this machine too")
	}
	var failure Error
	if json.Unmarshal(text, &failure) != nil || failure.Code == "" {
		return exit.Failed(fmt.Errorf("the plane %s answers %s with %w", c.where, path, Status(response.StatusCode)),
			"check the address, and that the plane runs this version of cotalctl")
	}
	return failure.Exit()
}

// Status is the error for an HTTP answer that is not the plane's own. A plane of an earlier release answers an unknown route with 404.
type Status int

func (s Status) Error() string { return fmt.Sprintf("status %d", int(s)) }

// Exit wraps the error with the matching exit code.
func (e *Error) Exit() error {
	switch status := e.Status(); {
	case status == http.StatusBadRequest:
		return exit.Usage(e, e.Hint)
	case status >= http.StatusInternalServerError:
		return exit.Failed(e, e.Hint)
	}
	return exit.Refused(e, e.Hint)
}

func (c *Client) unanswered(err error) error {
	if err == nil {
		return nil
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return exit.Failed(fmt.Errorf("%w %s: %v", ErrNoPlane, c.where, op.Err),
			"start it with cotalctl plane serve, or the whole space with cotalctl up; with --all, they serve it after cotalctl plane enable NAME")
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return exit.Failed(err, "trust the CA of the plane's certificate with --plane-ca; for cotalctl up --public, that is tls/cert.pem")
	}
	if errors.Is(err, exchange.ErrPin) {
		return exit.Failed(fmt.Errorf("the plane %s is not trusted, so nothing was sent: %w", c.where, err),
			"check that the address leads to the right machine; if its key is new, ask for a new invitation")
	}
	if strings.Contains(err.Error(), "malformed HTTP") { // net/http has no error type for this case
		return exit.Failed(fmt.Errorf("%w %s: that port does not speak HTTP", ErrNoPlane, c.where), "give the URL that plane serve prints")
	}
	return exit.Failed(fmt.Errorf("the plane %s did not answer, so the outcome is unknown: %v", c.where, err),
		"run the same command again once the plane is up")
}
