//go:build integration

package cbqsd_test

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// receipts walks from the latest checkpoint to the genesis, and returns them oldest first.
func (s *specSession) receipts() []*cbqs.Receipt {
	s.t.Helper()
	all := []*cbqs.Receipt{s.receipt(nil)}
	for all[0].PreviousCheckpoint != cbqs.Genesis(s.grant.ChainInstanceID, s.grant.StreamID) {
		r := s.receipt(&all[0].PreviousCheckpoint)
		same(s.t, "the id", all[0].PreviousCheckpoint, r.ID())
		all = slices.Insert(all, 0, r)
	}
	return all
}

// audit recomputes the chain of §10 from a replay, and returns the payloads.
func (st *specStream) audit() (payloads []string) {
	st.t.Helper()
	cursor, last, provider := st.subscribe(replayFrom(1)), &cbqs.Receipt{}, st.Snapshot().Provider
	for _, r := range st.receipts() {
		if r.FirstSequence != last.LastSequence+1 || r.LastSequence < r.FirstSequence || r.CommittedAtMS < last.CommittedAtMS ||
			r.SnapshotHeight < last.SnapshotHeight || r.StreamID != st.ID || r.Verify(&provider) != cbqs.Valid {
			st.t.Fatalf("%+v after %+v", r, last)
		}
		var digests []cbqs.ID
		for sequence := r.FirstSequence; sequence <= r.LastSequence; sequence++ {
			d := st.take(cursor, sequence)
			digests, payloads = append(digests, cbqs.RecordDigest(d.Header, d.Payload)), append(payloads, string(d.Payload))
		}
		same(st.t, "records_digest", r.RecordsDigest, cbqs.RecordsDigest(digests))
		last = r
	}
	return payloads
}

// restart replaces the writer, and opens the session anew.
func (st *specStream) restart() {
	st.t.Helper()
	st.broker.server.Stop()
	st.broker.server = st.broker.Serve()
	st.specSession = st.broker.connect(st.t).open(st.grant, st.key)
}

// §10 and clause 6.
func TestConformCheckpoints(t *testing.T) {
	b := newSpecBroker(t, map[string]uint64{"commit_batch_max_records": 7})
	b.run(t, "every acknowledged record is attested", func(t *testing.T, st *specStream) {
		st.refused(cbqs.CheckpointNotFound, &cbqs.GetCheckpoint{})
		lane, other := st.lane(), b.connect(t).open(st.Grant())
		want := make([]string, 120)
		for round := range 3 {
			sent := map[cbqs.ID]string{}
			by := map[cbqs.ID]*specSession{}
			for i := range 40 {
				s, payload := []*specSession{st.specSession, other}[i%2], fmt.Sprint("\x00\xffNATS/1.0\r\n", round, i)
				id := s.send(&cbqs.Append{LaneID: uint64(i%3%2) * lane, Payload: []byte(payload)})
				sent[id], by[id] = payload, s
			}
			for id, payload := range sent {
				sequence := specAs[*cbqs.Appended](t, specAs[*cbqs.Response](t, by[id].answer(id)).Body).Sequence
				if want[sequence-1] = payload; st.receipt(nil).LastSequence < sequence {
					t.Errorf("record %d is acknowledged and has no receipt", sequence)
				}
			}
			b.Advance(-time.Second) // a clock that is set back
		}
		same(t, "payloads", want, st.audit())
		for _, r := range st.receipts() {
			if r.LastSequence-r.FirstSequence >= 7 {
				t.Errorf("a batch from %d to %d", r.FirstSequence, r.LastSequence)
			}
		}
		id, neighbour := st.receipt(nil).ID(), b.stream(t)
		neighbour.put(0, "a")
		neighbour.refused(cbqs.CheckpointNotFound, &cbqs.GetCheckpoint{CheckpointID: &id})
	})
	b.run(t, "a retry is a second record", func(t *testing.T, st *specStream) {
		request := &cbqs.Request{RequestID: cbqstest.NewID(), SessionID: st.id, Body: &cbqs.Append{Payload: []byte("a")}}
		for range 2 {
			st.raw.Send(request)
			st.answer(request.RequestID)
		}
		same(t, "payloads", []string{"a", "a"}, st.audit())
	})
	b.run(t, "a new writer continues, and issues no id again", func(t *testing.T, st *specStream) {
		st.ok(&cbqs.CloseLane{LaneID: st.lane()})
		c := st.group()
		lease := st.lease(st.subscribe(specJoin(c)), st.put(0, "a"))
		st.ok(&cbqs.DeleteGroup{GroupID: st.group().GroupID})
		st.restart()
		same(t, "lane, group, sequence", []uint64{2, 3, 2}, []uint64{st.lane(), st.group().GroupID, st.put(0, "b")})
		st.ok(&cbqs.Ack{Lease: lease})
		same(t, "payloads", []string{"a", "b"}, st.audit())
	})
}

// §10 and §17: while a commit cannot finish, its record is neither acknowledged nor served, and the broker is not ready.
func TestConformStalledCommit(t *testing.T) {
	b := newSpecBroker(t, nil)
	st := b.stream(t)
	cursor := st.subscribe(replayFrom(1))
	st.take(cursor, st.put(0, "stored"))
	specProbe(t, b, "/readyz", http.StatusOK, "")
	b.StopServer(0)
	defer b.StartServer(0)
	st.send(&cbqs.Append{Payload: []byte("waiting")})
	// Check Ready directly: the probe gives no reason, and the lost connection alone would make it fail.
	natstest.Until(t, "the commit counts as stalled", func() bool { return strings.Contains(fmt.Sprint(b.server.Ready()), "commit") })
	specProbe(t, b, "/readyz", http.StatusServiceUnavailable, "")
	st.ok(&cbqs.Credit{SubscriptionID: cursor})
	same(t, "frames", 0, len(st.kept))
}

// rotate gives the provider another key on the chain.
func (st *specStream) rotate(key ed25519.PrivateKey) {
	st.t.Helper()
	natstest.OK(st.t, st.broker.Chain.Submit(st.broker.Provider, &cbqs.UpdateProvider{SigningKey: new(cbqs.KeyOf(key))}).Err)
	st.broker.Refresh()
}

// §10: the three verdicts, on receipts that the broker signed under three keys.
func TestConformKeyRotation(t *testing.T) {
	keys := []ed25519.PrivateKey{cbqstest.NewKey(), cbqstest.NewKey()}
	b := newSpecBroker(t, nil, func(c *cbqstest.Config) { c.Keys = append(c.Keys, keys...) })
	st := b.stream(t)
	verdicts := func(edit func(*cbqs.Receipt)) (out []cbqs.Verdict) {
		provider := st.Snapshot().Provider
		for _, r := range st.receipts() {
			edit(r)
			out = append(out, r.Verify(&provider))
		}
		return out
	}
	st.put(0, "first key")
	for i, want := range [][]cbqs.Verdict{{cbqs.Valid, cbqs.Valid}, {cbqs.Unverifiable, cbqs.Valid, cbqs.Valid}} {
		st.rotate(keys[i])
		st.put(0, "next key")
		r := st.receipt(nil)
		same(t, "signed by the new key", true, cbqs.KeyOf(keys[i]).Verify(r.ID(), r.Signature))
		same(t, "verdicts", want, verdicts(func(*cbqs.Receipt) {}))
	}
	same(t, "another digest", []cbqs.Verdict{cbqs.Unverifiable, cbqs.Invalid, cbqs.Invalid},
		verdicts(func(r *cbqs.Receipt) { r.RecordsDigest[0]++ }))
	same(t, "another provider, with a good signature", cbqs.Invalid,
		verdicts(func(r *cbqs.Receipt) { r.Provider[0]++; r.Sign(keys[1]) })[2])

	specProbe(t, b, "/statusz", http.StatusOK, `"status":"healthy"`)

	// Without the current key, the broker cannot sign a valid receipt, so it acknowledges nothing.
	st.rotate(cbqstest.NewKey())
	same(t, "the message of Internal", "", st.refused(cbqs.Internal, &cbqs.Append{}).Message)
	same(t, "the last sequence", 3, st.receipt(nil).LastSequence)
	specProbe(t, b, "/statusz", http.StatusOK, `"signing_key_missing":1`)
	specProbe(t, b, "/statusz", http.StatusOK, `"status":"unhealthy"`)
	specProbe(t, b, "/readyz", http.StatusOK, "")
}

// §12. A record counts its header of 41 bytes and its payload, and a receipt 245 bytes.
func TestConformRetention(t *testing.T) {
	const record, receipt = 41 + 59, 245
	b := newSpecBroker(t, map[string]uint64{"commit_batch_max_records": 3})
	batch := slices.Repeat([]string{strings.Repeat("a", 59)}, 3)
	b.run(t, "bytes", func(t *testing.T, st *specStream) {
		st.put(0, batch...)
		st.put(0, batch...)
		receipts := st.receipts() // two to six, by how fast the disk is
		for floor := uint64(1); floor <= 6; floor++ {
			kept := slices.DeleteFunc(slices.Clone(receipts), func(r *cbqs.Receipt) bool { return r.LastSequence < floor })
			size := (7-floor)*record + uint64(len(kept))*receipt
			st.keep(size)
			same(t, fmt.Sprint("the floor at ", size, " bytes"), floor, st.floor())
			for _, r := range receipts {
				id := r.ID()
				same(t, fmt.Sprint("the receipt up to ", r.LastSequence, " at the floor ", floor), slices.Contains(kept, r),
					st.code(&cbqs.GetCheckpoint{CheckpointID: &id}) == 0)
			}
			st.keep(size - 1)
			same(t, fmt.Sprint("the floor at ", size-1, " bytes"), floor+1, st.floor())
		}
		st.refused(cbqs.CheckpointNotFound, &cbqs.GetCheckpoint{})
		st.keep(1 << 20)
		same(t, "the floor after the limit grew", 7, st.floor())
		st.put(0, batch...)
		st.take(st.subscribe(replayFrom(7)), 7)
	})
	b.run(t, "an append evicts, and is not refused", func(t *testing.T, st *specStream) {
		st.keep(2*record + receipt)
		st.put(0, batch...)
		st.put(0, batch...)
		if r := st.receipt(nil); r.FirstSequence <= 5 {
			same(t, "floor", 5, st.floor())
		}
	})
	b.run(t, "age", func(t *testing.T, st *specStream) {
		st.set(func(s *cbqs.StreamSettings) { s.RetentionMS = specMS(10 * time.Minute) })
		for _, floor := range []uint64{1, 4} {
			st.put(0, batch...)
			b.Advance(6 * time.Minute)
			same(t, "floor", floor, st.floor())
		}
		floor, _ := st.refused(cbqs.CursorTooOld, &cbqs.CreateGroup{Config: specConfig(func(c *cbqs.GroupConfig) {
			c.Start, c.RecordDeadlineMS = cbqs.At(3), 1
		})}).Floor()
		same(t, "the floor for a group", 4, floor)
		st.set(func(s *cbqs.StreamSettings) { s.RetentionMS = specMS(5 * time.Minute) })
		st.set(func(s *cbqs.StreamSettings) { s.RetentionMS = specMS(time.Hour) })
		same(t, "the floor after a short retention", 7, st.floor())
	})
	b.run(t, "the floor overtakes a cursor", func(t *testing.T, st *specStream) {
		open := replayFrom(1)
		st.ok(open)
		st.put(0, batch...)
		st.keep(1)
		floor, _ := st.ended(cbqs.CursorTooOld).Floor()
		same(t, "floor", 4, floor)
	})
	b.run(t, "cycles go with their records", func(t *testing.T, st *specStream) {
		sub := st.subscribe(specJoin(st.group(func(c *cbqs.GroupConfig) { c.MaxInFlight, c.MaxInFlightPerHolder = 1, 1 })))
		st.put(0, batch...)
		acked := st.lease(sub, 1)
		st.ok(&cbqs.Ack{Lease: acked})
		rejected := st.lease(sub, 2)
		st.ok(&cbqs.Reject{Lease: rejected})
		held := st.lease(sub, 3)
		st.put(0, batch...)
		receipts := uint64(len(st.receipts()))
		st.keep(6*record + receipts*receipt - 1)
		st.refusedLease(cbqs.LeaseStale, acked)
		st.refusedLease(cbqs.DeliveryTerminal, rejected)
		st.keep(1)
		st.keep(1 << 20)
		st.refusedLease(cbqs.LeaseStale, rejected)
		st.refusedLease(cbqs.LeaseStale, held)
		st.put(0, batch...)
		st.lease(sub, 7) // the evicted lease has freed its slot
	})
	b.run(t, "the floor and the chain outlast the writer", func(t *testing.T, st *specStream) {
		st.put(0, batch...)
		last := st.receipt(nil).ID()
		st.keep(1)
		st.keep(1 << 20)
		st.restart()
		same(t, "floor", 4, st.floor())
		st.put(0, batch...)
		r := st.receipt(nil)
		for r.FirstSequence > 4 {
			r = st.receipt(&r.PreviousCheckpoint)
		}
		same(t, "the link over the seam", last, r.PreviousCheckpoint)
	})
}
