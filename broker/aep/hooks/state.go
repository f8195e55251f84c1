package hooks

import (
	"cmp"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Extension attributes. They let any instance rebuild a session from its events, at any capture level. The inbox reads the exported ones.
const (
	ExtElse     = "cotalctlelse"     // the outcome of a request if it is not answered
	extHolder   = "cotalctlholder"   // the instance at which a request waits for its answer
	extCall     = "cotalctlcall"     // the hook.call of a request or tool event
	extCallID   = "cotalctlcallid"   // the agent's id for the call of a request or tool event
	extSubagent = "cotalctlsubagent" // the id of the subagent that caused the event
	ExtSeen     = "cotalctlseen"     // the digest of the prompt that was shown for an answer
	ExtRule     = "cotalctlrule"     // the rule behind an attention.answered event
	ExtWhy      = "cotalctlwhy"      // the reason for a dismissal, from the list below
	extCommand  = "cotalctlcommand"  // the command.key of an acknowledgement
)

// Why a request ended without an answer.
const (
	WhyClosed    = "hook-closed"
	WhyNextEvent = "next-event"
	whyStopping  = "receiver-stopped"
	whyLost      = "receiver-lost"
	whyCancelled = "cancelled"
	whyExpired   = "expired"
)

const (
	maxCommands = 1024 // unacknowledged commands; further ones are ignored, and their senders must retry
	maxKept     = 64   // limit for each of a state's lists: requests, calls, acknowledgements and ended runs
	maxName     = 256  // bytes kept of an id or a source
)

// state is a session as rebuilt from the log. Only apply changes it.
type state struct {
	source         string
	epoch, seq     int64
	begun          bool // the session has at least one event
	started, ended time.Time
	run            *run
	endedRuns      []string
	calls          []*call    // tool calls that were requested and have not ended
	requests       []*request // the open requests
	commands       []*command // the unacknowledged commands, in stored order
	acks           []*aep.Event
}

type run struct {
	id, event string
	started   time.Time
	cancel    *command // the accepted control.cancel, if any
}

type call struct {
	what, id, event, subagent string
	asked                     bool // true if a permission request belongs to this call
}

type request struct {
	id, holder, what, callID, subagent, run string
	asked, expires                          time.Time
	accepted                                *command // the accepted answer, if any
	answered                                string   // the id of attention.answered
	byRule                                  bool
}

type command struct {
	key                   string // hash of the party, source and id
	id, by, kind, run     string
	request, option, seen string // set for an answer
	scope                 string // set for a cancel
	text                  string // the reason for the answer or the cancel
	stored                uint64
}

func extension(e *aep.Event, name string) string {
	s, _ := e.Extensions[name].(string)
	return clip(s, maxName)
}

// keep appends item to list, and drops the oldest item if the list exceeds maxKept.
func keep[T any](list []T, item T) []T {
	if len(list) == maxKept {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, item)
}

func find[T any](list []*T, match func(*T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return nil
}

func (s *state) request(id string) *request {
	return find(s.requests, func(r *request) bool { return r.id == id })
}

// apply updates the state with the session's next entry. It tolerates duplicates.
func (s *state) apply(e *eventlog.Entry) {
	switch {
	case e.IsCommand():
		if !control.IsRule(e.Event) && len(e.ID) <= maxName && len(s.commands) < maxCommands {
			s.commands = append(s.commands, readCommand(e))
		}
		return
	case !e.Sequenced || e.By != e.Owner:
		return
	}
	isNew := !s.begun || e.Position().Compare(aep.Position{Epoch: s.epoch, Seq: s.seq}) > 0
	if e.Category() == "control" {
		s.acknowledged(e, isNew)
	}
	if !isNew {
		return
	}
	if !s.begun && len(e.Source) <= 4*maxName {
		s.source = clip(e.Source, 4*maxName)
	}
	s.begun, s.epoch, s.seq = true, e.Epoch, e.Seq
	switch e.Category() {
	case "session", "run":
		s.applyLifecycle(e)
	case "tool":
		s.applyTool(e.Event)
	case "attention":
		s.applyAttention(e)
	}
}

func (s *state) applyLifecycle(e *eventlog.Entry) {
	switch e.Type {
	case "session.started":
		s.started = e.At
	case "session.ended":
		s.ended = e.At
	case "run.started":
		s.run = &run{id: clip(e.Run, maxName), event: clip(e.ID, maxName), started: e.At}
	case "run.finished", "run.failed", "run.cancelled":
		s.run, s.endedRuns = nil, keep(s.endedRuns, clip(e.Run, maxName))
		s.calls = slices.DeleteFunc(s.calls, func(c *call) bool { return c.subagent == "" })
	}
}

func (s *state) applyTool(e *aep.Event) {
	what, id := extension(e, extCall), extension(e, extCallID)
	if e.Type == "tool.requested" {
		s.calls = keep(s.calls, &call{what: what, id: id, event: clip(e.ID, maxName), subagent: extension(e, extSubagent)})
	} else if ended := s.call(what, id); ended != nil {
		s.calls = slices.DeleteFunc(s.calls, func(c *call) bool { return c == ended })
	}
}

func (s *state) call(what, id string) *call {
	return find(s.calls, func(c *call) bool { return sameCall(c.what, c.id, what, id) })
}

// sameCall compares ids if both are known, and content otherwise. Content is less reliable: concurrent calls may be identical, and the user
// may edit a command at the terminal.
func sameCall(what, id, otherWhat, otherID string) bool {
	if id != "" && otherID != "" {
		return id == otherID
	}
	return what == otherWhat
}

func (s *state) applyAttention(e *eventlog.Entry) {
	r := s.request(e.Subject)
	switch {
	case e.Type == "attention.requested":
		var data struct {
			Expires time.Time `json:"expires_at"`
		}
		_ = json.Unmarshal(e.Data, &data) // an event captured at level "none" has no data
		r = &request{
			id: clip(e.ID, maxName), run: clip(e.Run, maxName), asked: e.At, expires: data.Expires, holder: extension(e.Event, extHolder),
			what: extension(e.Event, extCall), callID: extension(e.Event, extCallID), subagent: extension(e.Event, extSubagent),
		}
		s.requests = keep(s.requests, r)
		if c := find(s.calls, func(c *call) bool { return c.event == e.Cause }); c != nil {
			c.asked = true
		}
	case r == nil:
	case e.Type == "attention.answered":
		r.answered, r.byRule = clip(e.ID, maxName), extension(e.Event, ExtRule) != ""
	case e.Type == "attention.resolved" || e.Type == "attention.timeout":
		s.requests = slices.DeleteFunc(s.requests, func(other *request) bool { return other == r })
	}
}

// acknowledged applies an acknowledgement, and removes the earlier deliveries of its command from the pending list.
func (s *state) acknowledged(ack *eventlog.Entry, isNew bool) {
	key := extension(ack.Event, extCommand)
	c := find(s.commands, func(c *command) bool { return c.key == key })
	s.commands = slices.DeleteFunc(s.commands, func(c *command) bool { return c.key == key && c.stored < ack.Stored })
	if !isNew || c == nil || len(ack.Bytes()) > maxText {
		return
	}
	s.acks = keep(s.acks, ack.Event)
	switch r := s.request(c.request); {
	case ack.Type != "control.accepted":
	case c.kind == "control.cancel" && s.run != nil:
		s.run.cancel = c
	case r != nil && r.accepted == nil:
		r.accepted = c
	}
}

func readCommand(e *eventlog.Entry) *command {
	var data struct {
		Answer struct {
			Option string `json:"option"`
			Text   string `json:"text"`
		} `json:"answer"`
		Scope  string `json:"scope"`
		Reason string `json:"reason"`
	}
	c := &command{
		key: hash(e.By, e.Source, e.ID), id: clip(e.ID, maxName), by: clip(e.By, maxName), kind: clip(e.Type, maxName), stored: e.Stored,
		request: clip(e.Subject, maxName), run: clip(e.Run, maxName), seen: extension(e.Event, ExtSeen),
	}
	if seen, ok := e.Extensions[ExtSeen]; ok && (c.seen == "" || c.seen != seen) {
		c.seen = "malformed"
	}
	if json.Unmarshal(e.Data, &data) == nil {
		c.option, c.scope = clip(data.Answer.Option, maxName), clip(data.Scope, maxName)
		c.text = clip(cmp.Or(data.Answer.Text, data.Reason), maxText)
	}
	return c
}
