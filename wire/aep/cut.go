package aep

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/aep/internal/schemas"
)

// Cut returns the event reduced to the capture level ceiling (AEP-0001 §8.2). It returns e itself if e is not above that level.
//
// Otherwise the result is at metadata or none, because only a Redactor can make an event redacted. Fields above metadata are removed,
// the prompt of a request is synthesized, labels become ids, and the values of a form keep their numbers and booleans.
// Anything that cannot be classified is removed too: the payload of a type without a schema, and a value that does not fit its schema.
// All other attributes stay, in their order.
func (e *Event) Cut(ceiling Capture) *Event {
	if e.Capture <= ceiling {
		return e
	}
	return gate{event: e, level: min(ceiling, Metadata)}.apply()
}

// gate rewrites one event for a level below full.
type gate struct {
	event    *Event
	level    Capture
	redactor Redactor // used at the level redacted
	form     Form     // the form that the event answers, if known
}

func (g gate) apply() *Event {
	e := g.event
	payload := schemas.Payloads()[e.Type]
	switch {
	case g.level == None || e.Data == nil:
		return e.with(g.level, nil)
	case payload != nil:
		return e.with(g.level, g.value(payload, e.Data, 0))
	case g.level == Redacted:
		return e.with(g.level, g.redactor.value(e.Data, false))
	case e.Capture == g.level:
		return e
	}
	return e.with(g.level, nil)
}

// with returns the event with another level and payload.
func (e *Event) with(level Capture, data []byte) *Event {
	line, declared := append(make([]byte, 0, len(e.line)-min(len(e.line), len(e.Data))+len(data)+32), '{'), false
	for name, value := range members(e.line) {
		switch name {
		case "capture":
			value, declared = quote(level.String()), true
		case "data":
			value = data
		}
		if value != nil {
			line = appendMember(line, name, value)
		}
	}
	if !declared {
		line = appendMember(line, "capture", quote(level.String()))
	}
	changed := *e
	changed.Capture, changed.Data, changed.line = level, data, slices.Clip(append(line, '}'))
	return &changed
}

// value returns value reduced to the gate's level, or nil to drop it. place is its 1-based index if it is an array element.
func (g gate) value(field *schemas.Field, value jsontext.Value, place int) []byte {
	needs, _ := ParseCapture(cmp.Or(field.Capture, "metadata"))
	switch {
	case needs > g.level || !field.Admits(value.Kind()):
		return nil
	case needs == Redacted:
		return g.redactor.value(value, false)
	case value.Kind() == '{':
		return rewriteObject(value, func(name string, member jsontext.Value) []byte {
			if kept, starred := g.starred(field, value, place, name, member); starred {
				return kept
			}
			if known := field.Properties[name]; known != nil {
				return g.value(known, member, 0)
			}
			if g.level == Redacted {
				return g.redactor.value(member, isSecretName(name))
			}
			return member // a field without an annotation is metadata (AEP-0002 §5.1 rule 4)
		})
	case value.Kind() == '[':
		return rewriteArray(value, func(place int, element jsontext.Value) []byte { return g.value(field.Items, element, place) })
	}
	return value
}

// starred handles the members that are classed as metadata, but contain free text at higher levels (AEP-0002 §8, AEP-0006). This includes
// the member cotalctl, which the hook receiver adds.
func (g gate) starred(field *schemas.Field, object jsontext.Value, place int, name string, member jsontext.Value) (kept []byte, ok bool) {
	known, request := field.Properties[name] != nil, g.event.Type == "attention.requested"
	switch ok = name == "cotalctl" || known && (name == "values" || request && (name == "prompt" || name == "label")); {
	case !ok:
		return nil, false
	case g.level == Redacted:
		return g.redactor.value(member, false), true
	case name == "label":
		return quote(cmp.Or(textOf(object, "id"), strconv.Itoa(place))), true
	case name == "prompt":
		prompt := g.event.Agent + " requests " + cmp.Or(textOf(object, "kind"), "attention")
		if g.event.Subject != "" {
			prompt += ": " + g.event.Subject
		}
		return quote(prompt), true
	case member.Kind() != '{':
		return nil, true
	}
	return rewriteObject(member, func(id string, value jsontext.Value) []byte {
		if !g.form.Structural(id, value) {
			return nil
		}
		return value
	}), true
}
