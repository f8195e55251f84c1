package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// Mapping is the current lifecycle of an alias.
type Mapping struct {
	wire.Holder
	Epoch    uint64
	Revision uint64 // mappingRevision: the store's revision of the head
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

func checkPrincipal(who wire.Principal) error {
	if !rows.ValidPrincipal(who.Dot()) {
		return refuse(BadRequest, "principal, got %.140q, want OWNER.ACTOR", who.Dot()).
			hint("an owner is local, or u_ and 26 of a-z 2-7; an actor is 1 to 64 of A-Z a-z 0-9 _")
	}
	return nil
}

func checkHolder(h wire.Holder) error {
	if !rows.ValidUID(h.LifecycleUID) {
		return refuse(BadRequest, "lifecycle UID, got %.80q, want 26 to 32 of a-z 0-9", h.LifecycleUID)
	}
	return checkPrincipal(h.Principal)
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
		err = refuse(NotFound, "%s was never activated", who).hint("cotalctl principal activate does that")
	}
	return h, revision, err
}

// headOf reads the head of an alias, and fails if it names another lifecycle. The lifecycle may be in any state.
func (p *Plane) headOf(ctx context.Context, who wire.Holder) (rows.Head, error) {
	h, _, err := p.head(ctx, who.Principal)
	if err == nil && h.UID != who.LifecycleUID {
		err = refuse(Expired, "%s is lifecycle %s, not %.80s", who.Principal, h.UID, who.LifecycleUID)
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

// observed is an open gate as a mint read it, with the principal that the gate belongs to. An epoch changes only while the gate is frozen,
// so a compare-and-set of the gate at this generation also proves the epoch.
type observed struct {
	principal, uid, endpoint string // uid is the instance id if endpoint is set
	generation, epoch        uint64
	head                     rows.Head // unset for an instance
}

// observe reads the open gate of a current lifecycle. It is the first step of a mint.
func (p *Plane) observe(ctx context.Context, who wire.Holder) (observed, error) {
	if err := checkHolder(who); err != nil {
		return observed{}, err
	}
	key := rows.OfLifecycle(who.LifecycleUID).Gate
	g, revision, err := get[rows.Gate](ctx, p.auth, key)
	if err != nil {
		return observed{}, err
	}
	h, err := p.current(ctx, who)
	switch {
	case err != nil:
		return observed{}, err
	case revision == 0:
		return observed{}, refuse(Internal, "%s is active, and %s is missing", who.Principal, key).hint(hintDamage)
	case g.State != rows.Open:
		return observed{}, gateClosed(key, g)
	case h.Epoch != g.Generation: // both start at 1, and only a takeover increments them
		return observed{}, refuse(Conflict, "%s was taken over meanwhile", who.Principal).hint("ask again")
	}
	return observed{principal: who.Dot(), uid: h.UID, generation: g.Generation, epoch: h.Epoch, head: h}, nil
}

// observeAt is observe, but also fails unless epoch is the current one.
func (p *Plane) observeAt(ctx context.Context, who wire.Holder, epoch uint64) (observed, error) {
	seen, err := p.observe(ctx, who)
	if err == nil && seen.epoch != epoch {
		err = refuse(Expired, "%s is at epoch %d, not %d", who.Principal, seen.epoch, epoch).
			hint("a takeover has ended what was issued before; cotalctl principal activate writes a new file or secret")
	}
	return seen, err
}
