package inbox

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
)

// Memory limits. When one is exceeded, the party that uses the most loses its oldest entries, so a flood only affects its sender.
const (
	maxBytes    = 64 << 20 // memory limit for requests and their events
	entryBytes  = 1 << 10  // estimated overhead per event
	maxSessions = 10_000
	lastEvents  = 20_000 // at startup, this many recent events are all read; before them, only requests, commands, sessions and runs
)

// ref identifies a session or, with id, an event in it. owner is authenticated by the broker, so no party can affect another party's
// requests.
type ref struct{ owner, session, id string }

func refOf(e *eventlog.Entry, id string) ref { return ref{e.Owner, e.Session, id} }

// state is the inbox's in-memory data, derived from the log.
type state struct {
	list     danger.List
	requests []*request       // in stored order
	asked    map[ref]*request // keyed by request id
	tapped   map[ref]*request // keyed by the id of an answer to the request
	sessions map[ref]*session
	bytes    int
}

func newState(list danger.List) *state {
	return &state{list: list, asked: map[ref]*request{}, tapped: map[ref]*request{}, sessions: map[ref]*session{}}
}

// load rebuilds the state. It scans by event type, in an order that loads each event before those that refer to it.
func (h *Inbox) load(ctx context.Context, upTo uint64) error {
	s, split := newState(h.list), upTo-min(upTo, lastEvents)
	var queries []eventlog.Query
	if split > 0 {
		for _, types := range []string{"attention.>", "control.>", "session.>"} {
			queries = append(queries, eventlog.Query{Types: types, UpTo: split})
		}
		queries = append(queries, eventlog.Query{Types: "run.>", UpTo: split, Since: time.Now().Add(-day)})
	}
	for _, q := range append(queries, eventlog.Query{After: split, UpTo: upTo}) {
		for e, err := range h.c.Log.Scan(ctx, q) {
			if err != nil {
				return err
			}
			s.apply(e)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state = s
	h.changes.Add(1)
	return nil
}

func (h *Inbox) apply(batch []*eventlog.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range batch {
		if h.state.apply(e) {
			h.changes.Add(1)
		}
	}
}

// apply updates the state, and reports whether the feeds must be refreshed immediately.
func (s *state) apply(e *eventlog.Entry) bool {
	if e.Session == "" || len(e.Session) > maxID {
		return false
	}
	session := s.sessions[refOf(e, "")]
	if session == nil && !e.IsForeign() {
		session = s.addSession(e)
	}
	changed := session != nil && session.apply(e)
	switch e.Type {
	case "attention.requested":
		return s.addRequest(e, session)
	case "attention.answered", "attention.resolved", "attention.timeout", "attention.routed", respond:
		return s.addNote(s.asked[refOf(e, e.Subject)], e)
	case "control.accepted", "control.rejected":
		return s.addNote(s.tapped[refOf(e, e.Cause)], e) || changed
	case "session.ended":
		for r := range session.open {
			if end := r.closing(); r.Stored < e.Stored && (end == nil || e.At.Sub(end.At) < lapse) {
				s.addNote(r, e)
			}
		}
	}
	return changed || control.IsRule(e.Event)
}

func (s *state) addRequest(e *eventlog.Entry, session *session) bool {
	if s.asked[refOf(e, e.ID)] != nil {
		return false
	}
	r := &request{ask: newAsk(e, session.tools[0], s.list), session: session, bytes: 2 * size(e)} // doubled, because a decoded copy is kept too
	s.requests, s.asked[refOf(e, e.ID)], session.open[r] = append(s.requests, r), r, true
	session.hook = r.data.Hook != nil
	s.grow(r.bytes)
	return true
}

func (s *state) addNote(r *request, e *eventlog.Entry) bool {
	if r == nil || !r.add(e) {
		return false
	}
	if e.Type == respond && s.tapped[refOf(e, e.ID)] == nil {
		s.tapped[refOf(e, e.ID)] = r
	}
	// Keep a dismissed request in session.open: an ending session dismisses its requests first (AEP-0002 §7 item 2), and only the following
	// session.ended shows why.
	if end := r.closing(); end != nil && (end.data.Resolution != "dismissed" || e.Type == "session.ended") {
		delete(r.session.open, r)
	}
	r.bytes += size(e)
	s.grow(size(e))
	return true
}

func size(e *eventlog.Entry) int { return entryBytes + len(e.Bytes()) }

// grow accounts for more bytes. Above maxBytes it frees a quarter of the largest party's bytes, dropping closed requests first, oldest
// first.
func (s *state) grow(bytes int) {
	if s.bytes += bytes; s.bytes <= maxBytes {
		return
	}
	taken := map[string]int{}
	for _, r := range s.requests {
		taken[r.Owner] += r.bytes
	}
	party := largest(taken)
	goal := s.bytes - taken[party]/4
	for _, waitingToo := range []bool{false, true} {
		s.requests = slices.DeleteFunc(s.requests, func(r *request) bool {
			if r.Owner != party || s.bytes <= goal || !waitingToo && r.waits(time.Now()) {
				return false
			}
			s.bytes -= r.bytes
			delete(s.asked, refOf(r.Entry, r.ID))
			delete(r.session.open, r)
			for _, n := range r.notes {
				if s.tapped[refOf(n.Entry, n.ID)] == r {
					delete(s.tapped, refOf(n.Entry, n.ID))
				}
			}
			return true
		})
	}
}

// addSession adds a session. At maxSessions it first drops the less recently active half of the largest party's sessions.
func (s *state) addSession(e *eventlog.Entry) *session {
	if len(s.sessions) >= maxSessions {
		taken := map[string]int{}
		for at := range s.sessions {
			taken[at.owner]++
		}
		party := largest(taken)
		own := slices.DeleteFunc(slices.Collect(maps.Values(s.sessions)), func(x *session) bool { return x.owner != party })
		slices.SortFunc(own, func(a, b *session) int { return cmp.Compare(a.stored, b.stored) })
		for _, old := range own[:(len(own)+1)/2] {
			delete(s.sessions, old.ref)
		}
	}
	added := newSession(e)
	s.sessions[added.ref] = added
	return added
}

func largest(taken map[string]int) string {
	return slices.MaxFunc(slices.Sorted(maps.Keys(taken)), func(a, b string) int { return cmp.Compare(taken[a], taken[b]) })
}

// requests returns copies of the requests for which pass returns true, in stored order. The caller can then run the slow danger analysis outside
// the lock.
func (h *Inbox) requests(pass func(*request) bool) (list []*request) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, r := range h.state.requests {
		if pass(r) {
			list = append(list, &request{ask: r.ask, notes: r.notes, about: r.session.about})
		}
	}
	return list
}
