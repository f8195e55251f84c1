package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// LiveUser is a user that is connected to an account.
type LiveUser struct {
	User, Issuer      string // the public keys of the user and of its signer
	Name              string
	Client            string // the name of the connection
	Tags              []string
	IssuedAt, Expires int64 // Unix seconds; 0 if unknown or not set

	Subscriptions []subject.Entry // only from [Link.Subscribers]
	Release       string          // the version of its server
	IP, Type      string          // see [census.Connection]
}

// Values for the last argument of [Link.Connections].
const withSubscriptions, withoutSubscriptions = true, false

// LiveUsers returns an account's connected users, once for each connection.
func (l *Link) LiveUsers(ctx context.Context, account string) ([]LiveUser, error) {
	ctx, cancel := context.WithTimeout(ctx, l.Doctor.Opts.Timeout)
	defer cancel()
	all, err := l.Connections(ctx, account, withoutSubscriptions)
	return usersOf(all), err
}

// bytesPerSubscription is a high estimate of the size of one subscription in a list of connections.
const bytesPerSubscription = 512

// Subscribers is like [Link.LiveUsers], but adds the subscriptions. It fails if the list might be too large for a leaf node connection.
func (l *Link) Subscribers(ctx context.Context, account string) ([]LiveUser, error) {
	if l.Doctor == nil {
		return nil, errors.New("there is no login with which to list the connections")
	}
	if l.Census != nil && slices.ContainsFunc(l.Census.Servers, l.Census.Far) { // a server answers over a leaf node connection
		all, err := l.Connections(ctx, account, withoutSubscriptions)
		size := 0
		for _, c := range all {
			size += c.Subscribed * bytesPerSubscription
		}
		if err != nil || size > l.MaxPayload()/2 {
			return nil, cmp.Or(err, jsapi.ErrManySubjects)
		}
	}
	all, err := l.Connections(ctx, account, withSubscriptions)
	return usersOf(all), err
}

func usersOf(all []census.Connection) (out []LiveUser) {
	for _, c := range all {
		user := LiveUser{User: c.User, Issuer: c.Issuer, Name: c.Name, Tags: c.Tags}
		if u, err := jwt.DecodeUserClaims(c.JWT); err == nil {
			user = LiveUser{User: u.Subject, Issuer: u.Issuer, Name: u.Name, Tags: u.Tags, IssuedAt: u.IssuedAt, Expires: u.Expires}
		}
		user.Client = c.Client
		user.Release = c.Release
		user.IP = c.IP
		user.Type = c.Type
		user.Subscriptions = c.Entries()
		out = append(out, user)
	}
	return out
}

// Connections lists an account's connections on all servers. The connection's timeout applies to each page.
func (l *Link) Connections(ctx context.Context, account string, subscriptions bool) ([]census.Connection, error) {
	options := map[string]any{"auth": true, "acc": account, "subscriptions_detail": subscriptions}
	all, err := l.audience(l.Doctor.Opts.Timeout).Connections(ctx, census.AllConnections, options)
	if err != nil {
		return nil, fmt.Errorf("connections of account %s: %w", account, explainRequest(census.AllConnections, err))
	}
	return all, nil
}
