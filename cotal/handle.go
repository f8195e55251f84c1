package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Issuer signs capability handles (§13.6). Its key must be a trust anchor with the role handles.
type Issuer struct {
	Space string
	KeyID string
	Key   nkeys.KeyPair
}

// Terms are the contents of a handle.
type Terms struct {
	ID     string // random if empty
	Holder ep.Caller
	Grants []wire.HandleGrant
	For    time.Duration // lifetime; a child never outlives its parent
	Epoch  uint64        // the holder's epoch, for a live handle; 0 makes a sturdy handle, which needs [Conn.RegisterHandle]
}

// Issue signs a handle that has no parent.
func (i Issuer) Issue(t Terms) (ep.Chain, error) { return i.sign(nil, nil, t) }

// Attenuate signs a child of the chain's last handle, and returns the longer chain. The Issuer's key must belong to the parent's holder.
func (i Issuer) Attenuate(parent ep.Chain, t Terms) (ep.Chain, error) {
	last, err := leaf(parent)
	if err != nil {
		return nil, err
	}
	return i.sign(parent, last, t)
}

func leaf(chain ep.Chain) (*wire.Handle, error) {
	if len(chain) == 0 {
		return nil, declined(ep.ContractInvalid, "the chain is empty")
	}
	h, err := wire.ParseHandle(chain[len(chain)-1])
	if err != nil {
		return nil, declined(ep.ContractInvalid, "handle: %v", err)
	}
	return h, nil
}

func (i Issuer) sign(chain ep.Chain, parent *wire.Handle, t Terms) (ep.Chain, error) {
	if i.Key == nil {
		return nil, declined(ep.BadRequest, "the issuer has no key")
	}
	now := time.Now()
	draft := ep.HandleDraft{ID: cmp.Or(t.ID, rand.Text()), Space: i.Space, KeyID: i.KeyID, Holder: t.Holder, Grants: t.Grants,
		IssuedAt: now.UnixMilli(), Expires: now.Add(t.For).UnixMilli(), Epoch: t.Epoch}
	if parent != nil {
		draft.ParentDigest, draft.IssuedAt, draft.Expires = parent.Digest, max(draft.IssuedAt, parent.Start()), min(draft.Expires, parent.Expires)
	}
	signed, err := ep.Signer{Key: i.Key}.Sign(draft)
	if err != nil {
		return nil, declined(ep.BadRequest, "handle: %v", err)
	}
	chain = append(slices.Clone(chain), signed)
	h, err := leaf(chain)
	if err != nil {
		return nil, err
	} else if parent != nil {
		if wider := wire.Widenings(parent, h); len(wider) > 0 {
			return nil, declined(ep.PermissionDenied, "the handle exceeds its parent: %s", wider[0].What)
		}
	}
	return chain, nil
}

type chainBody struct {
	Chain   ep.Chain `json:"chain"`
	Seconds uint32   `json:"ttlSeconds,omitempty"`
}

// RegisterHandle activates the chain's last handle if it is sturdy (survives restarts). The key that signed it must belong to this principal.
func (c *Conn) RegisterHandle(ctx context.Context, chain ep.Chain) error {
	return c.askPlane(ctx, "/v1/handle/register", chainBody{Chain: chain}, nil)
}

// RevokeHandle revokes the last handle of a chain, and returns when all connections redeemed through it are closed.
// The key that signed the handle must belong to this principal.
func (c *Conn) RevokeHandle(ctx context.Context, chain ep.Chain) error {
	h, err := leaf(chain)
	if err != nil {
		return err
	}
	return c.askPlane(ctx, "/v1/handle/revoke", map[string]string{"keyId": h.Issuer, "id": h.ID}, nil)
}

// Redeemed is a second connection of a handle's holder, with exactly the handle's grants.
type Redeemed struct {
	Expires time.Time // when the broker closes the connection

	conn, holder *Conn
	chain        ep.Chain
}

// Redeem asks the plane to verify a chain, and connects with the permissions that the chain confers. The connection lasts for ttl (5
// minutes if 0, at most an hour), and never outlives the handle or c.
func (c *Conn) Redeem(ctx context.Context, chain ep.Chain, ttl time.Duration) (*Redeemed, error) {
	if ttl < 0 || ttl > time.Hour {
		return nil, declined(ep.BadRequest, "ttl must be at most 1h, not %s", ttl)
	}
	var b exchange.Bearer
	if err := c.askPlane(ctx, "/v1/handle/redeem", chainBody{chain, uint32((ttl + time.Second - 1) / time.Second)}, &b); err != nil {
		return nil, err
	}
	nc, err := c.dialBearer(b)
	if err != nil {
		return nil, ep.AsReceived(err)
	}
	r := &Redeemed{Expires: b.Expires, holder: c, chain: chain}
	r.conn = &Conn{space: c.space, self: c.self, nc: nc, redeemed: r}
	r.conn.life, r.conn.end = context.WithCancelCause(c.life)
	context.AfterFunc(r.conn.life, nc.Close)
	nc.SetClosedHandler(func(*nats.Conn) {
		r.conn.end(declined(ep.Expired, "the redeemed credential has expired or is revoked"))
	})
	if r.conn.caller, err = rail.NewCaller(nc, c.space, c.self); err != nil {
		r.Close()
		return nil, ep.AsReceived(err)
	}
	return r, nil
}

// Endpoint is [Conn.Endpoint] for an endpoint that the handle names. Contracts and results are read by the holder's own connection.
func (r *Redeemed) Endpoint(ctx context.Context, name string) (*Endpoint, error) {
	e, err := r.holder.Endpoint(ctx, name)
	if err == nil && !e.Descriptor.Public { // describe knows only the holder's own grants
		var spec ep.ServiceSpec
		seq, unread := r.holder.readOne(ctx, ep.OfRecord, ep.ServiceKey(name, e.By.Instance, "spec"), &spec)
		if transient(unread) {
			return nil, unread
		}
		if seq != 0 {
			e.Descriptor.ClusterDigests = spec.ClusterDigests
			err = ep.AsReceived(e.resolve(ctx))
		}
	}
	if err != nil {
		return nil, err
	}
	e.conn = r.conn
	return e, nil
}

// Done is closed when the connection has ended for good.
func (r *Redeemed) Done() <-chan struct{} { return r.conn.Done() }

// Close closes the redeemed connection. The holder's own connection stays open.
func (r *Redeemed) Close() { r.conn.Close(); r.conn.nc.Close() }

// root returns the connection to use for the services and the plane. A redeemed handle has access to neither.
func (c *Conn) root() *Conn {
	if c.redeemed != nil {
		return c.redeemed.holder
	}
	return c
}

// present attaches the handle to a call if the command requires reauthorization; the endpoint could not otherwise see the grant. r may be
// nil.
func (r *Redeemed) present(c *ep.Command, call *rail.Call) {
	if r != nil && c.Reauthorize {
		WithHandle(r.chain)(call)
	}
}

// WithHandle presents a handle with a request. A handle can only restrict: the credential and the handle must both allow the request.
func WithHandle(chain ep.Chain) CallOption {
	return inSlot(func(s *ep.Slot) { s.Handles = append(ep.Chain{}, chain...) }) // an empty chain is sent too, and refused
}

// inSlot changes the auth slot, and keeps what other options have put there.
func inSlot(change func(*ep.Slot)) CallOption {
	return func(c *rail.Call) {
		slot, err := ep.ParseSlot(c.Auth)
		if err != nil {
			return // the endpoint will refuse the request
		}
		slot.V = 1
		change(&slot)
		if text, err := ep.MarshalCanonical(slot); err == nil {
			c.Auth = string(text)
		} else {
			c.Auth = "unreadable" // the endpoint refuses this; no slot would mean no restrictions
		}
	}
}
