package eventlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// MaxEventBytes is the size of the largest event. With its headers and subject it fits the 1 MiB of a NATS message.
const MaxEventBytes = 1<<20 - 4<<10

// Limits of a round. A round is the events that are published before waiting for an acknowledgement. The server drops messages that overflow its
// queue.
const (
	roundEvents = 1024
	roundBytes  = 1 << 20
)

const relayParty = "_relay"

// Causes of a Refusal, in addition to the errors of wire/aep.
var (
	ErrForbidden     = errors.New("the login may not publish this event")
	ErrForeignSource = errors.New("the source belongs to another party")
	ErrTooLarge      = fmt.Errorf("the event has more than %d bytes", MaxEventBytes)
)

// ErrBehind means that the session has a newer message than Target.After. Nothing was stored.
var ErrBehind = errors.New("the session has a later message")

// Refusal identifies the first event of a batch that cannot be stored. No event of the batch was stored.
type Refusal struct {
	Index int
	Err   error
}

func (r *Refusal) Error() string { return r.Err.Error() }
func (r *Refusal) Unwrap() error { return r.Err }

// Writer is a login that publishes events on its own connection. The broker does not reply to a forbidden publish, so the log
// asks MayPublish first.
type Writer interface {
	Party() string
	Conn() *nats.Conn
	MayPublish(subject string) bool
}

// Relay returns the instance's own Writer, which may only publish attention.routed at the level metadata.
func (l *Log) Relay() Writer { return relay{l} }

type relay struct{ log *Log }

func (relay) Party() string      { return relayParty }
func (r relay) Conn() *nats.Conn { return r.log.conn }
func (r relay) MayPublish(subject string) bool {
	a, ok := r.log.space.Address(subject)
	return ok && a.Level == "meta" && a.Type == "attention.routed"
}

// Target says where a single event goes.
type Target struct {
	Owner string  // the party that owns the session; "" means the writer
	Link  string  // the one link that gets a command
	After *uint64 // store the event only if Log.Last of its session still returns this value
}

// Append stores events in the writer's own sessions, in order. An attention.routed goes to the session of its request instead, if the
// writer may publish there. On success all events are durable. After an error other than a Refusal, some may be stored.
func (l *Log) Append(ctx context.Context, w Writer, events []*aep.Event) error {
	owners, err := l.routedOwners(ctx, w, events)
	if err != nil {
		return err
	}
	all, err := l.prepare(ctx, w, events, owners)
	for len(all) > 0 && err == nil {
		n := 0
		for bytes := 0; n < min(len(all), roundEvents) && bytes < roundBytes; n++ {
			bytes += len(all[n].event.Bytes())
		}
		_, err = l.publish(ctx, w.Conn(), all[:n], nil)
		all = all[n:]
	}
	return err
}

// Send stores one event, and returns its sequence in the stream.
func (l *Log) Send(ctx context.Context, w Writer, e *aep.Event, to Target) (uint64, error) {
	owner := cmp.Or(to.Owner, w.Party())
	one, err := l.prepare(ctx, w, []*aep.Event{e}, map[*aep.Event]string{e: owner})
	if err != nil {
		return 0, err
	}
	header := nats.Header{}
	if to.Link != "" {
		header.Set(aep.LinkHeader, to.Link)
	}
	if to.After != nil {
		header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(*to.After, 10))
		header.Set(jetstream.ExpectedLastSubjSeqSubjHeader, l.ownEvents(owner, e.Session))
	}
	stored, err := l.publish(ctx, w.Conn(), one, header)
	if isBehind(err) {
		return 0, ErrBehind
	}
	return stored, err
}

func isBehind(err error) bool {
	return jsapi.CodeOf(err) == jsapi.CodeWrongSequence || jsapi.CodeOf(err) == jsapi.CodeInFlight
}

// prepare checks events and builds their subjects. It reserves their sources for the party last, so that a forbidden batch reserves none.
func (l *Log) prepare(ctx context.Context, w Writer, events []*aep.Event, owners map[*aep.Event]string) ([]outgoing, error) {
	all := make([]outgoing, len(events))
	for i, e := range events {
		owner := cmp.Or(owners[e], w.Party())
		var subject string
		var err error
		if i > 0 && all[i-1].hasSubjectOf(e, owner) {
			subject = all[i-1].subject
		} else if subject, err = l.space.Subject(e, owner, w.Party()); w.Party() == "" || err == nil && !w.MayPublish(subject) {
			err = ErrForbidden
		}
		if !errors.Is(err, ErrForbidden) && len(e.Bytes()) > MaxEventBytes {
			err = ErrTooLarge
		}
		if err != nil {
			return nil, &Refusal{i, err}
		}
		o := &all[i]
		o.event, o.subject, o.owner, o.by = e, subject, owner, w.Party()
	}
	for i, e := range events {
		if i > 0 && e.Source == events[i-1].Source {
			continue
		}
		if err := l.firsts.bind(ctx, e.Source, w.Party()); errors.Is(err, ErrForeignSource) {
			return nil, &Refusal{i, fmt.Errorf("%w: %+.200q; use another source, host or session id", err, e.Source)}
		} else if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// publish stores a round and waits for the acknowledgement of the last event only. The other events count as stored once Log.tail has read
// them back.
func (l *Log) publish(ctx context.Context, conn *nats.Conn, round []outgoing, header nats.Header) (uint64, error) {
	l.pending.add(round)
	defer l.pending.remove(round)
	others, last := round[:len(round)-1], &round[len(round)-1]
	for i := range others {
		if err := conn.Publish(others[i].subject, others[i].event.Bytes()); err != nil {
			return 0, err
		}
	}
	stored, err := store(ctx, conn, &nats.Msg{Subject: last.subject, Header: header, Data: last.event.Bytes()})
	if err != nil || len(others) == 0 {
		return stored, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	if err := l.await(ctx, stored, false); err != nil {
		return 0, fmt.Errorf("waiting to read the events back: %w", err)
	}
	for i := range others {
		if !others[i].arrived.Load() {
			return 0, errors.New("the stream did not store every event of the batch")
		}
	}
	return stored, nil
}

// store publishes a message to a stream and waits for its acknowledgement.
func store(ctx context.Context, conn *nats.Conn, m *nats.Msg) (uint64, error) {
	ack, err := jsapi.Once(conn, requestWait).Publish(ctx, "", m)
	if err != nil {
		return 0, fmt.Errorf("storing an event: %w", err)
	}
	return ack.Seq, nil
}
