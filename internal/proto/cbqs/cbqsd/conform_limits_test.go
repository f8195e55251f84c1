//go:build integration

package cbqsd_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// §13. CIP-39 defines no rate window, so each case sends a burst far above the rate, and a control stays below it.
func TestConformRates(t *testing.T) {
	b := newSpecBroker(t, nil)
	const rate = 1200
	good, lost := &cbqs.Append{Payload: make([]byte, 108)}, &cbqs.Append{LaneID: 9, Payload: make([]byte, 108)} // 120 bytes each
	slow := func(st *specStream) { st.set(func(s *cbqs.StreamSettings) { s.MaxAppendBytesPerSec = rate }) }
	times := func(n int, r ...cbqs.RequestBody) []cbqs.RequestBody { return slices.Repeat(r, n) }
	b.run(t, "under the rate", func(t *testing.T, st *specStream) {
		slow(st)
		b.Advance(2 * time.Second)
		same(t, "answers", map[cbqs.Code]int{0: 10}, specBurst(times(10, good), st.specSession))
	})
	b.run(t, "the request counts, not the payload", func(t *testing.T, st *specStream) {
		slow(st)
		specLimited(t, specBurst(times(2000, &cbqs.Append{}), st.specSession))
		b.Advance(time.Minute)
		st.ok(good)
	})
	b.run(t, "refused appends count", func(t *testing.T, st *specStream) {
		slow(st)
		got := specBurst(times(10, append(times(30, lost), good)...), st.specSession)
		if got[0] == 10 || got[cbqs.RateLimited] == 0 {
			t.Errorf("answers: %v", got)
		}
	})
	b.run(t, "a stream has one budget", func(t *testing.T, st *specStream) {
		slow(st)
		var sessions []*specSession
		for range 20 {
			sessions = append(sessions, b.connect(t).open(st.Grant()))
		}
		specLimited(t, specBurst(times(9, good), sessions...))
	})
	b.run(t, "a holder has one budget", func(t *testing.T, st *specStream) {
		limit := func(g *cbqs.Grant) { g.MaxAppendBytesPerSec = rate }
		var oneHolder, different []*specSession
		for range 20 {
			oneHolder, different = append(oneHolder, st.again(limit)), append(different, st.stranger(limit))
		}
		specLimited(t, specBurst(times(9, good), oneHolder...))
		same(t, "twenty holders", map[cbqs.Code]int{0: 180}, specBurst(times(9, good), different...))
	})
	b.run(t, "responses count as delivered", specDeliveredRate)
	b.run(t, "all subscriptions share the delivered rate", func(t *testing.T, st *specStream) {
		const rate, size = 40_000, 2120
		st.put(0, slices.Repeat([]string{string(make([]byte, size-120))}, 10)...)
		st.set(func(s *cbqs.StreamSettings) { s.MaxDeliveredBytesPerSec = rate })
		began, cursors := time.Now(), map[cbqs.ID]*specSession{}
		for range 3 {
			s := b.connect(t).open(st.Grant())
			cursors[s.subscribe(replayFrom(1))] = s
		}
		for cursor, s := range cursors {
			for i := range uint64(10) {
				s.take(cursor, i+1)
			}
		}
		if took := time.Since(began); 30*size > rate*(took.Seconds()+1) {
			t.Errorf("%d bytes in %v", 30*size, took)
		}
	})
}

// specBurst sends the requests in each session before it reads, and counts the answers by code.
func specBurst(requests []cbqs.RequestBody, sessions ...*specSession) map[cbqs.Code]int {
	ids := make([][]cbqs.ID, len(sessions))
	for i, s := range sessions {
		for _, r := range requests {
			ids[i] = append(ids[i], s.send(r))
		}
	}
	codes := map[cbqs.Code]int{}
	for i, s := range sessions {
		for _, id := range ids[i] {
			codes[specCode(s.answer(id))]++
		}
	}
	return codes
}

func specLimited(t *testing.T, codes map[cbqs.Code]int) {
	t.Helper()
	if codes[0] == 0 || codes[cbqs.RateLimited] == 0 || len(codes) != 2 {
		t.Errorf("answers: got %v, want some served and the others RateLimited", codes)
	}
}

func specDeliveredRate(t *testing.T, st *specStream) {
	const rate, requests, size = 4000, 100, 86
	st.set(func(s *cbqs.StreamSettings) { s.MaxDeliveredBytesPerSec = rate })
	began := time.Now()
	codes := specBurst(slices.Repeat([]cbqs.RequestBody{&cbqs.GetStreamSettings{}}, requests), st.specSession)
	took := time.Since(began)
	if float64(codes[0]*size) > rate*(took.Seconds()+1) {
		t.Errorf("%d responses in %v", codes[0], took)
	}
	notices := codes[cbqs.RateLimited]
	for _, f := range st.kept {
		if specCode(f) == cbqs.RateLimited {
			notices++
		}
	}
	if most := int(took.Seconds()) + 2; notices > most || notices == 0 && took < 1200*time.Millisecond {
		t.Errorf("%d frames RateLimited in %v, want one for each exhaustion", notices, took)
	}
	st.broker.Advance(time.Minute)
	st.put(0, "the session lives on")
}

// TestConformLimits checks the limits of §15 that a broker enforces, and when a change takes effect.
func TestConformLimits(t *testing.T) {
	b := newSpecBroker(t, map[string]uint64{"max_lanes_per_stream": 2, "max_groups_per_stream": 2, "max_lane_creates_per_min": 3,
		"max_group_creates_per_min": 3, "max_sessions_per_connection": 2, "max_subscriptions_per_connection": 2,
		"max_subscription_credit_bytes": 250})
	b.run(t, "lanes", func(t *testing.T, st *specStream) {
		st.lane()
		st.lane()
		st.refused(cbqs.LaneLimitExceeded, &cbqs.CreateLane{})
		st.ok(&cbqs.CloseLane{LaneID: 1})
		st.ok(&cbqs.CloseLane{LaneID: st.lane()})
		b.connect(t).open(st.Grant()).refused(cbqs.RateLimited, &cbqs.CreateLane{})
		b.Advance(time.Minute)
		same(t, "lane", 4, st.lane())
	})
	b.run(t, "groups", func(t *testing.T, st *specStream) {
		st.group()
		st.group()
		st.refused(cbqs.GroupLimitExceeded, &cbqs.CreateGroup{Config: specConfig()})
		st.ok(&cbqs.DeleteGroup{GroupID: 1})
		st.ok(&cbqs.DeleteGroup{GroupID: st.group().GroupID})
		b.connect(t).open(st.Grant()).refused(cbqs.RateLimited, &cbqs.CreateGroup{Config: specConfig()})
		b.Advance(time.Minute)
		same(t, "group", 4, st.group().GroupID)
	})
	b.run(t, "sessions and subscriptions", func(t *testing.T, st *specStream) {
		second := st.stranger()
		same(t, "a third session", cbqs.SessionLimitExceeded, st.try(st.Grant()))
		first := st.subscribe(replayFrom(1))
		second.ok(replayFrom(1))
		second.refused(cbqs.SubscriptionLimitExceeded, replayFrom(1))
		b.connect(t).open(st.Grant()).ok(replayFrom(1))
		st.ok(&cbqs.CloseSubscription{SubscriptionID: first})
		second.ok(replayFrom(1))
	})
	b.run(t, "credit saturates", func(_ *testing.T, st *specStream) {
		sub := st.subscribe(replayFrom(1))
		st.put(0, "", "", "") // 120 bytes each
		st.take(sub, 1)
		st.take(sub, 2)
		st.quiet(sub)
		st.ok(&cbqs.Credit{SubscriptionID: sub, Bytes: 110})
		st.take(sub, 3)
	})
	b.run(t, "a ceiling binds the next write only", func(t *testing.T, st *specStream) {
		c, settings := st.group(), st.settings()
		st.ok(&cbqs.SetStreamSettings{Settings: settings})
		b.SetParam("cbqs.max_message_bytes", 1)
		b.SetParam("cbqs.visibility_ms", 1)
		st.ok(&cbqs.Extend{Lease: st.lease(st.subscribe(specJoin(c)), st.put(0, "long")), ExtendMS: specMS(specVisibility)})
		st.invalid(cbqs.SettingsInvalid, &cbqs.SetStreamSettings{Settings: settings}, "max_message_bytes")
		st.invalid(cbqs.GroupConfigInvalid, &cbqs.CreateGroup{Config: specConfig()}, "max_visibility_ms")
		same(t, "the settings of a new stream", 1, b.stream(t).settings().MaxMessageBytes)
	})
}
