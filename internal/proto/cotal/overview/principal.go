package overview

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// OfPrincipal returns what a principal may see: who is online, the instances of endpoints, its own actions, and when its credential expires.
func OfPrincipal(ctx context.Context, conn *cotal.Conn, expires, now time.Time) *Status {
	s := newStatus(conn.Space(), conn.Self().ID, now)
	s.Hidden = []string{"the plane", "offline principals", "the actions of others", "pools", "handles"}
	if !expires.IsZero() {
		s.Expiries = append(s.Expiries, Expiry{"credential of " + wire.ShortID(s.As), expires.UTC()})
	}
	roster, err := conn.Roster(ctx) // first, because it may work although the services hang
	s.read("who is online", err)
	for _, p := range roster {
		s.Principals = append(s.Principals, present(p))
	}
	var acl ep.ACL
	err = Each(ctx, conn, ep.Query{Of: ep.OfGrants}, func(_ string, own ep.ACL) { acl = own })
	if code := ep.CodeOf(err); code == ep.Unavailable || code == ep.DeadlineExceeded {
		s.Services = Part{Down, "without them, endpoints and actions are not shown"}
	} else if s.read("the grants", err); err == nil {
		s.Services.State = Up
		s.read("the unread messages", unreadOf(ctx, conn, acl, s))
		s.read("the endpoints", instancesFor(ctx, conn, acl, s))
		s.read("the actions", actionsOf(ctx, conn, s))
	}
	return s.sorted()
}

// Each reads all pages of a query, and skips the items that are not a T.
func Each[T any](ctx context.Context, conn *cotal.Conn, q ep.Query, use func(key string, value T)) error {
	for {
		page, err := conn.Read(ctx, q)
		for _, item := range page.Items {
			var value T
			if ep.Unmarshal(item.Data, &value) == nil {
				use(item.Subject, value)
			}
		}
		if err != nil || page.Next <= q.After {
			return err
		}
		q.After = page.Next
	}
}

// instancesFor adds the instances of the endpoints that the principal may call.
func instancesFor(ctx context.Context, conn *cotal.Conn, acl ep.ACL, s *Status) error {
	seen := map[string]bool{ep.Delivery: true, ep.Manager: true}
	for _, granted := range acl.Capabilities {
		name, states := granted.Endpoint, map[string]string{}
		if seen[name] {
			continue
		}
		seen[name] = true
		idOf := func(key string) string { return strings.Split(key, ".")[2] }
		err := Each(ctx, conn, ep.Query{Of: ep.OfRecord, Name: ep.ServiceKey(name, "*", "status")}, func(key string, status ep.ServiceStatus) {
			states[idOf(key)] = status.State
		})
		if err == nil {
			err = Each(ctx, conn, ep.Query{Of: ep.OfRecord, Name: ep.ServiceKey(name, "*", "spec")}, func(key string, spec ep.ServiceSpec) {
				if !spec.Removed {
					s.Instances = append(s.Instances, Instance{name, spec.Name, idOf(key), cmp.Or(states[idOf(key)], notStarted)})
				}
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// actionsOf adds the principal's goals that have started. No caller may read goalidx, which also has those that wait for an instance.
func actionsOf(ctx context.Context, conn *cotal.Conn, s *Status) error {
	own := ep.Query{Of: ep.OfRecord, Name: ep.Join("goal.*", conn.Self().Tokens(), "*.status"), Max: 256}
	return Each(ctx, conn, own, func(key string, status ep.GoalStatus) {
		if tokens := strings.Split(key, "."); !status.State.Terminal() {
			s.Actions = append(s.Actions, Action{Endpoint: ep.Name(tokens[1]), Caller: s.As, GoalID: tokens[5], State: string(status.State)})
		}
	})
}

func unreadOf(ctx context.Context, conn *cotal.Conn, acl ep.ACL, s *Status) error {
	w, err := conn.Waiting(ctx)
	if ep.CodeOf(err) == ep.BadRequest { // the services are of an earlier release
		return nil
	}
	s.Unread, s.Tasks = append(s.Unread, Unread{s.As, w.Direct, w.Posts, w.Missed}), append(s.Tasks, Tasks{acl.Role, w.Tasks})
	return err
}
