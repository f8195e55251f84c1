//go:build integration && unix

package processes

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestCBQSKilled(t *testing.T) { rig.OnOneAndThree(t, rig.Sized(4, 100), killCBQS) }

// killCBQS kills, in turn, the writer, a server, and both, at random moments under load. Then it compares the log with what clients
// received.
func killCBQS(t *testing.T, servers, rounds int) {
	p := newCBQSProvider(t, servers)
	load := &cbqsLoad{cbqsProvider: p, group: p.createGroup(2000)}
	ctx, stop := context.WithCancel(t.Context())
	producing, enough := context.WithCancel(ctx)
	var producers, consumers sync.WaitGroup
	defer func() { enough(); stop(); producers.Wait(); consumers.Wait() }()
	for i := range 4 {
		random := newKillRandom("producer", i)
		produce := func(ctx context.Context, s *client.Session) error { return load.produce(ctx, s, random) }
		producers.Go(func() { p.inSessions(producing, produce) })
	}
	consumers.Go(func() { p.inSessions(ctx, load.follow) })
	consumers.Go(func() { p.inSessions(ctx, load.work) })

	random := newKillRandom("kills", servers)
	for round := range rounds {
		load.awaitProgress()
		random.sleepUpTo(100 * time.Millisecond)
		writer, server := p.writer(), p.space.Processes[random.IntN(servers)]
		kills := [][]func(){{writer.kill}, {server.Kill}, {writer.kill, server.Kill}, {server.Kill, writer.kill}}[round%4]
		for _, kill := range kills {
			kill()
			random.sleepUpTo(30 * time.Millisecond)
		}
		if round%4 > 0 {
			random.sleepUpTo(time.Duration(servers*servers) * 300 * time.Millisecond) // sometimes long enough for an election
			server.Restart()
		}
		if round%4 != 1 {
			writer.start()
		}
	}
	load.awaitProgress()
	enough()
	producers.Wait()
	load.check()
}

// cbqsLoad records what clients received. Producers never repeat a payload, so any duplicate is the provider's.
type cbqsLoad struct {
	*cbqsProvider
	group                    uint64
	sent, appended, followed atomic.Uint64
	finished                 atomic.Uint64
	told                     sync.Map // sequence to payload, by Appended or by a Delivery
	leased, acked            sync.Map // sets of sequences
}

func (l *cbqsLoad) tell(sequence uint64, payload []byte) {
	if before, _ := l.told.LoadOrStore(sequence, string(payload)); before != string(payload) {
		l.t.Errorf("sequence %d was %.20q, and is %.20q", sequence, before, payload)
	}
}

func (l *cbqsLoad) produce(ctx context.Context, s *client.Session, random killRandom) error {
	for {
		calls := map[*client.Call][]byte{}
		for range 1 + random.IntN(20) {
			payload := fmt.Append(nil, l.sent.Add(1), strings.Repeat(".", random.IntN(400)))
			call, err := s.Send(ctx, &cbqs.Append{LaneID: random.Uint64N(2), Payload: payload})
			if err != nil {
				return err
			}
			calls[call] = payload
		}
		var failure error
		for call, payload := range calls {
			if response, err := call.Wait(l.t.Context()); err != nil {
				failure = err
			} else {
				l.tell(response.(*cbqs.Appended).Sequence, payload)
				l.appended.Add(1)
			}
		}
		if failure != nil {
			return failure
		}
	}
}

func cursorFrom(from uint64) cbqs.OpenSubscription {
	return cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: cbqs.AnyScope(), Start: cbqs.At(from)}}
}

func (l *cbqsLoad) follow(ctx context.Context, s *client.Session) error {
	sub, err := s.Subscribe(ctx, cursorFrom(l.followed.Load()+1))
	for err == nil {
		var d *cbqs.Delivery
		if d, err = sub.Next(ctx); err == nil {
			if l.tell(d.Sequence, d.Payload); l.followed.Add(1) != d.Sequence {
				l.t.Errorf("the cursor gave %d after %d", d.Sequence, l.followed.Swap(d.Sequence)-1)
			}
		}
	}
	return err
}

func (l *cbqsLoad) work(ctx context.Context, s *client.Session) error {
	var acking sync.WaitGroup
	defer acking.Wait()
	sub, err := s.Subscribe(ctx, cbqs.OpenSubscription{Group: &cbqs.GroupSource{GroupID: l.group}})
	for err == nil {
		var d *cbqs.Delivery
		if d, err = sub.Next(ctx); err != nil {
			break
		}
		l.tell(d.Sequence, d.Payload)
		l.leased.Store(d.Sequence, true)
		if _, again := l.acked.Load(d.Sequence); again {
			l.t.Errorf("%d is delivered after its Ack was answered", d.Sequence)
		}
		acking.Go(func() {
			if _, err := s.Do(ctx, &cbqs.Ack{Lease: *d.Lease}); err == nil {
				l.finished.Add(1)
				if _, twice := l.acked.Swap(d.Sequence, true); twice {
					l.t.Errorf("two leases of %d were acknowledged", d.Sequence)
				}
			}
		})
	}
	return err
}

func (l *cbqsLoad) awaitProgress() {
	appended, followed, finished := l.appended.Load(), l.followed.Load(), l.finished.Load()
	l.await("appends", func() bool { return l.appended.Load() > appended+100 })
	l.await("the cursor", func() bool { return l.followed.Load() > max(followed, appended) })
	l.await("the group", func() bool { return l.finished.Load() > finished })
}

// check restarts the writer, so that nothing is cached, then reads and verifies all records and receipts.
func (l *cbqsLoad) check() {
	t, writer := l.t, l.writer()
	writer.kill()
	writer.start()
	s := l.session(l.writer())
	var receipts []*cbqs.Receipt
	for id := (*cbqs.ID)(nil); id == nil || receipts[len(receipts)-1].FirstSequence > 1; id = &receipts[len(receipts)-1].PreviousCheckpoint {
		receipt, err := s.Checkpoint(t.Context(), id)
		l.must(err)
		receipts = append(receipts, receipt)
	}
	verifier, payloads := cbqs.NewVerifier(l.stream.Snapshot(), nil), map[string]bool{}
	sub, err := s.Subscribe(t.Context(), cursorFrom(1))
	l.must(err)
	for i := range receipts {
		receipt := receipts[len(receipts)-1-i]
		l.must(verifier.Receipt(receipt))
		for range receipt.LastSequence - receipt.FirstSequence + 1 {
			d, err := sub.Next(t.Context())
			l.must(err)
			l.must(verifier.Record(d.Sequence, d.Header, d.Payload))
			if payloads[string(d.Payload)] {
				t.Fatalf("record %d is doubled", d.Sequence)
			}
			payloads[string(d.Payload)] = true
			l.tell(d.Sequence, d.Payload)
			if d.Header.LaneID == 0 {
				l.await(fmt.Sprint("a lease of ", d.Sequence), func() bool { _, ok := l.leased.Load(d.Sequence); return ok })
			}
		}
	}
	report, err := verifier.Close()
	l.must(err)
	for sequence := range l.told.Range {
		if sequence.(uint64) > report.Records {
			t.Fatalf("record %d is lost: the log has %d", sequence, report.Records)
		}
	}
	if report.Verdict != cbqs.Valid {
		t.Error(report.Verdict)
	}
	t.Logf("%d appends sent, %d acknowledged, %d stored under %d valid receipts; %d leases acknowledged",
		l.sent.Load(), l.appended.Load(), report.Records, report.Receipts, l.finished.Load())
}
