package accounts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// ErrNoResolver means that no server listens for a request. Servers with a cache or memory resolver do not listen for lookups.
var ErrNoResolver = errors.New("no server answers: this needs a server with a full resolver, and a connection in its system account")

// SystemRequests returns the subjects that a [Link] publishes to.
func SystemRequests() []string { return append(census.Requests(), claimsUpdate) }

// explainRequest turns the error of a request into an error that says what is missing: a resolver or a permission.
func explainRequest(subject string, err error) error {
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return ErrNoResolver
	case sysapi.Denied(err, subject), errors.Is(err, whoami.ErrRefused):
		return &provision.DeniedError{Subject: subject, Cause: err}
	}
	return err
}

// gather sends a request to the resolvers, and passes each answer to take.
func (l *Link) gather(ctx context.Context, subject string, body []byte, wait time.Duration, take func([]byte) (bool, error)) error {
	return explainRequest(subject, sysapi.Gather(ctx, cmp.Or(l.Pusher, l.Doctor), subject, body, wait, take))
}

// audience returns the servers that a monitoring request goes to.
func (l *Link) audience(wait time.Duration) census.Audience {
	return census.Audience{Conn: l.Doctor, Servers: l.Servers, Wait: wait, Census: l.Census}
}

// Count finds out which servers must answer. See [census.Take].
func (l *Link) Count(ctx context.Context, wait time.Duration, now func() time.Time) error {
	c, err := census.Take(ctx, l.Doctor, wait, now)
	if err != nil {
		return explainRequest(census.Requests()[0], err)
	}
	servers := census.Names(c.Members())
	if !maps.Equal(servers, l.Servers) {
		l.full = 0 // count the full resolvers again
	}
	l.Census = c
	l.Servers = servers
	return nil
}
