package servicehandle

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// DutyName returns the name of the connection that [Resident.Dial] opens for a profile.
func DutyName(profile string) string { return space.ClientName + " " + profile + space.SelfRenewing }

// Dial connects with the credential that d describes. Each reconnect uses a new JWT for the same key, so an expiry only causes a reconnect.
func (r *Resident) Dial(ctx context.Context, d Duty, more ...nats.Option) (*nats.Conn, error) {
	key, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, r.env.Rand)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	p, inbox := r.Contract.Profiles[d.Profile], connect.OwnInbox(public)
	if p != nil && !p.Inbox.IsZero() {
		if inbox, err = minting.StatedInbox(r.Contract, r.Topology, p, r.input(d.Values), public); err != nil {
			return nil, err
		}
	}
	signJWT := func() (string, error) {
		if p != nil && p.Trust == contract.TrustSealed { // its credential may exist only in memory, and never expires
			return r.signSealed(context.WithoutCancel(ctx), p, public)
		}
		cred, _, err := r.sign(context.WithoutCancel(ctx), d, public)
		if err != nil {
			return "", err
		}
		return cred.JWT, nil
	}
	options := slices.Concat([]nats.Option{nats.UserJWT(reuseFirstResult(signJWT), key.Sign), nats.CustomInboxPrefix(inbox),
		nats.Name(DutyName(d.Profile)), nats.Timeout(r.req.Timeout), connect.Quiet()}, r.req.Options, more)
	nc, err := connect.To(ctx, r.req.Server, lasting.Options(options...)...)
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(r.req.Server), err)
	}
	return nc, nil
}

// reuseFirstResult wraps sign so that the first two calls share one result. nats.go calls the callback once to test it, and then again to connect.
func reuseFirstResult(sign func() (string, error)) func() (string, error) {
	var calls atomic.Int64
	first := sync.OnceValues(sign)
	return func() (string, error) {
		if calls.Add(1) <= 2 {
			return first()
		}
		return sign()
	}
}
