// Package timers is the timer writer (§13.12). It turns an instance's schedule request into a JetStream message schedule.
//
// It arms only the deadline that the checkpoint's record currently has. The subject on which the timer fires is derived from the request's
// subject.
package timers

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Start starts the timer writer.
func Start(ctx context.Context, g *duty.Group, _ *duty.Delivery) error {
	ingress, err := g.Dial(ctx, "timer-writer", duty.InSpace, nil)
	if err != nil {
		return err
	}
	authority, err := g.Dial(ctx, "timer-writer", duty.InAuthority, nil)
	if err != nil {
		return err
	}
	w := &writer{g.Space, store.Bucket(authority, g.Space.Bucket("records")), store.Stream(authority, g.Space.Stream("EPT"))}
	return g.Ingress(ctx, "timers", &store.Durable{Conn: ingress, Stream: g.Space.Stream("EPT_REQ"), Name: "timerw_" + string(g.Space),
		Filter: g.Space.Subject("ept.*.*.*.*.schedule")}, w.arm)
}

type writer struct {
	space              ep.Space
	records, schedules store.Store
}

func (w *writer) arm(ctx context.Context, m *store.Delivery) error {
	o, timer, err := w.parse(m)
	if err != nil {
		return err
	}
	stem := strings.TrimSuffix(m.Subject, "schedule")
	body, _ := ep.Marshal(timer) // cannot fail: a token and two numbers
	for {
		// Read the schedule before the record: if a later generation is armed in between, the compare-and-set below fails.
		armed, err := w.schedules.Get(ctx, stem+"armed")
		if err != nil {
			return err
		}
		if err := w.check(ctx, o, timer); err != nil || bytes.Equal(armed.Data, body) {
			return err
		}
		_, err = w.schedules.UpdateWith(ctx, stem+"armed", body, armed.Seq, nats.Header{
			"Nats-Schedule":        {"@at " + time.UnixMilli(timer.Deadline).UTC().Format(time.RFC3339Nano)},
			"Nats-Schedule-Target": {stem + "fire"}})
		if !errors.Is(err, store.ErrLost) {
			return err
		}
	}
}

func (w *writer) parse(m *store.Delivery) (o ep.Origin, timer ep.Timer, err error) {
	for name := range m.Header {
		if strings.HasPrefix(strings.ToLower(name), "nats-schedule") {
			return o, timer, ep.Refuse(ep.BadRequest, "a schedule request takes no header %.40q", name)
		}
	}
	o, ok := ep.ParseOrigin(w.space, "ept", m.Subject)
	if !ok || ep.UnmarshalClosed(m.Data, &timer) != nil || !ep.ValidID(timer.ID) || timer.ID != o.Rest[0] {
		return o, timer, ep.Refuse(ep.BadRequest, "a schedule request must have the subject's timerId, a generation and a deadline")
	}
	return o, timer, nil
}

// check refuses a superseded instance, and any timer other than the checkpoint's current one.
func (w *writer) check(ctx context.Context, o ep.Origin, timer ep.Timer) error {
	if _, err := duty.Current(ctx, w.records, o.Endpoint, o.Incarnation); err != nil {
		return err
	}
	record, err := w.records.Get(ctx, ep.CheckpointKey(o.Endpoint, timer.ID, "status"))
	if err != nil {
		return err
	} else if record.Seq == 0 {
		return ep.Refuse(ep.NotFound, "there is no checkpoint %s", timer.ID)
	}
	var status ep.CheckpointStatus
	if err := ep.UnmarshalClosed(record.Data, &status); err != nil {
		return ep.Refuse(ep.Internal, "%s is damaged: %v", record.Key, err)
	} else if status.State != ep.CheckpointWaiting || status.Timer != timer {
		return ep.Refuse(ep.Expired, "checkpoint %s does not wait for generation %d at that deadline", timer.ID, timer.Generation)
	}
	return nil
}
