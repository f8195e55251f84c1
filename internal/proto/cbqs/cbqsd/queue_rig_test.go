//go:build integration

package cbqsd_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// queueSpace is a real store, without an instance around it.
type queueSpace struct {
	*cbqstest.Space
	store  *store.Store
	log    jetstream.Stream
	asking sync.Mutex // guards log, whose Info method caches its result
}

func newQueueSpace(t testing.TB) *queueSpace {
	s := &queueSpace{Space: cbqstest.New(t, cbqstest.Options{})}
	conn := s.Dial("plugin", "store", nil)
	js, err := natstest.JetStream(conn)
	if err == nil {
		s.log, err = js.Stream(s.Context, "LOG_"+cbqstest.Name)
	}
	if err == nil {
		s.store, err = store.Acquire(s.Context, store.Config{Conn: conn, Space: cbqstest.Name})
	}
	natstest.OK(t, err)
	t.Cleanup(s.store.Close)
	return s
}

// queueRig serves one stream with its own clock and snapshots, so that tests can share a store. The clock moves only when a test moves it.
type queueRig struct {
	testing.TB
	*queue.Queue
	space  *queueSpace
	stream *cbqstest.Stream
	grant  *cbqs.Grant
	queues *queue.Queues
	nowMS  atomic.Int64
	held   atomic.Pointer[chan struct{}] // see hold

	mu       sync.Mutex
	snapshot *cbqs.Snapshot
	changed  chan struct{}
}

func (s *queueSpace) rig(t testing.TB) *queueRig {
	r := &queueRig{TB: t, space: s, stream: s.Stream(t), changed: make(chan struct{})}
	r.grant, _ = r.stream.Grant()
	r.snapshot = r.stream.Snapshot()
	r.nowMS.Store(time.Now().UnixMilli())
	r.restart()
	t.Cleanup(func() { r.queues.Close() })
	return r
}

func (r *queueRig) Get(_ context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	if stream != r.stream.ID {
		return nil, cbqs.StreamUnknownToBroker
	}
	return r.Latest(stream), nil
}

func (r *queueRig) Latest(cbqs.ID) *cbqs.Snapshot {
	if held := r.held.Load(); held != nil && bytes.Contains(debug.Stack(), []byte("commitBatch")) {
		<-*held
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.snapshot
}

// hold keeps the log from closing a batch, as a slow disk would, until send has made all its requests.
func (r *queueRig) hold() { r.held.Store(new(make(chan struct{}))) }

func (r *queueRig) Changed(cbqs.ID) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

func (r *queueRig) edit(edit func(*cbqs.Snapshot)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := *r.snapshot
	s.Account = new(*s.Account)
	edit(&s)
	close(r.changed)
	r.snapshot, r.changed = &s, make(chan struct{})
}

// start replaces the queues with new ones, which load their state from the store.
func (r *queueRig) start() {
	if r.queues != nil {
		r.queues.Close()
	}
	r.queues = queue.New(queue.Config{Store: r.space.store, Chain: r, Keys: []ed25519.PrivateKey{r.space.ProviderKey},
		Now: func() time.Time { return time.UnixMilli(r.nowMS.Load()) }, Upkeep: 20 * time.Millisecond})
}

func (r *queueRig) restart() {
	r.Helper()
	r.start()
	var err error
	if r.Queue, err = r.queues.Get(r.Context(), r.stream.ID); err != nil {
		r.Fatal(err)
	}
}

type queueAnswer struct {
	response cbqs.ResponseBody
	err      error
}

// send makes the requests without waiting between them.
func (r *queueRig) send(requests ...cbqs.RequestBody) []queueAnswer {
	r.Helper()
	answers, answered := make([]queueAnswer, len(requests)), make(chan struct{}, len(requests))
	for i, request := range requests {
		r.Do(r.Context(), r.grant, r.Latest(r.stream.ID), request, func(response cbqs.ResponseBody, err error) {
			answers[i] = queueAnswer{response, err}
			answered <- struct{}{}
		})
	}
	if held := r.held.Swap(nil); held != nil {
		close(*held)
	}
	patience := time.After(cbqstest.Patience)
	for range requests {
		select {
		case <-answered:
		case <-patience:
			r.Fatal("a request got no answer")
		}
	}
	return answers
}

// must sends the requests, fails the test on any error, and returns the last response.
func (r *queueRig) must(requests ...cbqs.RequestBody) (last cbqs.ResponseBody) {
	r.Helper()
	for i, a := range r.send(requests...) {
		if last = a.response; a.err != nil {
			r.Fatalf("request %d, a %T: %v", i, requests[i], a.err)
		}
	}
	return last
}

func (r *queueRig) refused(want cbqs.Code, request cbqs.RequestBody) {
	r.Helper()
	if err := r.send(request)[0].err; cbqs.CodeOf(err) != want {
		r.Fatalf("%T: got %v, want %v", request, err, want)
	}
}

func queueAppends(lane uint64, count, bytes int) (requests []cbqs.RequestBody) {
	for range count {
		requests = append(requests, &cbqs.Append{LaneID: lane, Payload: make([]byte, bytes)})
	}
	return requests
}

func (r *queueRig) settings(edit func(*cbqs.StreamSettings)) *cbqs.SetStreamSettings {
	s := r.Latest(r.stream.ID).Params.Settings()
	edit(&s)
	return &cbqs.SetStreamSettings{Settings: s}
}

func queueGroup(lane uint64, start cbqs.Start) *cbqs.CreateGroup {
	return &cbqs.CreateGroup{Config: cbqs.GroupConfig{LaneID: lane, Start: start, VisibilityTimeoutMS: 10_000, MaxVisibilityMS: 30_000,
		MaxInFlight: 4096, MaxInFlightPerHolder: 4096, MaxAttempts: 3, RecordDeadlineMS: 600_000}}
}

func (r *queueRig) subscribe(open *cbqs.OpenSubscription) *queue.Source {
	r.Helper()
	source := natstest.Must(r.Subscribe(r.Context(), r.grant, open))(r)
	r.Cleanup(source.Close)
	return source
}

func (r *queueRig) join(lane, group uint64) *queue.Source {
	r.Helper()
	return r.subscribe(&cbqs.OpenSubscription{Group: &cbqs.GroupSource{LaneID: lane, GroupID: group}})
}

// floor returns the first retained sequence, taken from the refusal of a cursor at sequence 0.
func (r *queueRig) floor() uint64 {
	r.Helper()
	_, err := r.Subscribe(r.Context(), r.grant, replayFrom(0))
	floor, ok := cbqs.Refuse(nil, err).Err.Floor()
	if !ok {
		r.Fatalf("got %v, want CursorTooOld", err)
	}
	return floor
}

func (r *queueRig) next(source *queue.Source, credit uint64) ([]cbqs.Delivery, uint32, error) {
	ctx, cancel := context.WithTimeout(r.Context(), cbqstest.Patience)
	defer cancel()
	return source.Next(ctx, credit)
}

// receive expects exactly these records next, and returns their leases.
func (r *queueRig) receive(source *queue.Source, want ...uint64) (leases []cbqs.ID) {
	r.Helper()
	var got []uint64
	for len(got) < len(want) {
		deliveries, _, err := r.next(source, 1<<30)
		if err != nil {
			r.Fatalf("got %v and then %v, want %v", got, err, want)
		}
		for _, d := range deliveries {
			if got = append(got, d.Sequence); d.Lease != nil {
				leases = append(leases, *d.Lease)
			}
		}
	}
	same(r, "sequences", want, got)
	return leases
}

// stored counts the stream's messages in JetStream: "state" for its journal, "log" for runs of records and receipts.
func (r *queueRig) stored(kind string) (messages uint64) {
	r.Helper()
	subject := "cbqs." + cbqstest.Name + "." + kind + "." + r.stream.ID.String()[2:]
	if kind == "log" {
		subject += ".>"
	}
	r.space.asking.Lock()
	defer r.space.asking.Unlock()
	info := natstest.Must(r.space.log.Info(r.Context(), jetstream.WithSubjectFilter(subject)))(r)
	for _, n := range info.State.Subjects {
		messages += n
	}
	return messages
}
