//go:build integration

package cbqsd_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestQueue(t *testing.T) {
	t.Parallel()
	space := newQueueSpace(t)
	for name, test := range map[string]func(*queueRig){
		"restart": queueRestart, "compaction": queueCompaction, "floor inside a batch": queueFloorInBatch, "lowered settings": queueLowered,
		"unused stream": queueUnused, "close a lane": queueCloseLane, "turns": queueTurns, "credit": queueCredit, "suspension": queueSuspension,
		"delivered rate": queueDeliveredRate,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(space.rig(t))
		})
	}
}

func queueRestart(r *queueRig) {
	settings := r.settings(func(s *cbqs.StreamSettings) { s.MaxMessageBytes = 99 })
	r.must(append([]cbqs.RequestBody{&cbqs.CreateLane{}, &cbqs.CreateLane{}, &cbqs.CloseLane{LaneID: 2}, settings,
		queueGroup(1, cbqs.Start{}), queueGroup(1, cbqs.Start{}), &cbqs.DeleteGroup{LaneID: 1, GroupID: 2}}, queueAppends(1, 6, 9)...)...)
	leases := r.receive(r.join(1, 1), 1, 2, 3, 4, 5, 6)
	r.must(&cbqs.Ack{Lease: leases[0]}, &cbqs.Reject{Lease: leases[1]}, &cbqs.Nack{Lease: leases[2]},
		&cbqs.Extend{Lease: leases[3], ExtendMS: 20_000})

	r.restart()
	same(r, "counts", queue.Stats{Streams: 1, Lanes: 1, Groups: 1, InFlight: 3}, r.queues.Stats())
	same(r, "settings", settings.Settings, r.must(&cbqs.GetStreamSettings{}).(*cbqs.Settings).Settings)
	same[cbqs.ResponseBody](r, "lane", &cbqs.LaneCreated{LaneID: 3}, r.must(&cbqs.CreateLane{}))
	same[cbqs.ResponseBody](r, "group", &cbqs.GroupCreated{GroupID: 3}, r.must(queueGroup(0, cbqs.Start{})))
	r.refused(cbqs.LaneClosed, &cbqs.Append{LaneID: 2})
	r.refused(cbqs.DeliveryTerminal, &cbqs.Ack{Lease: leases[0]})
	r.refused(cbqs.DeliveryTerminal, &cbqs.Ack{Lease: leases[1]})
	r.refused(cbqs.LeaseStale, &cbqs.Ack{Lease: leases[2]})
	r.must(&cbqs.Ack{Lease: leases[4]})

	r.nowMS.Add(10_000)
	r.receive(r.join(1, 1), 3, 6)
	r.refused(cbqs.LeaseStale, &cbqs.Ack{Lease: leases[5]})
	r.must(&cbqs.Ack{Lease: leases[3]})
}

func queueCompaction(r *queueRig) {
	const records = 5000
	r.must(queueGroup(0, cbqs.At(1)), &cbqs.CreateLane{})
	r.must(queueAppends(0, records, 1)...)
	source, kept := r.join(0, 1), cbqs.ID{}
	for seen := 0; seen < records; {
		deliveries, _, err := r.next(source, 40_000)
		natstest.OK(r, err)
		var acks []cbqs.RequestBody
		for _, d := range deliveries {
			if seen++; d.Sequence == 1 {
				kept = *d.Lease
			} else {
				acks = append(acks, &cbqs.Ack{Lease: *d.Lease})
			}
		}
		r.must(acks...)
	}
	_, entries, err := r.space.store.Journal(r.Context(), r.stream.ID)
	if err != nil || len(entries) >= records {
		r.Fatalf("got %d entries and %v, want fewer than one for each Ack", len(entries), err)
	}
	r.restart()
	same(r, "counts", queue.Stats{Streams: 1, Lanes: 1, Groups: 1, InFlight: 1}, r.queues.Stats())
	r.must(&cbqs.Ack{Lease: kept}, &cbqs.Append{})
	r.receive(r.join(0, 1), records+1)
}

func queueFloorInBatch(r *queueRig) {
	r.must(queueGroup(0, cbqs.At(1))) // also creates the journal, for which the appends would wait outside the batch
	r.hold()
	r.must(queueAppends(0, 5, 59)...)
	leases, cursor := r.receive(r.join(0, 1), 1, 2, 3, 4, 5), r.subscribe(replayFrom(1))
	if _, needed, err := r.next(cursor, 0); needed == 0 { // the cursor has now buffered the records
		r.Fatal(err)
	}
	const receipt, record = 245, 41 + 59
	r.must(r.settings(func(s *cbqs.StreamSettings) { s.RetainedBytesLimit = receipt + 3*record }))
	same(r, "floor", uint64(3), r.floor())
	if _, _, err := r.next(cursor, 1<<20); !errors.Is(err, cbqs.CursorTooOld) {
		r.Fatalf("a cursor behind the floor got %v", err)
	}
	r.refused(cbqs.LeaseStale, &cbqs.Ack{Lease: leases[1]})
	r.refused(cbqs.CursorTooOld, queueGroup(0, cbqs.At(2)))
	r.must(&cbqs.Ack{Lease: leases[2]}, &cbqs.GetCheckpoint{})

	r.restart()
	r.receive(r.subscribe(replayFrom(3)), 3, 4, 5)
	r.nowMS.Add(10_000)
	r.receive(r.join(0, 1), 4, 5)
}

func queueLowered(r *queueRig) {
	r.must(queueAppends(0, 2, 1)...)
	r.nowMS.Add(5000)
	r.must(&cbqs.Append{})
	r.must(r.settings(func(s *cbqs.StreamSettings) { s.RetentionMS = 5000 }))
	r.must(r.settings(func(*cbqs.StreamSettings) {}))
	r.restart()
	same(r, "floor after the retention was raised again", uint64(3), r.floor())

	r.must(r.settings(func(s *cbqs.StreamSettings) { s.RetentionMS = 5000 }))
	r.nowMS.Add(5000)
	same(r, "floor", uint64(4), r.floor())
	r.nowMS.Add(-5000)
	r.restart()
	same(r, "floor after the clock stepped back", uint64(4), r.floor())
	r.refused(cbqs.CheckpointNotFound, &cbqs.GetCheckpoint{})
}

func queueUnused(r *queueRig) {
	r.must(&cbqs.GetStreamSettings{})
	same(r, "journal after a read", uint64(0), r.stored("state"))
	r.must(&cbqs.Append{})
	r.must(&cbqs.Append{})
	same(r, "runs and receipts", uint64(4), r.stored("log"))
	r.queues.Close()
	r.edit(func(s *cbqs.Snapshot) { s.Stream.Status = cbqs.Closed })
	r.nowMS.Add(int64(cbqs.DefaultParams().RetentionMS))
	r.start()
	natstest.Until(r, "only the last receipt is left", func() bool { return r.stored("log") == 1 })
}

func queueCloseLane(r *queueRig) {
	order := make(chan cbqs.Code, 3)
	note := func(request cbqs.RequestBody, as cbqs.Code) {
		r.Do(r.Context(), r.grant, r.Latest(r.stream.ID), request, func(_ cbqs.ResponseBody, err error) { order <- as + cbqs.CodeOf(err) })
	}
	r.must(&cbqs.CreateLane{})
	r.hold()
	note(&cbqs.Append{LaneID: 1}, 1)
	note(&cbqs.CloseLane{LaneID: 1}, 2)
	r.refused(cbqs.LaneClosed, &cbqs.Append{LaneID: 1})
	same(r, "order of the answers", []cbqs.Code{1, 2}, []cbqs.Code{<-order, <-order})
	r.receive(r.subscribe(replayFrom(1)), 1)
}

// queueTurns checks that three subscriptions share one in-flight slot fairly.
func queueTurns(r *queueRig) {
	create := queueGroup(0, cbqs.At(1))
	create.Config.MaxInFlight, create.Config.MaxInFlightPerHolder = 1, 1
	r.must(append(queueAppends(0, 100, 1), create)...)
	type turn struct {
		source int
		lease  cbqs.ID
	}
	turns, sources := make(chan turn, 1), []*queue.Source{r.join(0, 1), r.join(0, 1), r.join(0, 1)}
	var running sync.WaitGroup
	for i, source := range sources {
		running.Go(func() {
			for deliveries, _, err := r.next(source, 1<<20); err == nil; deliveries, _, err = r.next(source, 1<<20) {
				turns <- turn{i, *deliveries[0].Lease}
			}
		})
	}
	got := make([]int, len(sources))
	for t := <-turns; ; t = <-turns {
		same(r, "why it waits", cbqs.Backpressure, cbqs.CodeOf(sources[0].Blocked()))
		if got[t.source]++; min(got[0], got[1], got[2]) >= 5 {
			break
		} else if got[0]+got[1]+got[2] == 100 {
			r.Fatalf("the subscriptions got %v records", got)
		}
		r.must(&cbqs.Ack{Lease: t.lease})
	}
	r.must(&cbqs.DeleteGroup{GroupID: 1})
	running.Wait()
	if _, _, err := r.next(sources[0], 1<<20); !errors.Is(err, cbqs.GroupNotFound) {
		r.Fatalf("a subscription of a deleted group got %v", err)
	}
}

func queueCredit(r *queueRig) {
	r.must(append(queueAppends(0, 3, 10), queueGroup(0, cbqs.At(1)))...)
	for _, source := range []*queue.Source{r.subscribe(replayFrom(1)), r.join(0, 1)} {
		_, needed, _ := r.next(source, 0)
		same(r, "leases without credit", 0, r.queues.Stats().InFlight)
		deliveries, _, err := r.next(source, 3*uint64(needed)-1)
		if len(deliveries) != 2 {
			r.Fatalf("got %d records and %v, want 2", len(deliveries), err)
		}
		frame, _ := cbqs.EncodeServer(&deliveries[0])
		same(r, "needed bytes", len(frame), int(needed))
		r.receive(source, 3)
	}
}

// queueSilent fails if a source delivers something at once.
func queueSilent(r *queueRig, source *queue.Source) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), 50*time.Millisecond)
	defer cancel()
	if deliveries, _, err := source.Next(ctx, 1<<20); !errors.Is(err, context.DeadlineExceeded) {
		r.Fatalf("got %d records and %v, want to wait", len(deliveries), err)
	}
}

func queueSuspension(r *queueRig) {
	r.must(&cbqs.Append{}, queueGroup(0, cbqs.At(1)))
	source := r.join(0, 1)
	r.edit(func(s *cbqs.Snapshot) { s.Account.Suspended = true })
	queueSilent(r, source)
	same(r, "why it waits", cbqs.AccountSuspended, cbqs.CodeOf(source.Blocked()))
	time.AfterFunc(20*time.Millisecond, func() { r.edit(func(s *cbqs.Snapshot) { s.Account.Suspended = false }) })
	r.receive(source, 1)
}

func queueDeliveredRate(r *queueRig) {
	r.must(append(queueAppends(0, 2, 2000), queueGroup(0, cbqs.At(1)),
		r.settings(func(s *cbqs.StreamSettings) { s.MaxDeliveredBytesPerSec = 1000 }))...)
	for _, source := range []*queue.Source{r.subscribe(replayFrom(1)), r.join(0, 1)} {
		r.receive(source, 1)
		queueSilent(r, source)
		same(r, "an answer waits", true, r.Spend(35) > 0)
		r.nowMS.Add(3000)
		r.receive(source, 2)
		r.nowMS.Add(3000)
	}
	same(r, "an answer's wait", time.Duration(0), r.Spend(35))
}

// The log is too small to have a reserve, so the store refuses state too.
func TestQueueOnAFullStore(t *testing.T) {
	t.Parallel()
	r := newQueueSpace(t).rig(t)
	r.must(r.settings(func(s *cbqs.StreamSettings) { s.RetentionMS = 600_000 }), &cbqs.Append{Payload: make([]byte, 50_000)})
	r.nowMS.Add(300_000)
	r.must(&cbqs.Append{}, &cbqs.Append{}, queueGroup(0, cbqs.At(2)))
	source := r.join(0, 1)
	first, _, err := r.next(source, 152)
	natstest.OK(t, err)

	js, _ := natstest.JetStream(r.space.Dial("cotalctl-provisioner", "store", nil))
	info, err := r.space.log.Info(t.Context())
	if err == nil {
		info.Config.MaxBytes = int64(info.State.Bytes) + 1
		_, err = js.UpdateStream(t.Context(), info.Config)
	}
	natstest.OK(t, err)
	answers := r.send(&cbqs.CreateLane{}, &cbqs.ListLanes{Limit: 9}, &cbqs.Ack{Lease: *first[0].Lease}, &cbqs.Append{},
		r.settings(func(s *cbqs.StreamSettings) { s.RetainedBytesLimit = 1 }))
	for i, a := range answers {
		if i != 1 && !errors.Is(a.err, store.ErrFull) {
			t.Errorf("request %d: got %+v and %v, want ErrFull", i, a.response, a.err)
		}
	}
	same(r, "a read behind a write that failed", cbqs.ResponseBody(&cbqs.Lanes{}), answers[1].response)
	queueSilent(r, source)
	r.receive(r.subscribe(replayFrom(1)), 1, 2, 3)
	r.refused(cbqs.LaneNotFound, &cbqs.Append{LaneID: 1})

	r.nowMS.Add(300_000 - 1)
	same(r, "floor", uint64(1), r.floor())
	r.nowMS.Add(1) // retention frees the large record, and the group's lease has long expired
	r.receive(source, 2, 3)
	same[cbqs.ResponseBody](r, "lane", &cbqs.LaneCreated{LaneID: 1}, r.must(&cbqs.CreateLane{}))
	same[cbqs.ResponseBody](r, "sequence", &cbqs.Appended{Sequence: 4}, r.must(&cbqs.Append{}))
	r.restart()
	same(r, "floor", uint64(2), r.floor())
}

// BenchmarkQueue has 1,024 appends under way. With a group, one subscription also receives and acknowledges every record.
func BenchmarkQueue(b *testing.B) {
	space := newQueueSpace(b)
	for _, name := range []string{"append", "group"} {
		b.Run(name, func(b *testing.B) {
			r := space.rig(b)
			r.edit(func(s *cbqs.Snapshot) {
				s.Params.MaxAppendBytesPerSec, s.Params.MaxDeliveredBytesPerSec = 1<<30, 1<<32
			})
			r.must(queueGroup(0, cbqs.At(1)))
			s, request, slots := r.Latest(r.stream.ID), &cbqs.Append{Payload: make([]byte, 128)}, make(chan struct{}, 1024)
			var open sync.WaitGroup
			done := func(_ cbqs.ResponseBody, err error) {
				if open.Done(); err != nil {
					b.Error(err)
				}
			}
			appended := func(response cbqs.ResponseBody, err error) { <-slots; done(response, err) }
			if name == "group" {
				source := r.join(0, 1)
				open.Add(b.N)
				go func() {
					for deliveries, _, err := r.next(source, 1<<20); err == nil; deliveries, _, err = r.next(source, 1<<20) {
						for _, d := range deliveries {
							r.Do(b.Context(), r.grant, s, &cbqs.Ack{Lease: *d.Lease}, done)
						}
					}
				}()
			}
			b.ReportAllocs()
			b.ResetTimer()
			open.Add(b.N)
			for range b.N {
				slots <- struct{}{}
				r.Do(b.Context(), r.grant, s, request, appended)
			}
			open.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "records/s")
		})
	}
}
