package queue

import (
	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var (
	errNoGroup    = cbqs.Errorf(cbqs.GroupNotFound, "the lane has no such group")
	errGroupLimit = cbqs.Errorf(cbqs.GroupLimitExceeded, "the stream has reached cbqs.max_groups_per_stream")
	errGroupRate  = cbqs.Errorf(cbqs.RateLimited, "the stream is over cbqs.max_group_creates_per_min")
)

func (b *streamState) group(lane, id uint64) (*group.Group, error) {
	if g := b.groups[id]; g != nil && g.Config().LaneID == lane {
		return g, nil
	}
	return nil, errNoGroup
}

// resolve returns the place where a group or a cursor starts.
func (q *Queue) resolve(start cbqs.Start) (store.Place, error) {
	if !start.At {
		head, _ := q.log.Head()
		return head, nil
	}
	if floor := q.log.Floor(); start.Sequence < floor {
		return store.Place{}, cbqs.TooOld(floor)
	}
	return store.Place{Sequence: start.Sequence}, nil
}

func (q *Queue) createGroup(s *cbqs.Snapshot, config cbqs.GroupConfig) (cbqs.ResponseBody, error) {
	b, nowMS := q.state, q.qs.nowMS()
	start, tooOld := q.resolve(config.Start)
	if err := q.allow(s.CheckAccount(), b.checkLane(config.LaneID),
		group.CheckNew(config, group.Ceilings(&s.Params), settingsOr(b.settings, s).RetentionMS), tooOld,
		unless(uint64(len(b.groups)) < s.Params.MaxGroupsPerStream, errGroupLimit),
		unless(q.newGroups.admits(nowMS, s.Params.MaxGroupCreatesPerMin), errGroupRate)); err != nil {
		return nil, err
	}
	q.newGroups = append(q.newGroups, nowMS)
	config.GroupID, config.Start = b.lastGroup+1, cbqs.At(start.Sequence)
	q.write(entry(tagGroup, config.GroupID, group.New(config, start.Stored).Changes()))
	return &cbqs.GroupCreated{GroupID: config.GroupID}, nil
}

// updateGroup finds the group by its id alone, so that another lane_id is refused as a change of an immutable field (§9.2).
func (q *Queue) updateGroup(grant *cbqs.Grant, s *cbqs.Snapshot, config cbqs.GroupConfig) error {
	g := q.state.groups[config.GroupID]
	if g == nil || !grant.Lanes.Has(g.Config().LaneID) {
		return errNoGroup
	}
	var suspended error
	if config.RecordDeadlineMS > g.Config().RecordDeadlineMS {
		suspended = s.CheckAccount()
	}
	if err := q.allow(suspended, g.CheckUpdate(config, group.Ceilings(&s.Params), settingsOr(q.state.settings, s).RetentionMS)); err != nil {
		return err
	}
	head, _ := q.log.Head()
	g.Update(q.moment(), config, head.Sequence)
	q.settle(g)
	q.feeds[config.GroupID].wake()
	return nil
}

func (q *Queue) deleteGroup(r *cbqs.DeleteGroup) error {
	_, err := q.state.group(r.LaneID, r.GroupID)
	if err := q.allow(err); err != nil {
		return err
	}
	q.write(entry(tagGroupDeleted, r.GroupID, nil))
	if f := q.feeds[r.GroupID]; f != nil {
		q.after(func(err error) {
			if err == nil {
				f.end(errNoGroup)
			}
		})
	}
	return nil
}

func (q *Queue) getGroup(r *cbqs.GetGroup) (cbqs.ResponseBody, error) {
	g, err := q.state.group(r.LaneID, r.GroupID)
	if err != nil {
		return nil, err
	}
	return &cbqs.Group{Config: g.Config()}, nil
}

// onLease checks a lease action in the order of §14, then calls act.
func (q *Queue) onLease(grant *cbqs.Grant, handle cbqs.ID, suspended error, act func(*group.Group, group.Moment, group.Lease) error) error {
	if q.state.handles == nil {
		return group.ErrStale
	}
	lease, err := q.state.handles.Open(handle, grant.HolderKey)
	g := q.state.groups[lease.Group]
	switch { // the messages omit the lane and group ids, which are outside the grant
	case g != nil && !grant.Lanes.Has(g.Config().LaneID):
		return cbqs.Errorf(cbqs.LaneScopeDenied, "check 6: the lane of the lease is outside the grant")
	case lease.Group != 0 && !grant.Groups.Has(lease.Group):
		return cbqs.Errorf(cbqs.GroupScopeDenied, "check 6: the group of the lease is outside the grant")
	case err != nil:
		return err
	case g == nil:
		return group.ErrStale
	}
	defer q.settle(g)
	at := q.moment()
	if err := q.allow(g.Check(at, lease), suspended); err != nil {
		return err
	}
	q.feeds[lease.Group].wake()
	return act(g, at, lease)
}
