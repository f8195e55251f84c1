package cotal

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Login is an alternative to a credential file, and needs the option [Plane]. identity returns an agent's secret or a person's OIDC token. The
// plane exchanges that for a login token. identity is called again whenever the login token expires.
func Login(space string, identity func() (string, error)) Option {
	return func(o *options) error {
		o.login = &login{space: space, identity: identity, id: rand.Text()}
		return nil
	}
}

// login keeps the login token of one lifecycle.
type login struct {
	space    string
	identity func() (string, error)
	id       string // connection id; determines the inbox prefix
	plane    exchange.Client

	mu     sync.Mutex
	bearer exchange.Bearer
}

// user returns the sentinel user, with the tags that an agent's JWT would have.
func (l *login) user(plane exchange.Client) (creds.User, error) {
	l.plane = plane
	b, err := l.fresh()
	if err != nil {
		return creds.User{}, err
	}
	sentinel, err := creds.Parse([]byte(b.Sentinel))
	if err != nil {
		return creds.User{}, err
	}
	return creds.User{JWT: sentinel.Users[0].JWT, Seed: sentinel.Users[0].Seed, Subscribe: []string{"_INBOX_" + l.id + ".>"},
		Tags: []string{"profile:agent", "space:" + l.space, "principal:" + b.Principal, "uid:" + b.UID}}, nil
}

// fresh returns a current login token. On an error it also returns the previous one.
func (l *login) fresh() (exchange.Bearer, error) {
	const margin = 10 * time.Second
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Until(l.bearer.Expires) > margin {
		return l.bearer, nil
	}
	next, err := l.ask()
	if err != nil {
		return l.bearer, err
	} else if l.bearer.UID != "" && next.UID != l.bearer.UID {
		return l.bearer, declined(ep.Expired, "%s has a new lifecycle: connect again", next.Principal)
	}
	l.bearer = next
	return next, nil
}

func (l *login) ask() (next exchange.Bearer, err error) {
	token, err := l.identity()
	if err != nil {
		return next, err
	}
	ctx, cancel := rail.Bounded(context.Background())
	defer cancel()
	err = l.plane.Call(ctx, exchange.Bearer{Token: token}, "/v1/exchange", struct{}{}, &next)
	return next, err
}

// stands reports whether the plane still gives login tokens for the same credential, or cannot say.
func (l *login) stands() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.ask()
	if err != nil {
		return transient(err) || slices.Contains([]ep.Code{ep.Internal, ep.Cancelled}, ep.CodeOf(err))
	}
	same := next.UID == l.bearer.UID && next.CredentialID == l.bearer.CredentialID
	if same {
		l.bearer = next
	}
	return same
}

// endIfRevoked wraps the pause of a link. A server refuses a revoked login in the same words as one for which the callout had no time, so
// it asks the plane.
func (c *Conn) endIfRevoked(l *link, connected <-chan struct{}, pause nats.ReconnectDelayHandler) nats.ReconnectDelayHandler {
	return func(round int) time.Duration {
		<-connected
		if err := l.nc.LastError(); round > 2 && isRefusal(err) && !c.login.stands() {
			c.end(fmt.Errorf("the connection is closed: %w", explain(*l.user.Load(), err)))
			go l.nc.Close()
		}
		return pause(round)
	}
}

// Authorize implements [exchange.Identity].
func (l *login) Authorize(route string, body []byte) (string, error) {
	b, err := l.fresh()
	if err != nil {
		return "", err
	}
	return b.Authorize(route, body)
}

func (l *login) option() nats.Option {
	return nats.UserInfoHandler(func() (string, string) {
		b, _ := l.fresh() // on an error the broker refuses the old login token
		return l.id, b.Token
	})
}
