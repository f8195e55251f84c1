package eventlog

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Reader is a login that reads events. It sees only the events whose subjects it has permission to subscribe to.
type Reader interface {
	MaySubscribe(subject string) bool
}

// Entry is a stored event. Entries are shared and must not be changed.
type Entry struct {
	*aep.Event
	Stored uint64    // the event's sequence in the stream
	At     time.Time // when the event was stored, by the broker's clock
	Owner  string    // the party that owns the session
	By     string    // the party that published the event
	Link   string    // the link that a command was routed to, or ""

	topic, copyTopic string // the NATS subjects of the event and of its metadata-only copy
	metadata, none   cutOnce
}

// cutOnce caches an event reduced to a lower capture level, because many subscribers may need it.
type cutOnce struct {
	once  sync.Once
	event *aep.Event
}

// For returns the event with as much content as r may see, up to the capture level ceiling. It returns nil if r may not see it.
func (e *Entry) For(r Reader, ceiling aep.Capture) *aep.Event {
	if !r.MaySubscribe(e.topic) {
		if e.copyTopic == "" || !r.MaySubscribe(e.copyTopic) {
			return nil
		}
		ceiling = min(ceiling, aep.Metadata)
	}
	if e.Capture <= ceiling {
		return e.Event
	}
	cut := &e.metadata // also used for the level redacted, because Cut cannot redact
	if ceiling == aep.None {
		cut = &e.none
	}
	cut.once.Do(func() { cut.event = e.Cut(ceiling) })
	return cut.event
}

// entry parses and verifies a stored message. It returns nil for metadata-only copies, invalid events and forged sources. An error means that
// the source's owner could not be looked up.
func (l *Log) entry(ctx context.Context, m message) (*Entry, error) {
	address, ok := l.space.Address(m.subject)
	if !ok || address.Copy() {
		return nil, nil
	}
	event, _, err := l.space.Read(m.subject, m.body)
	if err != nil {
		return nil, nil
	}
	if err := l.firsts.bind(ctx, event.Source, address.By); errors.Is(err, ErrForeignSource) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return l.newEntry(m, event, address.Owner, address.By), nil
}

func (l *Log) newEntry(m message, event *aep.Event, owner, by string) *Entry {
	e := &Entry{Event: event, Stored: m.stored, At: m.at, Owner: owner, By: by, Link: m.header.Get(aep.LinkHeader), topic: m.subject}
	if event.Capture > aep.Metadata {
		e.copyTopic = l.space.CutSubject(m.subject)
	}
	return e
}
