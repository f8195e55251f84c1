package check

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Stream checks events in the order in which their emitters wrote them. The zero Stream is ready.
// It keeps a few hashes for each event, and for each field and choice of a form that is still open.
type Stream struct {
	contents map[key]key // keyed by source and id
	sessions map[key]*session
	happened map[key]bool // the ends of runs and sessions, and acknowledgements
}

type session struct {
	last aep.Position
	open map[key]aep.Form // the requests that wait, by id
}

type key [16]byte

func keyOf(parts ...string) key {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return key(sum[:])
}

// Add checks e by itself and against the earlier events, and returns the first *Violation or nil. An identical redelivery is allowed.
func (s *Stream) Add(e *aep.Event) error {
	if s.contents == nil {
		s.contents, s.sessions, s.happened = map[key]key{}, map[key]*session{}, map[key]bool{}
	}
	digest, _ := aep.Digest(e.Bytes()) // cannot fail: an event is valid JSON
	id, content := keyOf(e.Source, e.ID), keyOf(digest)
	if first, seen := s.contents[id]; seen {
		if first != content {
			return violation(Identity, "the id %.40q belongs to another event of this source", e.ID)
		}
		return nil
	}
	s.contents[id] = content
	if !e.Sequenced {
		return Payload(e)
	}
	name := keyOf(e.Source, e.Session)
	if s.sessions[name] == nil {
		s.sessions[name] = &session{last: aep.Position{Seq: -1}, open: map[key]aep.Form{}}
	}
	// Every rule sees every event, so that one fault does not cause others later.
	return cmp.Or(Payload(e), s.sessions[name].advance(e), s.once(e), s.sessions[name].attend(e))
}

func (s *session) advance(e *aep.Event) error {
	at := aep.Position{Epoch: e.Epoch, Seq: e.Seq}
	if at.Compare(s.last) <= 0 {
		return violation(Order, "epoch %d seq %d does not follow epoch %d seq %d", at.Epoch, at.Seq, s.last.Epoch, s.last.Seq)
	}
	s.last = at
	return nil
}

// once checks what may happen only once in a session.
func (s *Stream) once(e *aep.Event) error {
	again := func(what, id string) bool {
		k := keyOf(e.Source, e.Session, what, id)
		before := s.happened[k]
		s.happened[k] = true
		return before
	}
	switch e.Type {
	case "run.finished", "run.failed", "run.cancelled":
		if e.Run != "" && again("run", e.Run) {
			return violation(Terminal, "the run %.40q has already ended", e.Run)
		}
	case "session.ended":
		if again("session", "") {
			return violation(Terminal, "the session %.40q has already ended", e.Session)
		}
	case "control.accepted", "control.rejected":
		if e.Cause != "" && again("ack", e.Cause) {
			return violation(Ack, "the command %.40q already has a different acknowledgement", e.Cause)
		}
	}
	return nil
}

// attend follows the requests of a session (AEP-0002 §7).
func (s *session) attend(e *aep.Event) error {
	switch e.Type {
	case "attention.requested":
		s.open[keyOf(e.ID)] = e.Form()
	case "attention.resolved", "attention.timeout":
		delete(s.open, keyOf(e.Subject))
	case "attention.answered":
		if form, ok := s.open[keyOf(e.Subject)]; ok {
			return checkValues(e, form)
		}
	case "session.ended":
		if n := len(s.open); n > 0 {
			clear(s.open)
			return violation(Pending, "the session ends with %d of its requests neither resolved nor timed out", n)
		}
	}
	return nil
}

func checkValues(e *aep.Event, form aep.Form) error {
	var data struct {
		Answer struct {
			Values map[string]jsontext.Value `json:"values"`
		} `json:"answer"`
	}
	_ = json.Unmarshal(e.Data, &data) // Payload reports malformed data
	values := data.Answer.Values
	for _, id := range slices.Sorted(maps.Keys(values)) {
		switch {
		case !form.Allows(id, values[id]):
			return violation(Choice, "the value of the field %.40q is not one of its choices, and the field allows no other value", id)
		case e.Capture < aep.Redacted && !form.Structural(id, values[id]):
			return violation(Capture, "the value of the field %.40q is free text, which needs the capture level redacted", id)
		}
	}
	return nil
}
