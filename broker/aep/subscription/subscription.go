// Package subscription delivers events to one subscriber: first the requested replay, then live events. SSE and WebSocket share it. Start
// in subscription.go.
package subscription

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	// DefaultBuffer is how many events of a session are replayed, unless a Source says otherwise.
	DefaultBuffer = 10_000
	// MaxFrom is how many resume positions a request may have.
	MaxFrom = 1000

	fewSessions = 16 // up to this many sessions are read one by one, without a sweep
)

// ErrLimit refuses a request with too many resume positions.
var ErrLimit = fmt.Errorf("from has more than %d positions", MaxFrom)

// Request is what a subscriber asks for.
type Request struct {
	Filter     aep.Filter
	Ceiling    aep.Capture // set aep.Full if the subscriber names no ceiling
	From       []aep.Position
	All        bool // replay every session
	ReplayOnly bool
	After      *uint64 // a Cursor of an earlier subscription: the live events begin after it
}

// Item is an event, or the notice that a replay starts later than was asked for.
type Item struct {
	Event     *aep.Event
	Exhausted *aep.Position // the earliest position still available
}

// Source opens subscriptions on a log.
type Source struct {
	Log    *eventlog.Log
	Buffer int // how many of a session's last events are replayed; DefaultBuffer if 0
}

// Subscription is one subscriber's view of the log, for use by one goroutine. It buffers little for a slow reader, and catches up from the
// stream later.
type Subscription struct {
	Request
	log    *eventlog.Log
	buffer int
	reader eventlog.Reader
	rights lastAnswer
	head   uint64 // replay ends here, and the live events begin after it

	sweep   *sweep       // set during a replay of all sessions
	replays []replay     // sessions still to replay
	queue   []replayItem // remaining items of the current replay
	live    *eventlog.Cursor
	items   []Item
}

// lastAnswer asks a reader only once about a run of events on one subject.
type lastAnswer struct {
	reader  eventlog.Reader
	subject string
	may     bool
}

func (a *lastAnswer) MaySubscribe(subject string) bool {
	if subject != a.subject {
		a.subject, a.may = subject, a.reader.MaySubscribe(subject)
	}
	return a.may
}

// replay is a session to replay. Without a position it is replayed whole.
type replay struct {
	query eventlog.Query
	from  *aep.Position
}

// Open starts a subscription. Every event that was acknowledged before the call belongs to the replay, and every later one is delivered live.
func (s Source) Open(ctx context.Context, r eventlog.Reader, request Request) (*Subscription, error) {
	if len(request.From) > MaxFrom {
		return nil, ErrLimit
	}
	head, err := s.Log.Head(ctx)
	if err != nil {
		return nil, err
	}
	sub := &Subscription{Request: request, log: s.Log, buffer: cmp.Or(s.Buffer, DefaultBuffer), reader: r, rights: lastAnswer{reader: r},
		head: head, live: s.Log.Follow(head)}
	if after := request.After; after != nil && *after <= head {
		sub.live = s.Log.Follow(*after)
	} else if after != nil { // the cursor is from a log that was replaced, so every event is new
		sub.live = s.Log.Follow(0)
	}
	if head == 0 {
		return sub, nil
	}
	if !request.All {
		sub.replays = resumed(request.From)
		return sub, nil
	}
	if named, confined := request.Filter.Sessions(); confined && len(named) <= fewSessions { // scan only the sessions that the filter names
		for _, session := range named {
			sub.replays = append(sub.replays, replay{query: eventlog.Query{Session: session}})
		}
		return sub, nil
	}
	sub.sweep = &sweep{sessions: map[eventlog.Query]*tally{}}
	return sub, nil
}

// resumed returns one replay per session. If a session is listed twice, the earlier position wins.
func resumed(from []aep.Position) (replays []replay) {
	earliest := map[string]*aep.Position{}
	for _, p := range from {
		if known := earliest[p.Session]; known == nil && p.Session != "" {
			earliest[p.Session] = &p
			replays = append(replays, replay{query: eventlog.Query{Session: p.Session}, from: &p})
		} else if known != nil && p.Compare(*known) < 0 {
			*known = p
		}
	}
	return replays
}

// Next waits for the next items, which are valid until the next call. After the replay of a ReplayOnly request it returns io.EOF.
func (s *Subscription) Next(ctx context.Context) (_ []Item, err error) {
	clear(s.items)
	for s.items = s.items[:0]; len(s.items) == 0 && err == nil; {
		switch {
		case len(s.queue) > 0:
			err = s.nextQueued(ctx)
		case s.sweep != nil:
			err = s.sweepOn(ctx)
		case len(s.replays) > 0:
			if s.queue, err = s.collect(ctx, s.replays[0]); err == nil {
				s.replays[0], s.replays = replay{}, s.replays[1:]
			}
		case s.ReplayOnly:
			err = io.EOF
		default:
			err = s.nextLive(ctx)
		}
	}
	if len(s.items) > 0 { // deliver the items first; a persistent error recurs on the next call
		return s.items, nil
	}
	return nil, err
}

// Cursor returns the log sequence up to which Next has returned everything. ok is false until the replay has finished.
func (s *Subscription) Cursor() (stored uint64, ok bool) {
	return s.live.Position(), s.sweep == nil && len(s.replays) == 0 && len(s.queue) == 0
}

// Close releases the subscription.
func (s *Subscription) Close() { s.live.Close() }

func (s *Subscription) nextLive(ctx context.Context) error {
	entries, err := s.live.Next(ctx)
	s.rights = lastAnswer{reader: s.reader}
	for _, e := range entries {
		if event := s.view(e); event != nil {
			s.items = append(s.items, Item{Event: event})
		}
	}
	if err == nil && len(s.items) == 0 {
		s.live.Skip(ctx, s.reader, func(e *eventlog.Entry) bool { return s.view(e) != nil })
	}
	return cmp.Or(err, context.Cause(ctx))
}

// view returns the event as the subscriber gets it, or nil. The filter sees all that the login may see; Request.Ceiling is applied afterwards.
func (s *Subscription) view(e *eventlog.Entry) *aep.Event {
	event := e.For(&s.rights, aep.Full)
	if event == nil || !s.Filter.Match(event) {
		return nil
	}
	if event.Capture > s.Ceiling {
		return e.For(&s.rights, s.Ceiling)
	}
	return event
}
