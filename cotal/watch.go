package cotal

import (
	"context"
	"encoding/json"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// eventBacklog is how many live events wait for a slow reader.
const eventBacklog = 256

// Event is an event of an endpoint, or the progress of a goal. It is a notice, and no proof that anything was accepted.
type Event struct {
	ep.Event
	By     ep.Incarnation // authenticated by the broker
	Stale  bool           // that incarnation has been superseded
	Missed bool           // events before this one may be lost: the reader was too slow, or the connection was broken
	Seq    uint64         // in the stream, of a stored event
}

// eventReader checks an endpoint's events against their subjects, the contract and the registry.
type eventReader struct {
	*Endpoint
	epochs map[string]knownEpoch // by instance
}

type knownEpoch struct {
	epoch uint64
	read  time.Time
}

// parse returns false for a message that is no event of the endpoint.
func (r *eventReader) parse(ctx context.Context, subject string, data []byte) (event Event, ok bool) {
	o, ok := ep.ParseOrigin(r.conn.space, "epe", subject)
	if !ok || o.Endpoint != r.Name || ep.Unmarshal(data, &event.Event) != nil || event.V != 1 || event.Topic != ep.Join(o.Rest...) {
		return event, false
	}
	if topic, ok := strings.CutPrefix(event.Topic, "ev."); ok {
		if declared := r.Contract.Events[topic]; declared == nil || declared.Payload.Validate(event.Data) != nil {
			return event, false
		}
	}
	event.By, event.Stale = o.Incarnation, o.Epoch < r.current(ctx, o.Incarnation)
	return event, true
}

// current is the instance's latest epoch, by the registry and by its events. Without the services, the events alone count.
func (r *eventReader) current(ctx context.Context, by ep.Incarnation) uint64 {
	known := r.epochs[by.Instance]
	var status ep.ServiceStatus
	if time.Since(known.read) > time.Second {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, _ = r.conn.readOne(ctx, ep.OfRecord, ep.ServiceKey(r.Name, by.Instance, "status"), &status)
		known.read = time.Now()
	}
	known.epoch = max(known.epoch, by.Epoch, status.Epoch)
	r.epochs[by.Instance] = known
	return known.epoch
}

// feed is a live subscription to events.
type feed struct {
	eventReader
	msgs  chan arrival
	life  context.Context // its cause is context.Canceled after close
	close func()
}

type arrival struct {
	*nats.Msg
	missed bool
}

func (e *Endpoint) subscribe(topic string) *feed {
	c := e.conn
	subject := c.space.Subject("epe", ep.Token(e.Name), "*.*", topic)
	life, end := context.WithCancelCause(c.life)
	f := &feed{eventReader: eventReader{e, map[string]knownEpoch{}}, msgs: make(chan arrival, eventBacklog), life: life}
	unwatch := c.caller.Refusals.On(subject, func() {
		end(ep.Refuse(ep.PermissionDenied, "%s may not watch %s of %s", c.self.Principal().Actor, topic, e.Name))
	})
	full, reconnects := false, c.nc.Stats().Reconnects
	sub, err := c.nc.Subscribe(subject, func(msg *nats.Msg) {
		// JetStream can be made to send stored messages to any subscription. Those keep their own subject, or name their stream.
		if !ep.Covers(subject, msg.Subject) || msg.Header.Get(nats.JSStream) != "" {
			return
		}
		now := c.nc.Stats().Reconnects
		select {
		case f.msgs <- arrival{msg, full || now != reconnects}:
			full, reconnects = false, now
		default:
			full = true
		}
	})
	if err != nil {
		end(ep.Refuse(ep.Unavailable, "%v", err))
		f.close = unwatch
		return f
	}
	sub.SetClosedHandler(func(string) { unwatch(); end(nil) })
	f.close = sync.OnceFunc(func() { _ = sub.Drain() }) // if that fails, the connection has ended
	return f
}

// events yields what has arrived and what arrives, until ctx or the feed ends.
func (f *feed) events(ctx context.Context, yield func(Event, error) bool) {
	for {
		select {
		case msg := <-f.msgs:
			if event, ok := f.parse(ctx, msg.Subject, msg.Data); ok {
				if event.Missed = msg.missed; !yield(event, nil) {
					return
				}
			}
			continue
		case <-ctx.Done():
		case <-f.life.Done():
		}
		if ctx.Err() == nil && len(f.msgs) > 0 {
			continue
		} else if ctx.Err() != nil {
			yield(Event{}, context.Cause(ctx))
		} else if err := context.Cause(f.life); err != context.Canceled {
			yield(Event{}, err)
		}
		return
	}
}

// Events listens for an endpoint's events from now on: the loop may start later. topic is <cluster>.<event> as the caller's
// capability has it, and may have wildcards. The loop ends with an error, and the subscription with the loop or with ctx.
func (e *Endpoint) Events(ctx context.Context, topic string) iter.Seq2[Event, error] {
	f := e.subscribe("ev." + topic)
	_ = e.conn.nc.FlushTimeout(time.Second) // without a broker, the first event is marked as Missed
	stop := context.AfterFunc(ctx, f.close)
	return func(yield func(Event, error) bool) {
		defer func() { stop(); f.close() }()
		f.events(ctx, yield)
	}
}

// Record is both halves of a record. A half that does not exist is nil, with the revision 0.
type Record struct {
	Spec, Status                 json.RawMessage
	SpecRevision, StatusRevision uint64
}

// Record reads the record of a key such as svc.<endpoint>.<instance>. Its status may lag behind its spec, but is never ahead.
func (c *Conn) Record(ctx context.Context, key string) (Record, error) {
	const rereads = 4
	for range rereads {
		page, err := c.Read(ctx, ep.Query{Of: ep.OfRecord, Name: key + ".spec"})
		var r Record
		if err == nil && len(page.Items) > 0 {
			r.Spec, r.SpecRevision = page.Items[0].Data, page.Items[0].Seq
		}
		if err == nil {
			r.StatusRevision, err = c.readOne(ctx, ep.OfRecord, key+".status", &r.Status)
		}
		var status struct {
			Observed uint64 `json:"observedSpecRevision"`
		}
		if _ = ep.Unmarshal(r.Status, &status); err != nil || status.Observed <= r.SpecRevision {
			return r, err
		}
	}
	return Record{}, ep.Refuse(ep.Conflict, "the status of %s is ahead of its spec", key)
}

// WatchRecord yields a record as soon as it exists, and again after each change. Both halves are read anew each time, so a slow
// loop skips values and is never wrong. It waits for services that are away. The loop ends with an error.
func (c *Conn) WatchRecord(ctx context.Context, key string) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for after := uint64(0); ; {
			var r Record
			page, err := c.awaitPage(ctx, ep.Query{Of: ep.OfRecord, Name: key + ".*", After: after, Max: 1})
			if err == nil {
				err = c.insist(ctx, 0, func(ctx context.Context) (err error) { r, err = c.Record(ctx, key); return err })
			}
			if err != nil {
				yield(Record{}, err)
				return
			}
			latest := max(r.SpecRevision, r.StatusRevision)
			if latest > after && !yield(r, nil) {
				return
			}
			after = max(latest, page.Items[0].Seq)
		}
	}
}
