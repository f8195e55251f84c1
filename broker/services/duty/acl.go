package duty

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// ACL reads the ACL entry of a lifecycle from the leader. It returns nil if the entry is absent or deleted.
func ACL(ctx context.Context, acls store.Store, who ep.Caller) (*ep.ACL, error) {
	row := new(ep.ACL)
	if revision, err := Read(ctx, acls, who.Dash(), row); errors.Is(err, store.ErrMarker) {
		return nil, nil
	} else if err != nil || revision == 0 {
		return nil, err
	}
	return row, nil
}

// Authorize returns the ACL entry of a caller, and refuses if its lifecycle is not current. For an alias that the plane has never activated,
// the ACL entry alone decides.
func (r *Registry) Authorize(ctx context.Context, acls store.Store, who ep.Caller) (*ep.ACL, error) {
	current := make(chan error, 1)
	go func() {
		m, err := Mapping(ctx, r.Records, who.ID)
		if refusal := m.Current(who.Target()); err == nil && m.Revision != 0 && refusal != nil {
			err = refusal
		}
		current <- err
	}()
	row, err := ACL(ctx, acls, who)
	if stale := <-current; stale != nil {
		return nil, stale
	} else if err == nil && row == nil {
		err = ep.Refuse(ep.PermissionDenied, "lifecycle %s of %s has no ACL entry", who.UID, who.ID)
	}
	return row, err
}
