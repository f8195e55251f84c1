package hooks

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// near is the largest backlog, in messages, that catchUp reads from the log's cache. A larger backlog is scanned.
const near = 1024

// adapter turns the hooks of one login into events.
type adapter struct {
	*Receiver
	login    *login.Login
	agent    Agent
	host     string
	redactor aep.Redactor
}

// writer appends to a session under its lock. After the first error it appends nothing more.
type writer struct {
	adapter
	*session
	ctx context.Context
	err error
}

// update catches up with the session, runs settle, and then runs change, which may be nil. If another instance appends meanwhile, update
// starts again, so change must skip events that the state already has.
func (a adapter) update(ctx context.Context, s *session, change func(*writer)) error {
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		w := &writer{adapter: a, session: s, ctx: ctx}
		if w.err = w.catchUp(); w.err == nil {
			w.settle()
		}
		if w.err == nil && change != nil {
			change(w)
		}
		if !errors.Is(w.err, eventlog.ErrBehind) {
			return w.err
		}
	}
}

func (w *writer) catchUp() error {
	log := w.config.Log
	head, err := log.Head(w.ctx) // read Head before Last, so that last == 0 proves that the session is empty up to head
	if err != nil {
		return err
	}
	last, err := log.Last(w.ctx, w.party, w.name)
	if err != nil {
		return err
	}
	head = max(head, last)
	if last == 0 { // a new or expired session; the log's last sequence is larger than any earlier epoch
		w.state, w.read = state{epoch: int64(head), seq: -1}, head
	}
	w.last = last
	if w.read > 0 && w.read < head && head-w.read <= near {
		if err := w.follow(head); !errors.Is(err, eventlog.ErrEvicted) {
			return err
		}
	}
	if w.read >= head {
		return nil
	}
	for e, err := range log.Scan(w.ctx, eventlog.Query{Owner: w.party, Session: w.name, After: w.read, UpTo: head}) {
		if err != nil {
			return err
		}
		w.observe(e)
		w.read = e.Stored
	}
	w.read = head
	return nil
}

func (w *writer) follow(head uint64) error {
	cursor := w.config.Log.Follow(w.read)
	defer cursor.Close()
	for w.read < head {
		entries, err := cursor.NextUpTo(w.ctx, head)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Owner == w.party && e.Session == w.name {
				w.observe(e)
			}
		}
		w.read = cursor.Position()
	}
	return nil
}

// observe applies an entry to the state, and notifies the request's waiter.
func (s *session) observe(e *eventlog.Entry) {
	s.apply(e)
	if waiter := s.waiters[e.Subject]; waiter != nil && e.By == e.Owner && e.Category() == "attention" && waiter.learn(e.Event) {
		delete(s.waiters, e.Subject)
	}
}

// capture returns the highest capture level that the policy and the login allow for an event type.
func (a adapter) capture(session, eventType string) capture {
	e := aep.Event{Type: eventType, Session: session}
	for e.Capture = a.config.Ceilings.of(e.Category()); e.Capture > aep.Metadata; e.Capture-- {
		if subject, err := a.config.Space.Subject(&e, a.login.Party(), a.login.Party()); err == nil && a.login.MayPublish(subject) {
			break
		}
	}
	return capture{e.Capture, a.redactor}
}

// at returns the capture for an event type in this session.
func (w *writer) at(eventType string) capture { return w.capture(w.name, eventType) }

// emit completes an event and appends it. Content in data must come from w.at(e.Type).
func (w *writer) emit(e aep.Event, data object) {
	if w.err != nil {
		return
	}
	e.ID, e.Time = cmp.Or(e.ID, ulid.Make().String()), timestamp(time.Now())
	e.Source = cmp.Or(w.source, "aep://"+w.host+"/agent/"+string(w.agent)+"/session/"+w.name)
	e.Agent, e.Session, e.Epoch, e.Seq = string(w.agent), w.name, w.epoch, w.seq+1
	maps.DeleteFunc(e.Extensions, func(_ string, value any) bool { return value == "" })
	if e.Capture = w.at(e.Type).level; e.Capture > aep.None {
		if e.Data, w.err = encode(data); w.err != nil {
			return
		}
	}
	var event *aep.Event
	if event, w.err = aep.New(e); w.err == nil {
		w.send(event)
	}
}

func (w *writer) send(e *aep.Event) {
	if w.err != nil {
		return
	}
	var stored uint64
	if stored, w.err = w.config.Log.Send(w.ctx, w.login, e, eventlog.Target{After: &w.last}); w.err == nil {
		w.last = stored
		w.observe(&eventlog.Entry{Event: e, Stored: stored, At: time.Now(), Owner: w.party, By: w.party})
	}
}

func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
