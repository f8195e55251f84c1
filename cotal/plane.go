package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Plane sets the URL of the authority plane, overriding the one in the credential file. Sessions and handles need the plane.
// The URL must be HTTPS, or HTTP on loopback.
func Plane(url string) Option {
	return func(o *options) error { o.plane.URL = url; return exchange.CheckURL(url) }
}

// PlaneTLS configures the connections to the authority plane, for example with its CA.
func PlaneTLS(config *tls.Config) Option {
	return func(o *options) error { o.plane.TLS = config; return nil }
}

func (c *Conn) exchange() exchange.Client {
	if c.file.Pin != "" && cmp.Or(c.plane.URL, c.file.Plane) == c.file.Plane {
		return exchange.Client{URL: c.file.Plane, TLS: exchange.Pinned(c.file.Pin)}
	}
	return exchange.Client{URL: cmp.Or(c.plane.URL, c.file.Plane), TLS: c.plane.TLS}
}

// askPlane calls a route such as "/v1/handle/redeem" as the agent. out may be nil.
func (c *Conn) askPlane(ctx context.Context, route string, in, out any) error {
	if c.login != nil {
		return c.exchange().Call(ctx, c.login, route, in, out)
	}
	return c.exchange().Call(ctx, exchange.Prover{User: c.user(0), Now: time.Now}, route, in, out)
}

// dialBearer connects with a login token of the plane. The caller closes the connection, and c outlives it.
func (c *Conn) dialBearer(b exchange.Bearer, more ...nats.Option) (*nats.Conn, error) {
	_, login := b.Login()
	last := []nats.Option{backOff, nats.ClosedHandler(nil)} // the user's ClosedHandler is meant for c, not for this connection
	nc, err := nats.Connect(c.url, lasting.Options(slices.Concat(usualOptions("cotal bearer"), c.nats, login, more, last)...)...)
	if err != nil {
		return nil, ep.Errorf(ep.Unavailable, ep.Unknown, "connect with the plane's login token: %v", err)
	}
	return nc, nil
}

// dialRenewing is dialBearer for a connection that outlasts its login token. It calls renew at a reconnect, once the token is about to expire.
func (c *Conn) dialRenewing(b exchange.Bearer, renew func() (exchange.Bearer, error)) (*nats.Conn, error) {
	id := rand.Text()
	user := func() (string, string) { // nats.go never calls this concurrently
		if time.Until(b.Expires) < time.Minute {
			if next, err := renew(); err == nil {
				b = next
			}
		}
		return id, b.Token
	}
	return c.dialBearer(b, nats.UserInfo("", ""), nats.UserInfoHandler(user), nats.CustomInboxPrefix("_INBOX_"+id), nats.IgnoreAuthErrorAbort(),
		nats.MaxReconnects(maxReconnects))
}
