//go:build integration

package timers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/timers"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestWriter(t *testing.T) {
	const name = "com.acme.build"
	s, ctx, results := cotaltest.New(t, cotaltest.Options{}), t.Context(), make(chan string, 16)
	instance := s.InstanceOf(s.Endpoint(ep.Definition{Endpoint: name,
		Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "build", Action: true}}}}))
	b := cotaltest.NewBreaker()
	env := s.Env(b.Option())
	env.Count = func(_, result string) { results <- result }
	s.ServicesIn(env, timers.Start)
	records := store.Bucket(s.Dial("commit", "authority", map[string]any{"endpoint": name}), cotaltest.Name.Bucket("records"))
	schedules := store.Stream(s.Dial("timer-writer", "authority", nil), cotaltest.Name.Stream("EPT"))
	stem := func(epoch uint64) string {
		return cotaltest.Name.Subject("ept", ep.Token(name), instance, fmt.Sprint(epoch), "t.")
	}
	requests := map[uint64]store.Store{}
	for _, epoch := range []uint64{1, 2} {
		requests[epoch] = store.Stream(s.DialInstance("space", name, ep.Incarnation{Instance: instance, Epoch: epoch}), cotaltest.Name.Stream("EPT_REQ"))
	}
	later := time.Now().Add(time.Hour).UnixMilli()
	first, second := ep.Timer{ID: "t", Generation: 1, Deadline: later}, ep.Timer{ID: "t", Generation: 2, Deadline: later}
	due := ep.Timer{ID: "t", Generation: 3, Deadline: 1}
	waits := func(timer ep.Timer) *ep.CheckpointStatus {
		return &ep.CheckpointStatus{State: ep.CheckpointWaiting, Timer: timer}
	}
	for _, c := range []struct {
		what   string
		record *ep.CheckpointStatus // nil keeps the previous record
		epoch  uint64
		body   any
		header nats.Header
		result string
		arms   bool
	}{
		{"no checkpoint", nil, 1, first, nil, "not-found", false},
		{"junk", waits(first), 1, "junk", nil, "bad-request", false},
		{"another timer than the subject's", nil, 1, ep.Timer{ID: "u", Generation: 1, Deadline: later}, nil, "bad-request", false},
		{"another deadline", nil, 1, ep.Timer{ID: "t", Generation: 1, Deadline: 1}, nil, "expired", false},
		{"another epoch", nil, 2, first, nil, "expired", false},
		{"a scheduling header", nil, 1, first, nats.Header{"nats-schedule-target": {stem(2) + "fire"}}, "bad-request", false},
		{"a schedule", nil, 1, first, nats.Header{"nats-schedule": {"@at 2000-01-01T00:00:00Z"}}, "bad-request", false}, // the broker itself refuses Nats-Schedule
		{"a schedule's target", nil, 1, first, nats.Header{"Nats-Schedule-Target": {stem(2) + "fire"}}, "bad-request", false},
		{"a schedule's source", nil, 1, first, nats.Header{"Nats-Schedule-Source": {stem(2) + "armed"}}, "bad-request", false},
		{"a schedule's TTL", nil, 1, first, nats.Header{"Nats-Schedule-TTL": {"1s"}}, "bad-request", false},
		{"the timer", nil, 1, first, nil, "ok", true},
		{"the same again", nil, 1, first, nil, "ok", false},
		{"the next generation", waits(second), 1, second, nil, "ok", true},
		{"the old generation", nil, 1, first, nil, "expired", false},
		{"a resumed checkpoint", &ep.CheckpointStatus{State: ep.CheckpointResumed, Timer: due}, 1, due, nil, "expired", false},
		{"a timer that is due", waits(due), 1, due, nil, "ok", true},
	} {
		if c.record != nil {
			cotaltest.Must(records.Append(ctx, ep.CheckpointKey(name, "t", "status"), cotaltest.Must(ep.Marshal(c.record))(t), nil))(t)
		}
		before := cotaltest.Must(schedules.Get(ctx, ">"))(t).Seq
		cotaltest.Must(requests[c.epoch].Append(ctx, stem(c.epoch)+"schedule", cotaltest.Must(ep.Marshal(c.body))(t), c.header))(t)
		result := <-results
		if arms := cotaltest.Must(schedules.Get(ctx, ">"))(t).Seq != before; result != c.result || arms != c.arms {
			t.Errorf("%s: got %s and armed %t, want %s and %t", c.what, result, arms, c.result, c.arms)
		}
	}
	cotaltest.Await(t, "the fire", func() bool {
		return string(cotaltest.Must(schedules.Get(ctx, stem(1)+"fire"))(t).Data) == `{"timerId":"t","generation":3,"deadline":1}`
	})

	// Another writer arms a later generation after this one has checked the record. This one's write must lose.
	slow, newer := ep.Timer{ID: "t", Generation: 4, Deadline: later}, ep.Timer{ID: "t", Generation: 5, Deadline: later}
	put := func(in store.Store, key string, value any) {
		cotaltest.Must(in.Append(ctx, key, cotaltest.Must(ep.Marshal(value))(t), nil))(t)
	}
	durable := &store.Durable{Conn: s.Dial("timer-writer", "space", nil), Stream: requests[1].Name, Name: "timerw_main",
		Filter: "cotal.main.ept.*.*.*.*.schedule"}
	cotaltest.Await(t, "the last acknowledgement", func() bool { return cotaltest.Must(durable.Info(ctx))(t).NumAckPending == 0 })
	put(records, ep.CheckpointKey(name, "t", "status"), waits(slow))
	b.FreezeBefore(1)
	put(requests[1], stem(1)+"schedule", slow)
	<-b.Tripped()
	put(records, ep.CheckpointKey(name, "t", "status"), waits(newer))
	put(schedules, stem(1)+"armed", newer)
	b.Thaw()
	result := <-results
	if armed := string(cotaltest.Must(schedules.Get(ctx, stem(1)+"armed"))(t).Data); result != "expired" || !strings.Contains(armed, `"generation":5`) {
		t.Errorf("after the writes %v: got %s and the schedule %s, want expired and generation 5", b.Writes(), result, armed)
	}
}
