package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/wire/internal/jsonschema"
)

// Void is the schema for the input or output of a command that has no payload there.
const Void = `{"type":"null"}`

// The budgets of §13.7 count work, not time, so that a permanent decision does not depend on the machine's load.
const (
	maxClusters     = 64
	maxSchemaParts  = 4096    // objects and booleans in a schema and all that it refers to
	maxSteps        = 500_000 // limit for one validation
	maxPayloadDepth = 128     // bounds how far a validation recurses
)

// Schema is a compiled JSON Schema 2020-12.
type Schema struct {
	Document json.RawMessage // the root, in canonical form
	compiled *jsonschema.Schema
	plain    *plain
}

// compile compiles a bundle's schema. A reference may only name another document of the bundle, by its digest.
func compile(b bundle) (*Schema, error) {
	documents := map[string]any{}
	parts := 0
	for digest, document := range b.documents {
		var value any
		if err := Unmarshal(document, &value); err != nil {
			return nil, err
		}
		documents[digest] = value
		parts += jsonschema.Parts(value)
	}
	if parts > maxSchemaParts {
		return nil, fmt.Errorf("a schema has more than %d objects and booleans", maxSchemaParts)
	}
	compiled, err := jsonschema.Compile(b.root, documents, nil)
	if err != nil {
		return nil, oneLine(err)
	}
	return &Schema{b.documents[b.root], compiled, plainOf(documents[b.root])}, nil
}

// Validate checks a payload. An absent one counts as null. A payload that takes too many steps to check is refused.
func (s *Schema) Validate(payload []byte) error {
	if len(payload) == 0 {
		payload = []byte("null")
	}
	if string(s.Document) == "{}" || string(s.Document) == `{"type":"object"}` && payload[0] == '{' {
		return nil // the syntax was checked when the envelope was read or written
	}
	if s.plain.admits(payload) {
		return nil
	}
	return s.validate(payload)
}

func (s *Schema) validate(payload []byte) error {
	var value any
	if err := Unmarshal(payload, &value); err != nil {
		return err
	}
	if deeper(value, maxPayloadDepth) {
		return fmt.Errorf("it nests more than %d levels deep", maxPayloadDepth)
	}
	if err := s.compiled.Validate(value, maxSteps); err != nil {
		return oneLine(err)
	}
	return nil
}

func deeper(value any, levels int) bool {
	switch v := value.(type) {
	case map[string]any:
		for _, member := range v {
			if levels == 0 || deeper(member, levels-1) {
				return true
			}
		}
	case []any:
		for _, item := range v {
			if levels == 0 || deeper(item, levels-1) {
				return true
			}
		}
	}
	return false
}

// oneLine shortens an error that may quote a schema.
func oneLine(err error) error {
	return errors.New(strings.Join(strings.Fields(Cut(err.Error(), 800)), " "))
}
