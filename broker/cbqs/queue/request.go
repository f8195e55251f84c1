package queue

import (
	"context"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Do serves every request except those that concern subscriptions. Requests take effect in call order, and Do does not wait for a
// commit. done is called once, possibly before Do returns, when the result is durable; it must not block. The caller must not modify the
// request or the snapshot.
func (q *Queue) Do(ctx context.Context, g *cbqs.Grant, s *cbqs.Snapshot, request cbqs.RequestBody, done func(cbqs.ResponseBody, error)) {
	if r, ok := request.(*cbqs.Append); ok {
		q.append(ctx, g, s, r, done)
	} else if err := g.Authorize(request); err != nil {
		done(nil, err)
	} else if _, err := q.trim(ctx); err != nil {
		done(nil, err)
	} else {
		q.do(ctx, g, s, request, done)
	}
}

func (q *Queue) do(ctx context.Context, g *cbqs.Grant, s *cbqs.Snapshot, request cbqs.RequestBody, done func(cbqs.ResponseBody, error)) {
	serve := func() (cbqs.ResponseBody, error) { return q.serve(g, s, request) }
	switch r := request.(type) {
	case *cbqs.GetCheckpoint:
		if receipt, err := q.log.Checkpoint(ctx, r.CheckpointID); err == nil {
			done(&cbqs.Checkpoint{Receipt: *receipt}, nil)
		} else {
			q.decide(ctx, func() (cbqs.ResponseBody, error) { return nil, err }, done)
		}
	case *cbqs.ListGivenUp:
		done(q.listGivenUp(ctx, r))
	case *cbqs.GetBacklog:
		done(q.backlog(ctx, g.HolderKey, r))
	case *cbqs.CloseLane: // answer only after the lane's pending appends, so that no record follows the Ok
		q.decide(ctx, serve, func(response cbqs.ResponseBody, err error) {
			if err != nil {
				done(nil, err)
			} else {
				q.whenDrained(r.LaneID, func() { done(response, nil) })
			}
		})
	default:
		q.decide(ctx, serve, done)
	}
}

// serve runs under the lock.
func (q *Queue) serve(g *cbqs.Grant, s *cbqs.Snapshot, request cbqs.RequestBody) (cbqs.ResponseBody, error) {
	switch r := request.(type) {
	case *cbqs.CreateLane:
		return q.createLane(s)
	case *cbqs.CloseLane:
		return okOr(q.closeLane(r.LaneID))
	case *cbqs.ListLanes:
		return q.listLanes(g, s, r)
	case *cbqs.CreateGroup:
		return q.createGroup(s, r.Config)
	case *cbqs.UpdateGroup:
		return okOr(q.updateGroup(g, s, r.Config))
	case *cbqs.DeleteGroup:
		return okOr(q.deleteGroup(r))
	case *cbqs.GetGroup:
		return q.getGroup(r)
	case *cbqs.Ack:
		return okOr(q.onLease(g, r.Lease, nil, (*group.Group).Ack))
	case *cbqs.Nack:
		return okOr(q.onLease(g, r.Lease, nil, (*group.Group).Nack))
	case *cbqs.Reject:
		return okOr(q.onLease(g, r.Lease, nil, (*group.Group).Reject))
	case *cbqs.Redeliver:
		return q.redeliver(s, r)
	case *cbqs.GiveBack:
		return okOr(q.onLease(g, r.Lease, nil, (*group.Group).GiveBack))
	case *cbqs.Hold:
		return okOr(q.onLease(g, r.Lease, s.CheckAccount(), (*group.Group).Hold))
	case *cbqs.Extend:
		return okOr(q.onLease(g, r.Lease, s.CheckAccount(), func(state *group.Group, at group.Moment, l group.Lease) error {
			return state.Extend(at, l, r.ExtendMS)
		}))
	case *cbqs.SetStreamSettings:
		return okOr(q.setSettings(s, r.Settings))
	case *cbqs.GetStreamSettings:
		return &cbqs.Settings{Settings: settingsOr(q.state.settings, s), GroupCeilings: group.Ceilings(&s.Params)}, nil
	}
	return nil, fmt.Errorf("a %T must be served by the transport", request)
}

func okOr(err error) (cbqs.ResponseBody, error) {
	if err != nil {
		return nil, err
	}
	return &cbqs.OK{}, nil
}

// allow returns the failed check that §14 ranks first. If all passed, it prepares a write.
func (q *Queue) allow(checks ...error) error {
	if err := cbqs.Answer(checks...); err != nil {
		return err
	}
	return q.prepare()
}

func (q *Queue) setSettings(s *cbqs.Snapshot, settings cbqs.StreamSettings) error {
	if err := q.allow(s.CheckAccount(), settings.Check(s.Params)); err != nil {
		return err
	}
	q.writeFloor() // persist the floor first, so that a longer retention restores no records
	q.write(settingsEntry(settings))
	q.after(func(err error) {
		if err == nil {
			q.durable.Store(&settings)
		}
	})
	q.holdAppends()
	return nil
}
