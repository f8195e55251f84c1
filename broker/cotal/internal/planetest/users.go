package planetest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func (r *Rig) sign(label, account, profile string, params cotal.Params, now time.Time) (*mint.Credential, error) {
	seed, p := mint.FixtureSeed(label), *r.Contract.Profiles[profile]
	if p.Trust == contract.TrustSealed { // the function login removes this expiry again
		p.Trust, p.Lifetime = contract.TrustSinglePurpose, r.Contract.Profiles["auth"].Lifetime
	}
	in := compile.Input{Values: cotal.Params{compile.SpaceParam: Space}, UserKey: UserKey(label)}
	maps.Copy(in.Values, params)
	scope, err := compile.NewScope(r.Contract, r.Topology, &p, in)
	if err != nil {
		return nil, err
	}
	set, err := compile.Compile(scope, account)
	if err != nil {
		return nil, err
	}
	tags, err := scope.Tags()
	if err != nil {
		return nil, err
	}
	issuer, err := credential.IssuerFrom(r.accounts[account].Key, r.accounts[account].PublicKey())
	if err != nil {
		return nil, err
	}
	return issuer.Mint(mint.Request{Set: set, Profile: &p, Name: profile, UserSeed: seed, Tags: tags, Now: now})
}

// UserKey is the public key of the credentials with that label.
func UserKey(label string) string {
	key, _ := mint.UserPublic(mint.FixtureSeed(label)) // the seed has the right length
	return key
}

// Sign makes a static credential in the space's account. The same arguments give the same JWT.
func (r *Rig) Sign(t testing.TB, label, profile string, params cotal.Params) *mint.Credential {
	t.Helper()
	return natstest.Must(r.sign(label, "space", profile, params, r.began))(t)
}

func optionsOf(c *mint.Credential) []nats.Option {
	text, _ := c.Creds() // cannot fail: c has a seed
	return []nats.Option{nats.UserCredentialBytes(text), nats.CustomInboxPrefix("_INBOX_" + c.PublicKey), nats.NoReconnect(),
		nats.Timeout(time.Minute), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})}
}

// Connect connects a client that does not reconnect. The connection is closed when the test ends, or before the next crash case.
func (r *Rig) Connect(c *mint.Credential) (*nats.Conn, error) {
	nc, err := natstest.Dial(r.URL, optionsOf(c)...)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.clients = append(r.clients, nc)
		r.t.Cleanup(nc.Close)
	}
	return nc, err
}

// login returns the connect options for a profile. It caches credentials for 30 seconds.
func (r *Rig) login(account, profile string, params cotal.Params) ([]nats.Option, error) {
	label := fmt.Sprint(account, profile, params, time.Now().Unix()/30)
	if c, ok := r.minted.Load(label); ok {
		return optionsOf(c.(*mint.Credential)), nil
	}
	c, err := r.sign(label, account, profile, params, time.Now())
	if err != nil {
		return nil, err
	}
	if r.Contract.Profiles[profile].Trust == contract.TrustSealed {
		claims := natstest.Must(jwt.DecodeUserClaims(c.JWT))(r.t)
		claims.Expires = 0
		c.JWT = natstest.Must(claims.Encode(r.accounts[account].Key))(r.t)
	}
	r.minted.Store(label, c)
	return optionsOf(c), nil
}

// Dial connects as a profile in an account of the topology. The caller closes the connection.
func (r *Rig) Dial(account, profile string, params cotal.Params, options ...nats.Option) (*nats.Conn, error) {
	login, err := r.login(account, profile, params)
	if err != nil {
		return nil, err
	}
	return natstest.Dial(r.URL, append(login, options...)...)
}

func (r *Rig) standing(account, profile string, params cotal.Params) *nats.Conn {
	nc := natstest.Must(r.Dial(account, profile, params))(r.t)
	r.t.Cleanup(nc.Close)
	return nc
}

// revokeKeys adds revocations to the space's account and pushes it to every server.
func (r *Rig) revokeKeys(ctx context.Context, keys []cotal.UserKey, options ...nats.Option) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Concat(r.revoked, keys)
	token := r.accounts["space"].Sign(r.t, time.Now(), func(c *jwt.AccountClaims) {
		for _, key := range all {
			c.RevokeAt(key.User, key.IssuedAt)
		}
	})
	nc, err := r.Dial(contract.SystemAccount, "claims-pusher", nil, options...)
	if err != nil {
		return err
	}
	defer nc.Close()
	if err = r.link(nc).Push(ctx, token); err == nil {
		r.revoked = all
	}
	return err
}

// link leads to all servers.
func (r *Rig) link(pusher *nats.Conn) *accounts.Link {
	l := &accounts.Link{Pusher: pusher, Servers: map[string]string{}}
	for _, id := range r.serverIDs {
		l.Servers[id] = id
	}
	return l
}
