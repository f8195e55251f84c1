package cotal

import (
	"context"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// eventBacklog is how many live events are buffered for a slow reader.
const eventBacklog = 256

// Event is an event of an endpoint, or the progress of a goal. It is only informational, and does not prove that any work was accepted.
type Event struct {
	ep.Event
	Endpoint string
	By       ep.Incarnation // authenticated by the broker
	Stale    bool           // a takeover has replaced the incarnation in By
	Missed   bool           // events before this one may be lost: the reader was too slow, or the connection was broken
	Seq      uint64         // stream sequence; set only for a stored event
}

// eventReader checks an endpoint's events against their subjects, the contract and the registry.
type eventReader struct {
	*Endpoint
	epochs map[string]knownEpoch // keyed by instance
}

type knownEpoch struct {
	epoch uint64
	read  time.Time
}

// parse returns false if the message is not a valid event of the endpoint.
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
	event.Endpoint, event.By, event.Stale = r.Name, o.Incarnation, o.Epoch < r.current(ctx, o.Incarnation)
	return event, true
}

// current returns the instance's latest epoch seen in the registry or in its events. If the services are down, only the events count.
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
	life  context.Context // cancelled by close, with the cause context.Canceled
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
		end(declined(ep.PermissionDenied, "%s may not watch %s of %s", c.self.Principal().Actor, topic, e.Name))
	})
	full, reconnects := false, c.nc.Stats().Reconnects
	sub, err := c.nc.Subscribe(subject, func(msg *nats.Msg) {
		// A client can make JetStream send stored messages to any subscription. Those of a consumer keep their original subject. Those
		// of a Direct Get have a stream header unless it asks for no_hdr, so no untrusted profile has one.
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
		end(declined(ep.Unavailable, "%v", err))
		f.close = unwatch
		return f
	}
	sub.SetClosedHandler(func(string) { unwatch(); end(nil) })
	f.close = sync.OnceFunc(func() { _ = sub.Drain() }) // if that fails, the connection has ended
	return f
}

// events yields buffered and new events until ctx or the feed ends.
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

// Events subscribes to an endpoint's events at once, so the loop may start later. topic is <cluster>.<event> as in the caller's capability,
// and may have wildcards. The last value is always an error. The subscription ends with the loop or with ctx.
func (e *Endpoint) Events(ctx context.Context, topic string) iter.Seq2[Event, error] {
	f := e.subscribe("ev." + topic)
	_ = e.conn.nc.FlushTimeout(time.Second) // if the broker is unreachable, the first event is marked Missed
	stop := context.AfterFunc(ctx, f.close)
	return func(yield func(Event, error) bool) {
		defer func() { stop(); f.close() }()
		f.events(ctx, yield)
	}
}

// StoredEvents yields the events and the progress that wait in the principal's reader durables, and then those that follow.
// An event is acknowledged when the loop's body returns, so a later loop resumes after that event. Only one loop may run at a time, and it
// ends with an error.
func (c *Conn) StoredEvents(ctx context.Context) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		const wait = 3 * time.Second
		q, readers := ep.Query{Of: ep.OfEvents, Release: true, Max: eventBacklog, WaitMs: milliseconds(wait)}, map[string]*eventReader{}
		defer func() {
			ctx, cancel := context.WithTimeout(c.life, time.Second)
			defer cancel()
			_, _ = c.Read(ctx, ep.Query{Of: ep.OfEvents, Ack: q.Ack, Release: true}) // on failure the events are redelivered
		}()
		for {
			var page ep.Page
			err := c.retry(ctx, wait, func(ctx context.Context) (err error) {
				page, err = c.Read(ctx, q)
				if q.Release = err != nil; err == nil { // after an error, release: events in a lost answer must be redelivered before later ones
					q.Ack = nil
				}
				return err
			})
			for _, item := range page.Items {
				event, ok, failure := c.storedEvent(ctx, readers, item)
				if err = failure; err != nil {
					break
				} else if q.Ack = append(q.Ack, item.Receipt); ok && !yield(event, nil) {
					return
				}
			}
			if err != nil {
				yield(Event{}, err)
				return
			}
		}
	}
}

func (c *Conn) storedEvent(ctx context.Context, readers map[string]*eventReader, item ep.Stored) (event Event, ok bool, err error) {
	o, ok := ep.ParseOrigin(c.space, "epe", item.Subject)
	if !ok {
		return event, false, nil
	} else if readers[o.Endpoint] == nil {
		e, err := c.Endpoint(ctx, o.Endpoint)
		if err != nil {
			return event, false, err
		}
		readers[o.Endpoint] = &eventReader{e, map[string]knownEpoch{}}
	}
	event, ok = readers[o.Endpoint].parse(ctx, item.Subject, item.Data)
	event.Seq = item.Seq
	return event, ok, nil
}
