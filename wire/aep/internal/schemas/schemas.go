// Package schemas has the payload schemas of AEP 0.1, and the capture level of each field. NOTICE has their origin and licence.
package schemas

import (
	"embed"
	"strings"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

//go:embed types
var files embed.FS

// Field describes a value's shape and capture level, as its schema declares them.
type Field struct {
	Type       any               `json:"type"`          // a string, a list of them, or nil for an enum of strings
	Capture    string            `json:"x-aep-capture"` // the lowest level at which it may be present; "" is metadata
	Properties map[string]*Field `json:"properties"`
	Items      *Field            `json:"items"`
}

// Admits reports whether the schema allows this kind of value. Any number is accepted for an integer.
func (f *Field) Admits(kind jsontext.Kind) bool {
	switch f.Type {
	case nil, "string":
		return kind == '"'
	case "integer", "number":
		return kind == '0'
	case "boolean":
		return kind == 't' || kind == 'f'
	case "object":
		return kind == '{'
	case "array":
		return kind == '['
	}
	return kind == '{' || kind == '"' // ["object", "string"] is the only list of types in AEP 0.1
}

// Source returns the JSON Schema of a type's payload, or nil if it has none.
func Source(eventType string) []byte {
	source, _ := files.ReadFile("types/" + eventType + ".schema.json")
	return source
}

// Payloads returns the payload of each type that has a schema. The caller must not change them.
var Payloads = sync.OnceValue(func() map[string]*Field {
	payloads := map[string]*Field{}
	entries, _ := files.ReadDir("types")
	for _, entry := range entries {
		eventType, field := strings.TrimSuffix(entry.Name(), ".schema.json"), new(Field)
		if err := json.Unmarshal(Source(eventType), field); err != nil {
			panic("the embedded schema of " + eventType + ": " + err.Error())
		}
		payloads[eventType] = field
	}
	return payloads
})
