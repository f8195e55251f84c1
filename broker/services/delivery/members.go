package delivery

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxMemberships limits the memberships stored for one lifecycle. At the limit, the oldest ended membership is dropped.
const maxMemberships = 256

// change is a join or a leave.
type change struct {
	ep.ChannelArgs
	acl      *ep.ACL
	frontier uint64
}

// command returns a handler that runs apply on the caller's entry. apply returns the answer, and whether it has changed the entry.
func (s *service) command(apply func(*ep.Memberships, change) (any, bool, error)) rail.Handler {
	return func(ctx context.Context, r *rail.Request) (answer any, err error) {
		var c change
		if err := ep.UnmarshalClosed(r.Args, &c.ChannelArgs); err != nil {
			return nil, ep.Refuse(ep.BadRequest, "the arguments are unreadable: %v", err)
		} else if err := ep.CheckChannel(c.Channel); err != nil {
			return nil, err
		} else if c.acl, err = s.Registry.Authorize(ctx, s.acls.Store, r.Address.Caller); err != nil {
			return nil, duty.Refusal(err)
		}
		s.routing.RLock()
		defer s.routing.RUnlock()
		if c.frontier, err = backlog.Frontier(ctx, s.conn, s.Space); err != nil {
			return nil, duty.Refusal(err)
		}
		for key := r.Address.Caller.Dash(); ; {
			row, revision, err := s.row(ctx, key)
			changed := false
			if err == nil {
				answer, changed, err = apply(&row, c)
			}
			if err == nil && changed {
				data, _ := ep.Marshal(row) // cannot fail: validated names and numbers
				_, err = s.members.Store.Update(ctx, key, data, revision)
			}
			if !errors.Is(err, store.ErrLost) {
				return answer, duty.Refusal(err)
			}
		}
	}
}

// row reads the memberships of a lifecycle. An entry that is deleted or damaged has none, and the next join replaces it.
func (s *service) row(ctx context.Context, key string) (ep.Memberships, uint64, error) {
	e, err := s.members.Store.Get(ctx, key)
	if member, ok := s.members.Parse(e); ok && err == nil {
		return member.Memberships, e.Seq, nil
	} else if errors.Is(err, store.ErrMarker) {
		err = nil
	}
	return ep.Memberships{}, e.Seq, err
}

func indexOpen(row *ep.Memberships, channel string) int {
	return slices.IndexFunc(row.Memberships, func(m ep.Membership) bool { return m.Channel == channel && m.LeaveCursor == nil })
}

// join starts a membership at the caller's cursor. If the fan-out is already past the cursor, it starts there, and the caller reads the gap
// from the channel's history.
func (s *service) join(row *ep.Memberships, c change) (any, bool, error) {
	if !c.acl.MayRead(c.Channel) {
		return nil, false, ep.Refuse(ep.PermissionDenied, "%s is outside the caller's read ACL", c.Channel)
	} else if i := indexOpen(row, c.Channel); i >= 0 {
		return row.Memberships[i], false, nil
	}
	if len(row.Memberships) >= maxMemberships {
		i := slices.IndexFunc(row.Memberships, func(m ep.Membership) bool { return m.LeaveCursor != nil })
		if i < 0 {
			return nil, false, ep.Refuse(ep.ResourceExhausted, "a lifecycle may be a member of at most %d channels", maxMemberships)
		}
		row.Memberships = slices.Delete(row.Memberships, i, i+1)
	}
	m := ep.Membership{Channel: c.Channel, JoinCursor: c.frontier}
	if c.Cursor != nil {
		m.JoinCursor = min(max(*c.Cursor, s.routed), c.frontier)
	}
	row.Memberships = append(row.Memberships, m)
	return m, true, nil
}

// leave ends a membership. It does not check the ACL: a caller may leave a channel that it can no longer read.
func (s *service) leave(row *ep.Memberships, c change) (any, bool, error) {
	i := indexOpen(row, c.Channel)
	if i >= 0 {
		row.Memberships[i].LeaveCursor = &c.frontier
	}
	return row.Open(), i >= 0, nil
}

func (s *service) list(ctx context.Context, r *rail.Request) (any, error) {
	if _, err := s.Registry.Authorize(ctx, s.acls.Store, r.Address.Caller); err != nil {
		return nil, duty.Refusal(err)
	}
	row, _, err := s.row(ctx, r.Address.Caller.Dash())
	if err == nil {
		row, err = backlog.Classes{}.Durable(ctx, s.conn, s.Space, row)
	}
	return row, duty.Refusal(err)
}

// sweep deletes the memberships of lifecycles whose ACL entry was deleted. A retired lifecycle never returns (§13.1).
func (s *service) sweep(ctx context.Context) error {
	members, err := s.members.Rows(ctx)
	if err = errors.Join(err, s.acls.Refresh(ctx)); err != nil {
		return err
	}
	for key, member := range members {
		if acl, err := s.acls.Get(ctx, key); err != nil {
			return err
		} else if acl == nil || len(acl.AllowSubscribe) > 0 {
			continue
		}
		if _, err := s.acls.Store.Get(ctx, key); errors.Is(err, store.ErrMarker) {
			marker := nats.Header{"KV-Operation": {"DEL"}, nats.ExpectedLastSubjSeqHdr: {strconv.FormatUint(member.Revision, 10)}}
			if _, err := s.members.Store.Append(ctx, key, nil, marker); err != nil && store.CodeOf(err) == 0 {
				return err
			}
		}
	}
	return nil
}
