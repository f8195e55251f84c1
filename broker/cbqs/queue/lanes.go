package queue

import (
	"iter"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var (
	errNoLane      = cbqs.Errorf(cbqs.LaneNotFound, "the stream has no such lane")
	errLaneClosed  = cbqs.Errorf(cbqs.LaneClosed, "the lane is closed")
	errDefaultLane = cbqs.Errorf(cbqs.LaneNotClosable, "lane 0 cannot be closed")
	errLaneLimit   = cbqs.Errorf(cbqs.LaneLimitExceeded, "the stream has reached cbqs.max_lanes_per_stream")
	errLaneRate    = cbqs.Errorf(cbqs.RateLimited, "the stream is over cbqs.max_lane_creates_per_min")
)

func (b *streamState) checkLane(lane uint64) error { return unless(lane <= b.lastLane, errNoLane) }

func (b *streamState) isActive(lane uint64) bool {
	_, active := b.lanes[lane]
	return active || lane == 0
}

func (b *streamState) checkOpen(lane uint64) error {
	if err := b.checkLane(lane); err != nil {
		return err
	}
	return unless(b.isActive(lane), errLaneClosed)
}

func (q *Queue) createLane(s *cbqs.Snapshot) (cbqs.ResponseBody, error) {
	nowMS := q.qs.nowMS()
	if err := q.allow(s.CheckAccount(),
		unless(uint64(len(q.state.lanes)) < s.Params.MaxLanesPerStream, errLaneLimit),
		unless(q.newLanes.admits(nowMS, s.Params.MaxLaneCreatesPerMin), errLaneRate)); err != nil {
		return nil, err
	}
	q.newLanes = append(q.newLanes, nowMS)
	q.write(entry(tagLane, q.state.lastLane+1, nil))
	q.holdAppends()
	return &cbqs.LaneCreated{LaneID: q.state.lastLane}, nil
}

func (q *Queue) closeLane(lane uint64) error {
	if err := q.state.checkLane(lane); err != nil || !q.state.isActive(lane) {
		return err
	}
	if err := q.allow(unless(lane != 0, errDefaultLane)); err != nil {
		return err
	}
	q.write(entry(tagLaneClosed, lane, nil))
	q.holdAppends()
	return nil
}

func (q *Queue) listLanes(g *cbqs.Grant, s *cbqs.Snapshot, r *cbqs.ListLanes) (cbqs.ResponseBody, error) {
	if r.Limit == 0 || uint64(r.Limit) > s.Params.MaxLaneListPage {
		return nil, cbqs.Errorf(cbqs.PageLimitInvalid, "the limit must be 1 to %d, not %d", s.Params.MaxLaneListPage, r.Limit)
	}
	var after uint64
	if r.AfterLaneID != nil {
		after = *r.AfterLaneID
	}
	page := new(cbqs.Lanes)
	for id := range lanesIn(g.Lanes, after, q.state.lastLane) {
		if n := len(page.Lanes); n == int(r.Limit) {
			page.NextAfterLaneID = new(page.Lanes[n-1].LaneID)
			break
		}
		lane := cbqs.Lane{StreamID: q.id, LaneID: id, Status: cbqs.Closed}
		if q.state.isActive(id) {
			lane.Status = cbqs.Active
		}
		page.Lanes = append(page.Lanes, lane)
	}
	return page, nil
}

// lanesIn yields the ids of a scope that are above after and at most last, in order.
func lanesIn(scope cbqs.Scope, after, last uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		if scope.Kind == cbqs.Any {
			for id := after; id < last && yield(id+1); id++ {
			}
		}
		for _, id := range scope.IDs {
			if id > after && id <= last && !yield(id) {
				return
			}
		}
	}
}
