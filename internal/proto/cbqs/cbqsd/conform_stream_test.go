//go:build integration

package cbqsd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// invalid expects a refusal whose details name the field.
func (s *specSession) invalid(want cbqs.Code, body cbqs.RequestBody, field string) {
	s.t.Helper()
	same(s.t, fmt.Sprintf("the details for %+v", body), field, string(s.refused(want, body).Details))
}

// TestConformRequests checks the rules of §8, §9.2, §11 and §13 that do not depend on time.
func TestConformRequests(t *testing.T) {
	b := newSpecBroker(t, nil)
	for name, f := range map[string]func(*testing.T, *specStream){
		"verbs": specVerbTable, "lanes": specLaneRules, "cursors": specCursors, "subscriptions": specSubscriptions,
		"group configs": specGroupConfigs, "group updates": specGroupUpdates, "settings": specSettings, "sizes": specSizes,
		"messages": specMessages, "progress": specProgress,
	} {
		b.run(t, name, f)
	}
}

func specVerbTable(t *testing.T, st *specStream) {
	const consume, replay, groups, lanes = cbqs.VerbConsume, cbqs.VerbReplay, cbqs.VerbGroupAdmin, cbqs.VerbLaneAdmin
	c := st.group()
	for bit := range 8 {
		s := st.stranger(withVerbs(1 << bit))
		for request, verbs := range map[cbqs.RequestBody]cbqs.Verbs{
			&cbqs.Append{}: cbqs.VerbAppend, &cbqs.CreateLane{}: lanes, &cbqs.CloseLane{}: lanes, &cbqs.ListLanes{}: consume | replay | lanes,
			&cbqs.CreateGroup{}: groups, &cbqs.UpdateGroup{}: groups, &cbqs.DeleteGroup{}: groups, &cbqs.GetGroup{}: consume | groups,
			replayFrom(1): replay, specCursor(cbqs.AnyScope(), cbqs.Start{}): consume | replay, specJoin(c): consume,
			&cbqs.CloseSubscription{}: 0xff, &cbqs.Credit{}: 0xff, &cbqs.GetCheckpoint{}: consume | replay,
			&cbqs.Ack{}: cbqs.VerbAcknowledge, &cbqs.Nack{}: cbqs.VerbAcknowledge, &cbqs.Extend{}: cbqs.VerbAcknowledge,
			&cbqs.Reject{}: cbqs.VerbAcknowledge, &cbqs.SetStreamSettings{}: cbqs.VerbStreamAdmin,
			&cbqs.GetStreamSettings{}: consume | replay | groups | lanes | cbqs.VerbStreamAdmin,
		} {
			if got := s.code(request); (got == cbqs.VerbDenied) != (verbs&(1<<bit) == 0) {
				t.Errorf("%T %+v with bit %d: %v", request, request, bit, got)
			}
		}
	}
}

func specLaneRules(t *testing.T, st *specStream) {
	list := func(s *specSession, after *uint64, limit uint32) *cbqs.Lanes {
		return specAs[*cbqs.Lanes](t, s.ok(&cbqs.ListLanes{AfterLaneID: after, Limit: limit}))
	}
	lane := func(id uint64, status cbqs.Status) cbqs.Lane {
		return cbqs.Lane{StreamID: st.ID, LaneID: id, Status: status}
	}
	if got := list(st.specSession, nil, 256); len(got.Lanes) != 0 || got.NextAfterLaneID != nil {
		t.Errorf("a new stream lists %+v", got)
	}
	st.refused(cbqs.PageLimitInvalid, &cbqs.ListLanes{Limit: 257})
	same(t, "ids", []uint64{1, 2, 3, 4}, []uint64{st.lane(), st.lane(), st.lane(), st.lane()})
	st.put(2, "kept")
	st.ok(&cbqs.CloseLane{LaneID: 2})
	st.refused(cbqs.LaneClosed, &cbqs.Append{LaneID: 2})
	st.take(st.subscribe(specCursor(cbqs.ScopeOf(2), cbqs.At(1))), 1)

	two := uint64(2)
	same(t, "page 1", &cbqs.Lanes{Lanes: []cbqs.Lane{lane(1, cbqs.Active), lane(2, cbqs.Closed)}, NextAfterLaneID: &two},
		list(st.specSession, nil, 2))
	same(t, "page 2", &cbqs.Lanes{Lanes: []cbqs.Lane{lane(3, cbqs.Active), lane(4, cbqs.Active)}}, list(st.specSession, &two, 3))
	narrow := st.stranger(withLanes(0, 4, 5))
	same(t, "the scope comes before the limit", []cbqs.Lane{lane(4, cbqs.Active)}, list(narrow, nil, 1).Lanes)
	narrow.refused(cbqs.LaneScopeTooNarrow, &cbqs.CreateLane{})
	narrow.refused(cbqs.LaneNotFound, &cbqs.Append{LaneID: 5})
	narrow.put(st.stranger(withGroup(1)).lane(), "a scope may name a later lane")
	narrow.group() // a narrow scope of lanes may create groups in them
}

func specCursors(t *testing.T, st *specStream) {
	a, b := st.lane(), st.lane()
	for i, lane := range []uint64{0, a, b, a} {
		same(t, "one order for all lanes", uint64(i+1), st.put(lane, "the same payload"))
	}
	s := st.stranger(withLanes(0, a))
	s.refused(cbqs.LaneScopeDenied, replayFrom(1))
	s.refused(cbqs.LaneScopeDenied, specCursor(cbqs.ScopeOf(a, b), cbqs.At(1)))
	cursors := map[cbqs.ID][]uint64{
		s.subscribe(specCursor(cbqs.ScopeOf(a), cbqs.At(2))):      {2, 4, 6, 8},
		s.subscribe(specCursor(cbqs.ScopeOf(0, a), cbqs.At(1))):   {1, 2, 4, 6, 7, 8},
		s.subscribe(specCursor(cbqs.ScopeOf(0, a), cbqs.Start{})): {6, 7, 8},
		s.subscribe(specCursor(cbqs.ScopeOf(0, a), cbqs.At(7))):   {7, 8},
	}
	for _, lane := range []uint64{b, a, 0, a} {
		st.put(lane, "later")
	}
	for cursor, sequences := range cursors {
		for _, sequence := range sequences {
			s.take(cursor, sequence)
		}
	}
}

func specProgress(t *testing.T, st *specStream) {
	lane := st.lane()
	st.put(lane, "a")
	st.put(0, "b")
	progress := func(sub cbqs.ID) *cbqs.CursorProgress {
		return specAs[*cbqs.CursorProgress](t, st.ok(&cbqs.GetCursorProgress{SubscriptionID: sub}))
	}
	head, waiting := st.subscribe(specCursor(cbqs.ScopeOf(lane), cbqs.Start{})), specCursor(cbqs.ScopeOf(lane), cbqs.At(1))
	same(t, "at the head", &cbqs.CursorProgress{SubscriptionID: head, LaneID: lane, ScannedThrough: 2}, progress(head))
	st.ok(waiting)
	same(t, "without credit", 0, progress(waiting.SubscriptionID).ScannedThrough)
}

// §11.1: a refusal must not reveal whether a lane or group outside the grant exists.
func specMessages(t *testing.T, st *specStream) {
	c := specConfig(func(c *cbqs.GroupConfig) { c.LaneID, c.GroupID = 1, 1 })
	moved := c
	moved.LaneID = 0
	sessions := []*specSession{st.stranger(withVerbs(0)), st.stranger(withLanes(0))}
	refusals := func() (out []cbqs.Error) {
		for _, s := range sessions {
			for _, request := range []cbqs.RequestBody{&cbqs.Append{LaneID: 1}, &cbqs.CloseLane{LaneID: 1}, specJoin(c), specJoin(moved),
				&cbqs.GetGroup{LaneID: 1, GroupID: 1}, &cbqs.GetGroup{GroupID: 1}, &cbqs.DeleteGroup{GroupID: 1},
				&cbqs.UpdateGroup{Config: c}, &cbqs.UpdateGroup{Config: moved}} {
				out = append(out, specAs[*cbqs.ErrorFrame](t, s.answer(s.send(request))).Err)
			}
		}
		return out
	}
	before := refusals()
	st.group(func(c *cbqs.GroupConfig) { c.LaneID = st.lane() })
	same(t, "with the lane and the group", before, refusals())
}

func specSubscriptions(t *testing.T, st *specStream) {
	open := replayFrom(1)
	sub := open.SubscriptionID
	st.ok(open)
	for _, other := range []*specSession{st.stranger(withVerbs(cbqs.VerbAppend)), st.open(st.grant, st.key)} {
		other.refused(cbqs.SubscriptionNotYours, &cbqs.Credit{SubscriptionID: sub, Bytes: 1 << 20})
		other.refused(cbqs.SubscriptionNotYours, &cbqs.CloseSubscription{SubscriptionID: sub})
	}
	st.put(0, "abc", "def")
	short := st.wait(func(f cbqs.ServerFrame) bool { _, ok := f.(*cbqs.DeliveryState); return ok })
	same[cbqs.ServerFrame](t, "without credit", &cbqs.DeliveryState{SessionID: st.id, SubscriptionID: sub, NeededBytes: 123}, short)
	st.ok(&cbqs.Credit{SubscriptionID: sub, Bytes: 2*123 - 1})
	st.take(sub, 1)
	st.quiet(sub)
	st.ok(&cbqs.Credit{SubscriptionID: sub, Bytes: 1}) // responses have used no credit
	st.take(sub, 2)
	st.ok(&cbqs.Credit{SubscriptionID: sub, Bytes: 1 << 20})
	st.ok(&cbqs.CloseSubscription{SubscriptionID: sub})
	st.put(0, "ghi")
	st.quiet(sub)
}

func specSettings(t *testing.T, st *specStream) {
	type S = cbqs.StreamSettings
	top := S{RetentionMS: 604_800_000, RetainedBytesLimit: 1 << 30, MaxMessageBytes: 1 << 18, MaxAppendBytesPerSec: 1 << 20,
		MaxDeliveredBytesPerSec: 1 << 22}
	same(t, "defaults", top, st.settings())
	for field, edits := range map[string][2]func(*S){
		"retention_ms":                {func(s *S) { s.RetentionMS = 0 }, func(s *S) { s.RetentionMS++ }},
		"retained_bytes_limit":        {func(s *S) { s.RetainedBytesLimit = 0 }, func(s *S) { s.RetainedBytesLimit++ }},
		"max_message_bytes":           {func(s *S) { s.MaxMessageBytes = 0 }, func(s *S) { s.MaxMessageBytes++ }},
		"max_append_bytes_per_sec":    {func(s *S) { s.MaxAppendBytesPerSec = 0 }, func(s *S) { s.MaxAppendBytesPerSec++ }},
		"max_delivered_bytes_per_sec": {func(s *S) { s.MaxDeliveredBytesPerSec = 0 }, func(s *S) { s.MaxDeliveredBytesPerSec++ }},
	} {
		for _, edit := range edits {
			s := top
			edit(&s)
			st.invalid(cbqs.SettingsInvalid, &cbqs.SetStreamSettings{Settings: s}, field)
		}
	}
	st.ok(&cbqs.SetStreamSettings{Settings: top})
	lower := S{RetentionMS: 1000, RetainedBytesLimit: 2000, MaxMessageBytes: 3000, MaxAppendBytesPerSec: 4000, MaxDeliveredBytesPerSec: 5000}
	st.ok(&cbqs.SetStreamSettings{Settings: lower})
	same(t, "settings", lower, st.stranger().settings())
	st.invalid(cbqs.GroupConfigInvalid, &cbqs.CreateGroup{Config: specConfig()}, "record_deadline_ms")
}

func specSizes(_ *testing.T, st *specStream) {
	st.set(func(s *cbqs.StreamSettings) { s.MaxMessageBytes = 10 })
	for grant, bound := range map[uint32]int{0: 0, 5: 5, 20: 10} {
		s := st.stranger(func(g *cbqs.Grant) { g.MaxMessageBytes = grant })
		s.put(0, strings.Repeat("a", bound))
		s.refused(cbqs.MessageTooLarge, &cbqs.Append{Payload: make([]byte, bound+1)})
	}
}

// §6.2: what a suspended account may and may not do.
func TestConformSuspension(t *testing.T) {
	b := newSpecBroker(t, nil)
	b.run(t, "in a session", specSuspended)
	b.run(t, "rent that is due and not settled", func(t *testing.T, st *specStream) {
		a := st.Snapshot().Account
		b.Chain.Advance(a.LastSettledBlock + a.Balance.Lo/a.RatePerBlock.Lo - b.Chain.Height())
		b.Refresh()
		st.put(0, "the last block that is paid")
		b.Chain.Advance(1)
		b.Refresh()
		same(t, "the flag", false, st.Snapshot().Account.Suspended)
		st.refused(cbqs.AccountSuspended, &cbqs.Append{})
	})
}

func specSuspended(t *testing.T, st *specStream) {
	c, spare := st.group(func(c *cbqs.GroupConfig) { c.MaxInFlight, c.MaxInFlightPerHolder, c.MaxAttempts = 4, 4, 2 }), st.group()
	sub, lane := st.subscribe(specJoin(c)), st.lane()
	st.put(0, "1", "2", "3", "4", "5")
	leases := []cbqs.ID{st.lease(sub, 1), st.lease(sub, 2), st.lease(sub, 3), st.lease(sub, 4)}
	raised := c
	raised.RecordDeadlineMS++
	creating := []cbqs.RequestBody{&cbqs.Append{}, &cbqs.CreateLane{}, &cbqs.CreateGroup{Config: specConfig()},
		&cbqs.SetStreamSettings{Settings: st.settings()}, &cbqs.UpdateGroup{Config: raised}}

	st.Suspend()
	for _, request := range append(creating, &cbqs.Extend{Lease: leases[0], ExtendMS: 1}) {
		st.refused(cbqs.AccountSuspended, request)
	}
	same(t, "a new session", cbqs.AccountSuspended, st.try(st.Grant()))
	c.MaxInFlight++
	for _, request := range []cbqs.RequestBody{
		&cbqs.Ack{Lease: leases[0]}, &cbqs.Reject{Lease: leases[1]}, &cbqs.Nack{Lease: leases[2]}, &cbqs.UpdateGroup{Config: c},
		&cbqs.DeleteGroup{GroupID: spare.GroupID}, &cbqs.CloseLane{LaneID: lane}, &cbqs.GetCheckpoint{},
	} {
		st.ok(request)
	}
	st.take(st.subscribe(replayFrom(5)), 5) // reads are the provider's choice, and this one serves them
	for range 3 {
		st.quiet(sub)
		st.broker.Advance(specVisibility + time.Second)
	}

	st.Revive()
	st.lease(sub, 3) // the whole suspension has cost one attempt
	st.lease(sub, 4)
	st.ok(&cbqs.Extend{Lease: st.lease(sub, 5), ExtendMS: 1})
	for _, request := range creating {
		st.ok(request)
	}
}
