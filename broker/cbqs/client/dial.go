// Package client is a CBQS client (CIP-39 §11). Start with Dial, then Conn.Open in session.go. It does not trust the broker: its memory use
// is bounded whatever the broker sends. Errors keep their code, even an unknown one.
//
// A request ends with a response, with a refusal (a *cbqs.Error), or with ErrUnanswered, in which case it may or may not have taken effect.
// The client never retries, because a repeated Append stores a second record.
package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// ErrUnavailable is wrapped in the error for an endpoint that answers 503, as a standby does.
var ErrUnavailable = errors.New("the endpoint does not serve now (HTTP 503)")

// Options configures Dial. The zero value follows the dialling policy of §11.4.
type Options struct {
	Policy dial.Policy
	// Timeout limits each dial, and how long the broker may take to answer a ping. The default is 15 s.
	Timeout time.Duration
}

// Dial connects to a wss:// endpoint under the dialling policy in o. The context limits only the dial.
func Dial(ctx context.Context, endpoint string, o Options) (*Conn, error) {
	if _, err := dial.Parse(endpoint); err != nil {
		return nil, err
	}
	if o.Timeout <= 0 {
		o.Timeout = 15 * time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()

	var tcp atomic.Pointer[batchWriter]
	connect := o.Policy.Dial
	if connect == nil {
		connect = dialTCP
	}
	o.Policy.Dial = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		conn, err := connect(ctx, to)
		if err != nil {
			return nil, err
		}
		g := &batchWriter{Conn: conn, buffer: bufio.NewWriterSize(conn, batchBytes)}
		tcp.Store(g)
		return g, nil
	}
	defer retry.Mention(ctx, "a connection to the provider")()
	web := o.Policy.Client()
	defer web.CloseIdleConnections()
	ws, response, err := websocket.Dial(ctx, endpoint, &websocket.DialOptions{HTTPClient: web})
	if err != nil {
		if response != nil && response.StatusCode == http.StatusServiceUnavailable {
			err = ErrUnavailable
		} else if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err // unwrap, or the message would repeat the endpoint three times
		}
		return nil, fmt.Errorf("%s: %w", endpoint, err)
	}
	return newConn(ws, tcp.Load(), o.Timeout), nil
}

// DialAny tries a provider's endpoints in turn, and returns the first connection.
// If all fail, the error contains the reason for each endpoint.
func DialAny(ctx context.Context, endpoints []string, o Options) (*Conn, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("the provider has no endpoint")
	}
	var reasons []error
	for _, endpoint := range endpoints {
		c, err := Dial(ctx, endpoint, o)
		if err == nil {
			return c, nil
		}
		reasons = append(reasons, err)
	}
	return nil, errors.Join(reasons...)
}

func dialTCP(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}
