package cotal

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// Lifetimes of credentials with the profile "redeemed".
const (
	defaultRedeemed = 5 * time.Minute
	maxRedeemed     = time.Hour
)

// Access is a recorded credential and what it may do. Hand it out as a login token whose login reads the credential's entry: a plain
// user JWT would survive its revocation.
type Access struct {
	Credential Credential
	Profile    string // "redeemed", "session-caller" or "session-serve"
	Params     Params // the profile's parameters, except space
}

// Redemption is a request to exchange a handle for a credential.
type Redemption struct {
	ID        string        // same format as [Op.ID]; the same id and chain give the same credential
	Presenter Credential    // an authenticated root credential, with the fields that [Plane.Verify] uses
	Chain     [][]byte      // signed handles, root first
	Commands  wire.Registry // the registered commands; never take them from the presenter
	TTL       time.Duration // 5 minutes if 0, at most an hour
	// Check, if set, can reject the redemption before anything is written, for example because the grants do not fit a credential.
	Check func(Access) error
}

// Redeem verifies a chain and records a credential with exactly the grants of its last handle (SPEC 13.6). The credential outlives
// neither that handle nor the presenter's own credential. Revoking any link of the chain revokes it.
func (p *Plane) Redeem(ctx context.Context, r Redemption) (Access, error) {
	if err := checkID("redemption id", r.ID); err != nil {
		return Access{}, err
	}
	if r.TTL = cmp.Or(r.TTL, defaultRedeemed); r.TTL < time.Second || r.TTL > maxRedeemed {
		return Access{}, refuse(BadRequest, "the lifetime must be 1s to 1h, not %s", r.TTL)
	}
	who, err := p.present(ctx, r.Presenter)
	if err != nil {
		return Access{}, explain(err)
	}
	c, params, err := p.confer(ctx, who, r)
	if err != nil {
		return Access{}, err
	}
	access := Access{credentialOf(c), "redeemed", params}
	if r.Check != nil {
		if err := r.Check(access); err != nil {
			return Access{}, refuse(ContractInvalid, "no credential can be made from the handle: %w", err)
		}
	}
	if c, err = p.mintRedeemed(ctx, who.seen, c); err != nil {
		return Access{}, explain(err)
	}
	access.Credential = credentialOf(c)
	return access, nil
}

// mintRedeemed mints, and then reads the source gates again. This is not needed for safety. If the handle was revoked meanwhile, its holder
// gets that error instead of a revoked credential or a hint to retry.
func (p *Plane) mintRedeemed(ctx context.Context, seen observed, c rows.Cred) (rows.Cred, error) {
	stored, err := p.mint(ctx, seen, c)
	if err != nil && CodeOf(err) != Conflict {
		return rows.Cred{}, err
	}
	return stored, cmp.Or(p.checkSources(ctx, c.Handles()...), err)
}

// confer verifies the chain of handles, and returns the new credential's ledger entry and profile parameters. It writes nothing.
func (p *Plane) confer(ctx context.Context, who presented, r Redemption) (rows.Cred, Params, error) {
	v, err := p.verifier(ctx)
	if err != nil {
		return rows.Cred{}, nil, err
	}
	links, err := v.Chain(who.Holder, r.Chain)
	if err != nil {
		return rows.Cred{}, nil, denied(err)
	}
	leaf := links[len(links)-1]
	conferral, err := leaf.Confer(r.Commands)
	if err != nil {
		return rows.Cred{}, nil, refuse(ContractInvalid, "handle %s.%s: %w", leaf.Issuer, leaf.ID, err).
			hint("the plane must know the endpoint's commands: cotalctl plane serve --commands")
	}
	var sources []string
	for _, h := range links {
		sources = append(sources, "handle."+h.Issuer+"."+h.ID)
	}
	expires := slices.MinFunc([]time.Time{v.Now.Add(r.TTL), time.UnixMilli(leaf.Expires), who.expires}, time.Time.Compare)
	c := who.seen.cred(derivedID("handle", r.ID+" "+leaf.Digest), expires, sources...)
	delete(conferral.Params, "space")
	for _, name := range []string{"capabilities", "reads"} {
		if list, _ := conferral.Params[name].([]any); len(list) == 0 {
			conferral.Params[name] = []any{} // a nil list would be null in a login token
		}
	}
	conferral.Params["credential"] = c.ID
	return c, conferral.Params, nil
}

// derivedID returns a deterministic credential id, so that a repeated request gets the same credential.
func derivedID(kind, from string) string {
	sum := sha256.Sum256([]byte(from))
	return kind + "-" + hex.EncodeToString(sum[:16])
}
