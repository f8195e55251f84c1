package subscription

import (
	"context"
	"hash/maphash"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// sweep replays all sessions in two passes over the log. Reading each session by itself would pass over the log once for each.
//
// The first pass finds the sessions whose stored events need no sorting or trimming: they are in order, have no duplicates, and fit the buffer.
// The second pass delivers those sessions. The few others are then replayed one by one.
type sweep struct {
	sessions   map[eventlog.Query]*tally
	delivering bool   // true in the second pass
	after      uint64 // the last sequence that this pass has read
}

type tally struct {
	events   int
	latest   aep.Position
	commands map[uint64]bool // keyed by a hash of source and id
	apart    bool            // the session must be replayed separately
	queued   bool
}

// sweepOn reads the next chunk of the log. Returning between chunks frees the scan slot for other readers.
func (s *Subscription) sweepOn(ctx context.Context) error {
	w, bytes := s.sweep, 0
	for e, err := range s.log.Scan(ctx, eventlog.Query{After: w.after, UpTo: s.head}) {
		if err != nil {
			return err
		}
		switch w.after = e.Stored; {
		case e.Session == "":
		case w.delivering:
			s.deliver(e, w.sessions[e.SessionQuery()])
		default:
			w.count(e, s.buffer)
		}
		if bytes += len(e.Bytes()); bytes >= keptBytes {
			return nil
		}
	}
	if w.delivering {
		s.sweep = nil
	}
	w.delivering, w.after = true, 0
	return nil
}

func (w *sweep) count(e *eventlog.Entry, buffer int) {
	query := e.SessionQuery()
	t := w.sessions[query]
	if t == nil {
		t = &tally{latest: aep.Position{Seq: -1}}
		w.sessions[query] = t
	}
	switch t.events++; {
	case t.apart || t.events > buffer:
		t.apart, t.commands = true, nil
	case e.Sequenced:
		at := aep.Position{Epoch: e.Epoch, Seq: e.Seq}
		t.apart, t.latest = at.Compare(t.latest) <= 0, at
	default:
		if t.commands == nil {
			t.commands = map[uint64]bool{}
		}
		t.apart, t.commands[idOf(e)] = t.commands[idOf(e)], true
	}
}

func idOf(e *eventlog.Entry) uint64 { return maphash.Comparable(idSeed, [2]string{e.Source, e.ID}) }

func (s *Subscription) deliver(e *eventlog.Entry, t *tally) {
	switch event := s.view(e); {
	case event == nil || t == nil || t.queued:
	case t.apart:
		t.queued, s.replays = true, append(s.replays, replay{query: e.SessionQuery()})
	default:
		s.queue = append(s.queue, replayItem{item: Item{Event: event}})
	}
}
