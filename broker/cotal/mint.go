package cotal

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// maxLifetime keeps TTLs from overflowing. The profiles set much lower limits.
const maxLifetime = 10 * 365 * 24 * time.Hour

// observed is an open gate as a mint read it, with the principal that the gate belongs to. An epoch changes only while the gate is frozen,
// so a compare-and-set of the gate at this generation also proves the epoch.
type observed struct {
	principal, uid, endpoint string // uid is the instance id if endpoint is set
	generation, epoch        uint64
	head                     rows.Head // unset for an instance
	withheld                 bool      // nobody gets the credential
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
		return observed{}, refuse(Internal, "%s is active, but %s is missing", who.Principal, key).hint(hintDamage)
	case g.State != rows.Open:
		return observed{}, gateClosed(key, g)
	case h.Epoch != g.Generation: // both start at 1, and only a takeover increments them
		return observed{}, refuse(Conflict, "%s was taken over meanwhile", who.Principal).hint("try again")
	}
	return observed{principal: who.Dot(), uid: h.UID, generation: g.Generation, epoch: h.Epoch, head: h}, nil
}

// observeAt is observe, but also fails unless epoch is the current one.
func (p *Plane) observeAt(ctx context.Context, who wire.Holder, epoch uint64) (observed, error) {
	seen, err := p.observe(ctx, who)
	if err == nil && seen.epoch != epoch {
		err = refuse(Expired, "%s is at epoch %d, not %d", who.Principal, seen.epoch, epoch).
			hint("a takeover has revoked the earlier credentials; cotalctl principal activate writes a new file or secret")
	}
	return seen, err
}

// cred returns the entry for a new credential of the observed lifecycle or instance.
func (seen observed) cred(id string, expires time.Time, sources ...string) rows.Cred {
	return rows.Cred{ID: id, Holder: seen.principal, UID: seen.uid, Endpoint: seen.endpoint, Sources: sources,
		State: rows.Active, Expires: expires.Unix()}
}

// mint runs the protocol of SPEC 13.1: observe the gate, write the entries, CAS the gate, release. The caller observes the gate first, and may
// release the credential only if the error is nil. Minting an id again returns the stored entry, with its stored expiry.
func (p *Plane) mint(ctx context.Context, seen observed, c rows.Cred) (rows.Cred, error) {
	if err := p.checkBars(c); err != nil && !seen.withheld {
		return rows.Cred{}, err
	}
	if err := p.checkMint(ctx, c); err != nil {
		return rows.Cred{}, err
	}
	stored, err := p.writeCred(ctx, c)
	if err != nil {
		return rows.Cred{}, err
	}
	for _, handle := range c.Handles() {
		entry := ifAbsent(rows.BySource{Cred: c.Key()})
		if _, err := update(ctx, p, "bysrc."+handle+"."+c.UID+"."+c.ID, entry, p.retention(ctx, stored)...); err != nil {
			return rows.Cred{}, err
		}
	}
	if err := p.finish(ctx, seen, stored); err != nil {
		return rows.Cred{}, err
	}
	return stored, nil
}

// checkMint validates a credential before its entry is written. It also checks that its handles' gates are open, and creates missing ones.
func (p *Plane) checkMint(ctx context.Context, c rows.Cred) error {
	now, err := p.now(ctx)
	if err != nil {
		return err
	}
	if err := checkUnexpired(c, now); err != nil {
		return err
	}
	if err := c.Validate(); err != nil {
		return refuse(BadRequest, "credential: %w", err)
	}
	if c.Expires > now.Add(maxLifetime).Unix() {
		return refuse(BadRequest, "credential %s would be valid for more than ten years", c.ID)
	}
	for _, handle := range c.Handles() {
		if g, err := update(ctx, p, "srcgate."+handle, ifAbsent(rows.SourceGate{State: rows.Open})); err != nil {
			return err
		} else if g.State != rows.Open {
			return refuse(PermissionDenied, "handle %s is revoked", handle)
		}
	}
	return nil
}

func checkUnexpired(c rows.Cred, now time.Time) error {
	if c.Expires <= now.Unix() {
		return refuse(Expired, "credential %s expired at %s", c.ID, time.Unix(c.Expires, 0).UTC().Format(time.RFC3339))
	}
	return nil
}

func errRevoked(c rows.Cred) error {
	err := refuse(PermissionDenied, "credential %s of %s is revoked", c.ID, c.Holder)
	if c.BearerRoot() {
		return err.hint("a takeover gives the principal a new root credential")
	}
	return err
}

func (p *Plane) writeCred(ctx context.Context, c rows.Cred) (rows.Cred, error) {
	return update(ctx, p, c.Key(), func(stored *rows.Cred, revision uint64) (bool, error) {
		same := c
		if c.Static.Account == "" {
			same.Expires = stored.Expires
		}
		switch {
		case revision == 0:
		case stored.State == rows.Revoked:
			return false, errRevoked(*stored)
		case !reflect.DeepEqual(same, *stored):
			return false, refuse(Conflict, "%s belongs to another credential", c.Key()).hint("use a new id, or a new user key")
		case !c.BearerRoot() || stored.Expires >= c.Expires:
			return false, checkUnexpired(*stored, p.config.Now())
		}
		*stored = c
		return true, nil
	}, p.retention(ctx, c)...)
}

// finish confirms that each source gate and then the family's gate is still open. If a gate has closed, it revokes the entry. After any other
// error the entry stays active: an earlier mint of the same id may have been released, and the next barrier revokes it anyway.
func (p *Plane) finish(ctx context.Context, seen observed, c rows.Cred) (err error) {
	for _, handle := range c.Handles() {
		if err = p.auth.Gate("srcgate."+handle).Finish(ctx, 0); err != nil {
			break
		}
	}
	if err == nil {
		err = p.auth.Gate(c.Family().Gate).Finish(ctx, seen.generation)
	}
	if errors.Is(err, ledger.ErrClosed) {
		return errors.Join(err, p.revokeRow(context.WithoutCancel(ctx), c))
	} else if err != nil {
		return err
	}
	return p.checkClaim()
}
