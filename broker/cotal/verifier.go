package cotal

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// presented is a lifecycle whose root credential has been verified.
type presented struct {
	wire.Holder
	seen    observed
	expires time.Time // the expiry of the credential
}

// present verifies a root credential. It reads the gate first: in the other order, a takeover between the two reads would let the old
// process mint in its successor's generation.
func (p *Plane) present(ctx context.Context, claimed Credential) (presented, error) {
	principal, err := wire.ParsePrincipal(claimed.Principal)
	if err != nil || claimed.Endpoint != "" {
		return presented{}, refuse(Unauthenticated, "the credential names no lifecycle")
	}
	who := wire.Holder{Principal: principal, LifecycleUID: claimed.LifecycleUID}
	seen, err := p.observe(ctx, who)
	if err != nil {
		return presented{}, err
	}
	c, err := p.Verify(ctx, claimed)
	if err == nil && !slices.Contains(c.Sources, rows.Root) {
		err = refuse(PermissionDenied, "credential %s derives from a handle or a session", c.ID).hint("present the principal's own login token")
	}
	return presented{who, seen, c.Expires}, err
}

func (p *Plane) verifier(ctx context.Context) (wire.Verifier, error) {
	now, err := p.now(ctx)
	return wire.Verifier{Space: p.config.Space, Now: now, MaxSturdy: p.config.MaxSturdy, Records: leaderRecords{ctx, p}}, err
}

// denied converts a [wire.Denial] into an error of this package with the same code.
func denied(err error) error {
	if d, ok := errors.AsType[*wire.Denial](err); ok {
		return refuse(Code(d.Code), "%w", d.Err).hint(HintOf(d.Err))
	}
	return err
}

// leaderRecords implements [wire.Records] for one request. It reads from the leader and caches nothing.
type leaderRecords struct {
	ctx context.Context
	p   *Plane
}

func (r leaderRecords) Anchor(keyID string) (*wire.Anchor, error) { return r.p.anchor(r.ctx, keyID) }

func (r leaderRecords) Handle(keyID, id string) (digest string, revoked bool, err error) {
	record := "handle." + keyID + "." + id
	status, revision, err := get[rows.Status](r.ctx, r.p.records, record+".status")
	if err != nil || status.State != rows.Active {
		return "", revision != 0, err
	}
	spec, err := require[rows.Handle](r.ctx, r.p.records, record+".spec")
	if err != nil {
		return "", false, err
	}
	h, err := wire.ParseHandle(spec.RawMessage)
	if err != nil {
		return "", false, err
	}
	return h.Digest, false, nil
}

func (r leaderRecords) Lifecycle(who wire.Principal) (uid string, epoch int64, err error) {
	h, _, err := get[rows.Head](r.ctx, r.p.records, rows.HeadKey(who))
	if err != nil || h.State != rows.Active {
		return "", 0, err
	}
	return h.UID, int64(h.Epoch), nil
}
