//go:build integration

package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var sameRecords = cmp.Options{cmpopts.IgnoreFields(Place{}, "Stored"), cmp.Comparer(bytes.Equal)}

// model keeps every record and receipt, and finds the floor by adding up canonical sizes.
type model struct {
	records  []Record
	receipts []*cbqs.Receipt
	floor    uint64
}

func (m *model) retained() (records []Record, receipts []*cbqs.Receipt, size uint64) {
	records = m.records[m.floor-1:]
	for _, r := range records {
		size += uint64(len(must.Get(cbqs.Encode(&cbqs.RecordHeader{}))) + len(r.Payload))
	}
	for _, r := range m.receipts {
		if r.LastSequence >= m.floor {
			receipts, size = append(receipts, r), size+uint64(len(must.Get(cbqs.Encode(r))))
		}
	}
	return records, receipts, size
}

func (m *model) trim(s cbqs.StreamSettings, nowMS uint64) {
	for ; ; m.floor++ {
		if records, _, size := m.retained(); len(records) == 0 || size <= s.RetainedBytesLimit && nowMS < records[0].CommittedAtMS+s.RetentionMS {
			return
		}
	}
}

func TestLogAgainstModel(t *testing.T) {
	r, random := newRig(t), rand.New(rand.NewPCG(39, 2))
	s, m, durable, split := r.acquire(), &model{floor: 1}, uint64(0), 0
	l := r.log(s, 0)
	for range 150 {
		switch action := random.IntN(12); {
		case action < 6:
			batch := make([]Record, 1+random.IntN(12))
			for i := range batch {
				batch[i] = Record{Place{Sequence: uint64(len(m.records) + i + 1)}, random.Uint64N(5) / 2, uint64(r.clockMS.Load()),
					bytes.Repeat([]byte{byte(i)}, random.IntN([]int{2, 300, 300, 50_000}[random.IntN(4)]))}
			}
			natstest.OK(t, add(l, batch...))
			last := uint64(len(m.records))
			m.records = append(m.records, batch...)
			m.receipts = append(m.receipts, slices.DeleteFunc(r.receipts(l), func(r *cbqs.Receipt) bool { return r.LastSequence <= last })...)
			r.clockMS.Add(random.Int64N(1500))
		case action < 9:
			_, _, size := m.retained()
			settings := cbqs.StreamSettings{RetentionMS: 1 + random.Uint64N(40_000), RetainedBytesLimit: []uint64{size, size - 1, size * 3 / 4}[action-6]}
			m.trim(settings, uint64(r.clockMS.Load()))
			earlier := l.Floor()
			if got := must.Get(l.Trim(t.Context(), settings)); got != m.floor {
				t.Fatalf("got floor %d, want %d", got, m.floor)
			}
			durable = m.floor
			natstest.OK(t, l.Purge(t.Context(), []uint64{earlier, durable}[random.IntN(2)]))
		case action == 9:
			l = r.log(s, durable)
		}
		records, receipts, _ := m.retained()
		if diff := cmp.Diff(receipts, r.receipts(l), cmpopts.EquateComparable(cbqs.Receipt{})); diff != "" {
			t.Fatal(diff)
		}
		if len(receipts) > 0 && receipts[0].FirstSequence < m.floor {
			split++
		}
		skip, lanes := random.IntN(len(records)+1), []cbqs.Scope{cbqs.AnyScope(), cbqs.ScopeOf(2), cbqs.ScopeOf(0, 2)}[random.IntN(3)]
		var want []Record
		for _, r := range records[skip:] {
			if lanes.Has(r.Lane) {
				want = append(want, r)
			}
		}
		got := r.readAll(l, lanes, Place{Sequence: m.floor + uint64(skip)}, 1<<random.IntN(21))
		if !cmp.Equal(want, got, sameRecords) {
			t.Fatalf("lanes %v from %d: got %d records, want %d, or other ones", lanes, m.floor+uint64(skip), len(got), len(want))
		}
		if len(got) > 0 && !cmp.Equal(want[len(want)/2:], r.readAll(l, lanes, got[len(got)/2].Place, 1<<20), sameRecords) {
			t.Fatalf("reading again from %v gives other records", got[len(got)/2].Place)
		}
		if _, _, err := l.Read(t.Context(), lanes, Place{Sequence: m.floor - 1}, 1); !errors.Is(err, cbqs.CursorTooOld) {
			t.Fatalf("below the floor: %v", err)
		}
	}
	err := l.Purge(t.Context(), must.Get(l.Trim(t.Context(), cbqs.StreamSettings{})))
	if left := r.state().Msgs - r.fillers(); err != nil || left != 2 || split == 0 {
		t.Errorf("%v; %d messages are left, want the claim and the last receipt; the floor was inside a batch %d times", err, left, split)
	}
}

func TestNoRecordWaitsForTheWindow(t *testing.T) {
	r := newRig(t)
	r.snapshot.Params.CommitBatchMaxMS = uint64(time.Hour.Milliseconds())
	l := r.log(r.acquire(), 0)
	natstest.OK(t, add(l, Record{Payload: []byte("alone")}))
	if got := len(r.receipts(l)); got != 1 {
		t.Errorf("got %d receipts, want 1", got)
	}
}

func TestBatchCloses(t *testing.T) {
	for name, c := range map[string]struct {
		records, lanes, size int
		want                 []uint64 // the last sequence of each batch
	}{
		"by its records": {2048, 1, 1, []uint64{1024, 2048}},
		"by its runs":    {999 + 1024, 2, 1, []uint64{999, 1998, 2023}},
		"by its bytes":   {20, 1, 512 << 10, []uint64{16, 20}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			l, records := r.log(r.acquire(), 0), make([]Record, c.records)
			for i := range records {
				records[i] = Record{Lane: uint64(i % c.lanes), Payload: make([]byte, c.size)}
			}
			l.batching = true // as if a write were under way, until all records wait
			go func() {
				natstest.Await(t, func() string {
					if waiting := l.store.counts.waiting.Load(); waiting < int64(c.records) {
						return fmt.Sprint(waiting, " records wait")
					}
					return ""
				})
				l.commitAll()
			}()
			natstest.OK(t, add(l, records...))
			var got []uint64
			for _, receipt := range r.receipts(l) {
				got = append(got, receipt.LastSequence)
			}
			if diff := cmp.Diff(c.want, got); diff != "" || r.verify(r.log(l.store, 0)).Records != uint64(c.records) {
				t.Error(diff)
			}
		})
	}
}
