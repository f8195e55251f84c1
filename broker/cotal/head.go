package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// Mapping says which lifecycle (UID and epoch) a principal's name currently refers to.
type Mapping struct {
	wire.Holder
	Epoch    uint64
	Revision uint64 // mappingRevision: the revision of the alias's head entry
}

// Resolve returns the current mapping of an alias. For a retiring or retired alias the error has the code [Expired].
func (p *Plane) Resolve(ctx context.Context, who wire.Principal) (Mapping, error) {
	h, revision, err := p.head(ctx, who)
	if err == nil {
		err = checkActive(h)
	}
	if err != nil {
		return Mapping{}, explain(err)
	}
	return Mapping{wire.Holder{Principal: who, LifecycleUID: h.UID}, h.Epoch, revision}, nil
}

func checkActive(h rows.Head) error {
	if h.State != rows.Active {
		return refuse(Expired, "%s.%s is %s", h.Owner, h.Actor, h.State)
	}
	return nil
}

func (p *Plane) head(ctx context.Context, who wire.Principal) (rows.Head, uint64, error) {
	if err := checkPrincipal(who); err != nil {
		return rows.Head{}, 0, err
	}
	h, revision, err := get[rows.Head](ctx, p.records, rows.HeadKey(who))
	if err == nil && revision == 0 {
		err = refuse(NotFound, "%s was never activated", who).hint("activate it with cotalctl principal activate")
	}
	return h, revision, err
}

// headOf reads an alias's head entry, and fails if that names a lifecycle other than who's. The lifecycle may be in any state.
func (p *Plane) headOf(ctx context.Context, who wire.Holder) (rows.Head, error) {
	h, _, err := p.head(ctx, who.Principal)
	if err == nil && h.UID != who.LifecycleUID {
		err = refuse(Expired, "%s has the lifecycle %s, not %.80s", who.Principal, h.UID, who.LifecycleUID)
	}
	return h, err
}

// current is headOf for a lifecycle that must be active.
func (p *Plane) current(ctx context.Context, who wire.Holder) (rows.Head, error) {
	h, err := p.headOf(ctx, who)
	if err != nil {
		return h, err
	}
	return h, checkActive(h)
}

func (o *operation) editHead(ctx context.Context, e edit[rows.Head]) error {
	_, err := updateRecord(ctx, o.p, minter(o.holder(), false), rows.HeadKey(o.holder().Principal), e)
	return err
}
