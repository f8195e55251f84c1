package aep

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxDepth is how many levels of objects and arrays the data of an event may have.
const MaxDepth = 128

// ErrVersion is the error of an event whose attribute aep names another version than Version.
var ErrVersion = errors.New("unsupported version")

const notScalar = "must be a string, a boolean or an integer within ±(2^53-1)"

func invalid(attribute, why string) error {
	return fmt.Errorf("attribute %s %s", brief(attribute), why)
}

// Parse reads an event and checks its envelope (AEP-0001 §5); package check validates payloads.
// The event has a copy of the bytes, without the white space around them. The JSON is compacted only if it contains a line break.
func Parse(line []byte) (*Event, error) {
	line = bytes.Clone(trimSpace(line))
	if bytes.IndexByte(line, '\n') >= 0 || bytes.IndexByte(line, '\r') >= 0 {
		_ = (*jsontext.Value)(&line).Compact() // invalid JSON stays unchanged, and is refused below
	}
	p := parser{event: &Event{line: slices.Clip(line)}}
	var fault error
	err := walk(line, '{', func(name []byte, value jsontext.Value) bool {
		// Keep looking for the attribute aep after an error, so that an event of another version yields ErrVersion.
		if fault == nil || string(name) == "aep" {
			if why := p.read(name, value); why != "" && fault == nil {
				fault = invalid(string(name), why)
			}
		}
		return true
	})
	switch {
	case err != nil:
		return nil, err
	case p.version == nil && fault == nil:
		return nil, invalid("aep", "is missing")
	case p.version != nil && string(p.version) != Version:
		return nil, fmt.Errorf("attribute \"aep\" has the %w %s: only %s is supported", ErrVersion, brief(string(p.version)), Version)
	case fault != nil:
		return nil, fault
	}
	p.setTexts()
	if err := p.event.checkForms(); err != nil {
		return nil, err
	}
	if err := p.event.checkScope(); err != nil {
		return nil, err
	}
	return p.event, nil
}

type parser struct {
	event   *Event
	version []byte
	texts   [len(textNames)][]byte
}

// read parses one attribute. It returns why the attribute is invalid, or "".
func (p *parser) read(name []byte, value jsontext.Value) (why string) {
	e := p.event
	if value.Kind() == 'n' {
		return "is null: leave it out"
	}
	var text []byte
	if value.Kind() == '"' {
		text = unquote(value)
	}
	var err error
	switch string(name) {
	case "aep":
		if p.version = text; text == nil {
			return `must be the string "` + Version + `"`
		}
	case "seq":
		e.Sequenced = true
		return readCount(&e.Seq, value)
	case "epoch":
		return readCount(&e.Epoch, value)
	case "severity":
		e.Severity, err = ParseSeverity(string(text))
	case "capture":
		e.Capture, err = ParseCapture(string(text))
	case "data":
		if e.Data = value; value.Kind() != '{' || deeperThan(value, MaxDepth) {
			return fmt.Sprintf("must be an object of at most %d levels", MaxDepth)
		}
	default:
		i := slices.Index(textNames[:], string(name))
		if i < 0 {
			return e.readExtension(string(name), value)
		}
		if p.texts[i] = text; len(text) == 0 {
			return "must be a string that is not empty"
		}
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

func readCount(count *int64, value jsontext.Value) (why string) {
	n, ok := integer(value)
	if !ok || n < 0 {
		return "must be an integer from 0 to 2^53-1"
	}
	*count = n
	return ""
}

func (e *Event) readExtension(name string, value jsontext.Value) (why string) {
	if !isExtensionName(name) {
		return "is not a core attribute, and the name of an extension must be 1 to 20 characters from a-z and 0-9"
	}
	v, ok := scalar(value)
	if !ok {
		return notScalar
	}
	if e.Extensions == nil {
		e.Extensions = map[string]any{}
	}
	e.Extensions[name] = v
	return ""
}

// setTexts copies all string attributes into one allocation. It is separate from the line, so that keeping an id does not retain the
// payload.
func (p *parser) setTexts() {
	joined := make([]byte, 0, 512)
	for _, text := range p.texts {
		joined = append(joined, text...)
	}
	rest := string(joined)
	for i, field := range p.event.texts() {
		*field, rest = rest[:len(p.texts[i])], rest[len(p.texts[i]):]
	}
}

func (e *Event) checkForms() error {
	for _, required := range [...][2]string{{"id", e.ID}, {"type", e.Type}, {"time", e.Time}, {"source", e.Source}, {"agent", e.Agent}} {
		if required[1] == "" {
			return invalid(required[0], "is missing")
		}
	}
	switch {
	case !isType(e.Type):
		return invalid("type", "must be {category}.{rest} with a registered category, or x.{vendor}.{category}.{rest}, in lower case")
	case !isTime(e.Time):
		return invalid("time", "must be a time of RFC 3339, such as 2026-07-03T10:15:04Z")
	case !isURI(e.Source):
		return invalid("source", "must be a URI, such as aep://host/agent/name")
	case e.Traceparent != "" && !isTraceparent(e.Traceparent):
		return invalid("traceparent", "must have 2, 32, 16 and 2 lower-case hex digits with '-' between them")
	}
	return nil
}

// checkScope applies AEP-0001 §5.2.
func (e *Event) checkScope() error {
	if e.isAgentScoped() {
		if i := slices.Index([]bool{e.Session != "", e.Run != "", e.Step != "", e.Sequenced}, true); i >= 0 {
			return invalid([]string{"session", "run", "step", "seq"}[i], "must be left out of agent.* events")
		}
		return nil
	}
	switch foreign := e.IsForeign(); {
	case e.Session == "":
		return invalid("session", "is missing")
	case foreign && e.Sequenced:
		return invalid("seq", "must be left out of commands and attention.routed")
	case !foreign && !e.Sequenced:
		return invalid("seq", "is missing")
	}
	return nil
}
