//go:build integration

package cbqsd_test

import (
	"math"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// §9.2. After the clock has moved, a new record wakes the group. Since a group leases the lowest sequence first, the order of
// deliveries then shows which older records came back.
func TestConformLeases(t *testing.T) {
	b := newSpecBroker(t, nil)
	b.run(t, "a lease is its holder's", func(t *testing.T, st *specStream) {
		lease := st.lease(st.subscribe(specJoin(st.group())), st.put(0, "a"))
		st.stranger().refusedLease(cbqs.LeaseNotYours, lease)
		st.refusedLease(cbqs.LeaseStale, cbqstest.NewID())
		st.open(b.Stream(t).GrantTo(st.key)).refusedLease(cbqs.LeaseStale, lease)
		b.connect(t).open(st.GrantTo(st.key)).ok(&cbqs.Ack{Lease: lease}) // another grant, session and connection
		st.refusedLease(cbqs.DeliveryTerminal, lease)
	})
	b.run(t, "scopes intersect", func(t *testing.T, st *specStream) {
		lane := st.lane()
		c := st.group(func(c *cbqs.GroupConfig) { c.LaneID = lane })
		st.put(0, "another lane")
		lease := st.lease(st.subscribe(specJoin(c)), st.put(lane, "a"))
		st.again(withLanes(0, 2), withGroup(c.GroupID)).refusedLease(cbqs.LaneScopeDenied, lease)
		st.again(withLanes(lane), withGroup(c.GroupID+1)).refusedLease(cbqs.GroupScopeDenied, lease)
		st.again(withLanes(lane), withGroup(c.GroupID)).ok(&cbqs.Ack{Lease: lease})
	})
	b.run(t, "every group gets every record", func(t *testing.T, st *specStream) {
		first, second := st.subscribe(specJoin(st.group())), st.subscribe(specJoin(st.group()))
		st.ok(&cbqs.Reject{Lease: st.lease(first, st.put(0, "a"))})
		st.ok(&cbqs.Ack{Lease: st.lease(second, 1)})
		if d := st.take(st.subscribe(replayFrom(1)), 1); d.Lease != nil || string(d.Payload) != "a" {
			t.Errorf("the replay of a rejected record: %+v", d)
		}
	})
	b.run(t, "a lease expires by itself", func(t *testing.T, st *specStream) {
		st.put(0, "a")
		began := time.Now()
		sub := st.subscribe(specJoin(st.group(func(c *cbqs.GroupConfig) { c.VisibilityTimeoutMS = 200 })))
		if first, second := st.lease(sub, 1), st.lease(sub, 1); first == second || time.Since(began) < 199*time.Millisecond {
			t.Errorf("the second delivery came after %v, or with the same lease", time.Since(began))
		}
	})
	b.run(t, "attempts, in silence", func(_ *testing.T, st *specStream) { specAttempts(st, false) })
	b.run(t, "attempts, with Nack", func(_ *testing.T, st *specStream) { specAttempts(st, true) })
	b.run(t, "Extend", specExtend)
	b.run(t, "in flight", specInFlight)
	b.run(t, "the deadline counts from the commit", func(_ *testing.T, st *specStream) {
		st.put(0, "old")
		b.Advance(2 * specVisibility)
		st.put(0, "young")
		sub := st.subscribe(specJoin(st.group(func(c *cbqs.GroupConfig) { c.RecordDeadlineMS = specMS(specVisibility / 2) })))
		lease := st.lease(sub, 2)
		b.Advance(specVisibility / 2)
		st.refusedLease(cbqs.DeliveryTerminal, lease)
		st.lease(sub, st.put(0, "new"))
	})
	b.run(t, "DeleteGroup", func(t *testing.T, st *specStream) {
		c := st.group()
		sub := st.subscribe(specJoin(c))
		st.put(0, "a", "b")
		acked, held := st.lease(sub, 1), st.lease(sub, 2)
		st.ok(&cbqs.Ack{Lease: acked})
		st.ok(&cbqs.DeleteGroup{GroupID: c.GroupID})
		st.refusedLease(cbqs.LeaseStale, acked)
		st.refusedLease(cbqs.LeaseStale, held)
		st.ended(cbqs.GroupNotFound)
		st.refused(cbqs.GroupNotFound, specJoin(c))
		st.put(0, "c")
		st.quiet(sub)
		st.ok(&cbqs.OpenSubscription{SubscriptionID: sub, Cursor: replayFrom(1).Cursor}) // the id is free again
	})
}

func specAttempts(st *specStream, nack bool) {
	sub := st.subscribe(specJoin(st.group(func(c *cbqs.GroupConfig) { c.MaxAttempts = 2 })))
	mark := func() { st.t.Helper(); st.ok(&cbqs.Ack{Lease: st.lease(sub, st.put(0, "mark"))}) }
	first := st.lease(sub, st.put(0, "a"))
	st.broker.Advance(specVisibility / 2)
	if nack {
		st.ok(&cbqs.Nack{Lease: first})
		st.refusedLease(cbqs.LeaseStale, first)
	}
	mark() // Nack must not release the record early
	st.broker.Advance(specVisibility / 2)
	last := st.put(0, "mark")
	second := st.lease(sub, 1) // the record must come back on time
	st.ok(&cbqs.Ack{Lease: st.lease(sub, last)})
	st.refusedLease(cbqs.LeaseStale, first)
	if nack {
		st.ok(&cbqs.Nack{Lease: second})
		st.refusedLease(cbqs.DeliveryTerminal, second)
	}
	st.broker.Advance(specVisibility)
	mark()
	st.refusedLease(cbqs.DeliveryTerminal, second)
	// Either code is allowed: §14 ranks a superseded lease first, and §9.2 reports a retained cycle as terminal.
	specOneOf(st.t, "the first lease", st.code(&cbqs.Ack{Lease: first}), cbqs.LeaseStale, cbqs.DeliveryTerminal)
}

// The lease is issued at minute 0 for 5 minutes, and may last until minute 15.
func specExtend(_ *testing.T, st *specStream) {
	sub := st.subscribe(specJoin(st.group()))
	lease := st.lease(sub, st.put(0, "a"))
	extend := func(minutes time.Duration) *cbqs.Extend {
		return &cbqs.Extend{Lease: lease, ExtendMS: specMS(minutes * time.Minute)}
	}
	st.refused(cbqs.DelayTooLarge, &cbqs.Extend{Lease: lease, ExtendMS: math.MaxUint64})
	st.broker.Advance(3 * time.Minute)
	st.ok(extend(9)) // until minute 12
	st.broker.Advance(7 * time.Minute)
	st.ok(&cbqs.Ack{Lease: st.lease(sub, st.put(0, "mark"))})
	st.refused(cbqs.DelayTooLarge, extend(6))
	st.ok(extend(3)) // until minute 13: from now, not from the expiry
	st.broker.Advance(3 * time.Minute)
	st.put(0, "mark")
	st.lease(sub, 1)
	st.refusedLease(cbqs.LeaseStale, lease)
}

func specInFlight(_ *testing.T, st *specStream) {
	c := st.group(func(c *cbqs.GroupConfig) { c.MaxInFlight, c.MaxInFlightPerHolder = 3, 2 })
	st.put(0, "1", "2", "3", "4", "5", "6")
	sub := st.subscribe(specJoin(c))
	one, two := st.lease(sub, 1), st.lease(sub, 2)
	twin := st.again()
	twins := twin.subscribe(specJoin(c))
	st.quiet(twins) // the limit applies per holder, across all its grants
	twin.ok(&cbqs.CloseSubscription{SubscriptionID: twins})

	other := st.stranger()
	others := other.subscribe(specJoin(c))
	three := other.lease(others, 3)
	st.quiet(others) // the group is full
	other.ok(&cbqs.CloseSubscription{SubscriptionID: others})
	st.ok(&cbqs.Nack{Lease: one})
	four := st.lease(sub, 4) // the slot is free at once

	c.MaxInFlight = 1 // below the per-holder limit, so it lowers that too
	st.ok(&cbqs.UpdateGroup{Config: c})
	other.ok(&cbqs.Ack{Lease: three})
	st.ok(&cbqs.Reject{Lease: two})
	st.quiet(sub)
	st.ok(&cbqs.Ack{Lease: four})
	st.lease(sub, 5)
	st.quiet(sub)
}

func specGroupConfigs(t *testing.T, st *specStream) {
	type C = cbqs.GroupConfig
	limits := specAs[*cbqs.Settings](t, st.ok(&cbqs.GetStreamSettings{}))
	top := limits.GroupCeilings
	same(t, "ceilings", cbqs.GroupCeilings{MaxVisibilityMS: 900_000, MaxAttempts: 10, MaxInFlight: 4096}, top)
	full := st.group(func(c *C) {
		c.VisibilityTimeoutMS, c.MaxVisibilityMS, c.MaxAttempts = top.MaxVisibilityMS, top.MaxVisibilityMS, top.MaxAttempts
		c.MaxInFlight, c.MaxInFlightPerHolder, c.RecordDeadlineMS = top.MaxInFlight, top.MaxInFlight, limits.Settings.RetentionMS
	})
	for _, row := range []struct {
		field string
		edit  func(*C)
	}{
		{"visibility_timeout_ms", func(c *C) { c.VisibilityTimeoutMS++ }},
		{"max_visibility_ms", func(c *C) { c.MaxVisibilityMS++ }},
		{"max_in_flight", func(c *C) { c.MaxInFlight++ }},
		{"max_in_flight_per_holder", func(c *C) { c.MaxInFlightPerHolder++ }},
		{"max_attempts", func(c *C) { c.MaxAttempts++ }},
		{"record_deadline_ms", func(c *C) { c.RecordDeadlineMS++ }},
	} {
		c := full
		row.edit(&c)
		st.invalid(cbqs.GroupConfigInvalid, &cbqs.UpdateGroup{Config: c}, row.field)
		c.GroupID = 0
		st.invalid(cbqs.GroupConfigInvalid, &cbqs.CreateGroup{Config: c}, row.field)
	}
	st.invalid(cbqs.GroupConfigInvalid, &cbqs.CreateGroup{Config: full}, "group_id")
	same(t, "after the refusals", full, st.stored(full))
}

func specGroupUpdates(t *testing.T, st *specStream) {
	type C = cbqs.GroupConfig
	lane := st.lane()
	st.put(0, "a", "b")
	c := st.stored(st.group(func(c *C) { c.Start = cbqs.Start{} }))
	same(t, "Head", cbqs.At(3), c.Start)
	st.lease(st.subscribe(specJoin(c)), st.put(0, "c"))
	for _, row := range []struct {
		field string
		edit  func(*C)
	}{
		{"start", func(c *C) { c.Start = cbqs.At(1) }},
		{"start", func(c *C) { c.Start = cbqs.Start{} }},
		{"max_in_flight_per_holder", func(c *C) { c.MaxInFlightPerHolder-- }},
		{"lane_id", func(c *C) { c.LaneID = lane }},
	} {
		changed := c
		row.edit(&changed)
		st.invalid(cbqs.GroupConfigInvalid, &cbqs.UpdateGroup{Config: changed}, row.field)
	}
	st.refused(cbqs.GroupNotFound, &cbqs.GetGroup{LaneID: lane, GroupID: c.GroupID})
	st.keep(1) // the start is now below the floor, which only CreateGroup refuses
	c.VisibilityTimeoutMS, c.MaxVisibilityMS, c.MaxInFlight, c.MaxAttempts, c.RecordDeadlineMS = 1, 2, 3, 4, 5
	st.ok(&cbqs.UpdateGroup{Config: c})
	same(t, "the five mutable fields", c, st.stored(c))
}
