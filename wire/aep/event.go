// Package aep reads and writes the events of the Agent Event Protocol 0.1, and gives them their subjects on NATS.
//
// Parse and New make an Event, a Space names its subject, a Filter selects it, and Event.Cut reduces it to a lower capture level.
// An Adapter does the same at the source, where it also redacts. Reader and Writer are the JSONL binding.
// The package has no clock, no randomness and no network: ids and times are the caller's.
package aep

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Version is the version of the protocol, and the attribute aep of every event.
const Version = "0.1"

// Event is one envelope of AEP-0001 §5. An empty string is an absent attribute.
//
// An event from Parse or New keeps its encoded bytes, so it must not be changed. Change a copy instead, and pass that to New.
type Event struct {
	ID, Type, Subject, Time, Source, Agent, Session, Run, Step, Cause, Traceparent string

	Seq, Epoch int64
	Sequenced  bool // has a seq: true except for agent.* events, commands and attention.routed
	Severity   Severity
	Capture    Capture
	Extensions map[string]any // values are string, int64 or bool; nil if there are none
	Data       []byte         // a JSON object, or nil

	line []byte
}

// textNames are the attributes that Event holds as strings, in the order of Event.texts.
var textNames = [...]string{"id", "type", "subject", "time", "source", "agent", "session", "run", "step", "cause", "traceparent"}

func (e *Event) texts() [len(textNames)]*string {
	return [...]*string{&e.ID, &e.Type, &e.Subject, &e.Time, &e.Source, &e.Agent, &e.Session, &e.Run, &e.Step, &e.Cause, &e.Traceparent}
}

func isCore(name string) bool {
	return slices.Contains(textNames[:], name) || slices.Contains([]string{"aep", "seq", "epoch", "severity", "capture", "data"}, name)
}

// New encodes e and checks it as Parse does. It writes seq wherever the type needs one, so Sequenced may be left out.
// It leaves out an epoch of 0 and the severity info. Bytes that are not UTF-8 become U+FFFD.
func New(e Event) (*Event, error) {
	line := appendMember([]byte{'{'}, "aep", quote(Version))
	for i, text := range e.texts() {
		if *text != "" {
			line = appendMember(line, textNames[i], quote(*text))
		}
	}
	if e.Sequenced || e.Seq != 0 || !e.isAgentScoped() && !e.IsForeign() {
		line = appendMember(line, "seq", fmt.Append(nil, e.Seq))
	}
	if e.Epoch != 0 {
		line = appendMember(line, "epoch", fmt.Append(nil, e.Epoch))
	}
	if e.Severity != Info {
		line = appendMember(line, "severity", quote(e.Severity.String()))
	}
	line = appendMember(line, "capture", quote(e.Capture.String()))
	for _, name := range slices.Sorted(maps.Keys(e.Extensions)) {
		if isCore(name) {
			return nil, invalid(name, "is a core attribute, and cannot be an extension")
		}
		value, err := json.Marshal(e.Extensions[name], jsontext.AllowInvalidUTF8(true))
		if err != nil {
			return nil, invalid(name, notScalar)
		}
		line = appendMember(line, name, value)
	}
	if len(e.Data) > 0 {
		data := jsontext.Value(slices.Clone(e.Data))
		if err := data.Compact(); err != nil {
			return nil, invalid("data", "must be one JSON object")
		}
		line = appendMember(line, "data", data)
	}
	return Parse(append(line, '}'))
}

// Bytes returns the event as one line of JSON, without a newline. The caller must not change it.
func (e *Event) Bytes() []byte { return e.line }

// Position returns the event's position in its session. It is meaningful only if the event is Sequenced.
func (e *Event) Position() Position { return Position{Session: e.Session, Epoch: e.Epoch, Seq: e.Seq} }

// IsCommand reports whether the event is a command of AEP-0004. Acknowledgements are not commands.
func (e *Event) IsCommand() bool {
	switch e.Type {
	case "control.attention.respond", "control.cancel", "control.pause", "control.resume":
		return true
	}
	return strings.HasPrefix(e.Type, "x.") && e.Category() == "control"
}

// IsForeign reports whether a party other than the session's owner may emit the event (AEP-0001 §5.2).
func (e *Event) IsForeign() bool { return e.IsCommand() || e.Type == "attention.routed" }

// Category returns the first token of the type. For a vendor's type it returns the token after the vendor's name.
func (e *Event) Category() string {
	rest, vendors := strings.CutPrefix(e.Type, "x.")
	if vendors {
		_, rest, _ = strings.Cut(rest, ".")
	}
	category, _, _ := strings.Cut(rest, ".")
	return category
}

// isAgentScoped reports whether the event is about the agent itself, and so has no session.
func (e *Event) isAgentScoped() bool { return strings.HasPrefix(e.Type, "agent.") }
