package delivery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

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
	recent   bool // the entry was written within the last minute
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
			member, err := s.row(ctx, key)
			row, revision, changed := member.Memberships, member.Revision, false
			if c.recent = time.Since(member.Written) < time.Minute; revision == 0 {
				row = c.acl.FirstMemberships() // they end here, because the lifecycle now chooses its channels
				for i := range row.Memberships {
					row.Memberships[i].LeaveCursor = &c.frontier
				}
				c.recent = true
			}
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
func (s *service) row(ctx context.Context, key string) (duty.Member, error) {
	e, err := s.members.Store.Get(ctx, key)
	if member, ok := s.members.Parse(e); ok && err == nil {
		return member, nil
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
	answer := ep.Joining{Membership: m}
	if own := entriesOf(row, c.Channel); c.recent && len(own) == 1 && c.acl.Joined != nil && own[0].JoinCursor == c.acl.Joined.After {
		answer.Since = own[0].LeaveCursor // a client joins its channels one by one
	}
	row.Memberships = append(row.Memberships, m)
	return answer, true, nil
}

func entriesOf(row *ep.Memberships, channel string) []ep.Membership {
	return slice.Filter(row.Memberships, func(m ep.Membership) bool { return m.Channel == channel })
}

// leave ends a membership. It does not check the ACL: a caller may leave a channel that it can no longer read.
func (s *service) leave(row *ep.Memberships, c change) (any, bool, error) {
	i := indexOpen(row, c.Channel)
	if i >= 0 {
		row.Memberships[i].LeaveCursor = &c.frontier
	} else if c.acl.Joined != nil && len(entriesOf(row, c.Channel)) == 1 { // an empty membership records that the first one was left
		i, row.Memberships = 0, append(row.Memberships, ep.Membership{Channel: c.Channel, JoinCursor: c.frontier, LeaveCursor: &c.frontier})
	}
	return row.Open(), i >= 0, nil
}

func (s *service) list(ctx context.Context, r *rail.Request) (any, error) {
	if _, err := s.Registry.Authorize(ctx, s.holders.Store, r.Address.Caller); err != nil {
		return nil, duty.Refusal(err)
	}
	member, err := s.row(ctx, r.Address.Caller.Dash())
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
