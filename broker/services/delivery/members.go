package delivery

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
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
		} else if c.acl, err = s.Registry.Authorize(ctx, s.holders.Store, r.Address.Caller); err != nil {
			return nil, duty.Refusal(err)
		}
		s.routing.RLock()
		defer s.routing.RUnlock()
		if c.frontier, err = backlog.Frontier(ctx, s.conn, s.Space); err != nil {
			return nil, duty.Refusal(err)
		}
		for key := r.Address.Caller.Dash(); ; {
			member, err := s.row(ctx, key, c.acl)
			row, revision, changed := member.Memberships, member.Revision, false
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

// row reads the memberships of a lifecycle. Without an entry it has those of its activation. An entry that is deleted or damaged has none, and
// the next join replaces it.
func (s *service) row(ctx context.Context, key string, acl *ep.ACL) (duty.Member, error) {
	e, err := s.members.Store.Get(ctx, key)
	if member, ok := s.members.Parse(e); ok && err == nil {
		return member, nil
	} else if e.Seq == 0 && err == nil {
		return duty.Member{Memberships: acl.FirstMemberships()}, nil
	} else if errors.Is(err, store.ErrMarker) {
		err = nil
	}
	return duty.Member{Revision: e.Seq}, err
}

func indexOpen(row *ep.Memberships, channel string) int {
	return slices.IndexFunc(row.Memberships, func(m ep.Membership) bool { return m.Channel == channel && m.LeaveCursor == nil })
}

// join starts a membership at the caller's cursor. If the fan-out is already past the cursor, it starts there, and the caller reads the gap
// from the channel's history.
func (s *service) join(row *ep.Memberships, c change) (any, bool, error) {
	if !c.acl.MayRead(c.Channel) {
		return nil, false, ep.Refuse(ep.PermissionDenied, "%s is outside the caller's read ACL", c.Channel)
	}
	chosen := choose(row, c)
	if i := indexOpen(row, c.Channel); i >= 0 {
		return row.Memberships[i], chosen, nil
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

// choose ends the memberships of the activation whose pattern covers a channel that is joined or left. A lifecycle that may read many channels
// then gets only those that it asks for. It reports whether it has changed the row.
func choose(row *ep.Memberships, c change) (changed bool) {
	for i, m := range row.Memberships {
		if c.acl.Joined == nil || m.LeaveCursor != nil || m.JoinCursor != c.acl.Joined.After || !strings.ContainsAny(m.Channel, "*>") ||
			!ep.Covers(m.Channel, c.Channel) || len(entriesOf(row, m.Channel)) > 1 {
			continue
		}
		row.Memberships[i].LeaveCursor, changed = &c.frontier, true
		if m.Channel == c.Channel { // it goes on in a second entry, which marks it as the lifecycle's own choice
			row.Memberships = append(row.Memberships, ep.Membership{Channel: m.Channel, JoinCursor: c.frontier})
		}
	}
	return changed
}

func entriesOf(row *ep.Memberships, channel string) []ep.Membership {
	return slice.Filter(row.Memberships, func(m ep.Membership) bool { return m.Channel == channel })
}

// leave ends a membership. It does not check the ACL: a caller may leave a channel that it can no longer read.
func (s *service) leave(row *ep.Memberships, c change) (any, bool, error) {
	chosen := choose(row, c)
	i := indexOpen(row, c.Channel)
	if i >= 0 {
		row.Memberships[i].LeaveCursor = &c.frontier
	}
	return row.Open(), chosen || i >= 0, nil
}

func (s *service) list(ctx context.Context, r *rail.Request) (any, error) {
	acl, err := s.Registry.Authorize(ctx, s.holders.Store, r.Address.Caller)
	if err != nil {
		return nil, duty.Refusal(err)
	}
	member, err := s.row(ctx, r.Address.Caller.Dash(), acl)
	if err == nil {
		member.Memberships, err = backlog.Classes{}.Durable(ctx, s.conn, s.Space, member.Memberships)
	}
	return member.Memberships, duty.Refusal(err)
}

// sweep deletes the memberships and gaps of lifecycles whose ACL entry was deleted. A retired lifecycle never returns (§13.1).
func (s *service) sweep(ctx context.Context) error {
	members, err := s.members.Rows(ctx)
	gaps, failed := s.gaps.Rows(ctx)
	holders, unread := s.holders.Rows(ctx)
	if err := errors.Join(err, failed, unread); err != nil {
		return err
	}
	for _, key := range append(sorted.Keys(members), sorted.Keys(gaps)...) {
		lifecycle := strings.TrimPrefix(key, "gap.")
		if _, current := holders[lifecycle]; current {
			continue
		}
		if _, err := s.holders.Store.Get(ctx, lifecycle); errors.Is(err, store.ErrMarker) {
			if _, err := s.members.Store.Append(ctx, key, nil, nats.Header{"KV-Operation": {"DEL"}}); err != nil && store.CodeOf(err) == 0 {
				return err
			}
		}
	}
	return nil
}
