package ep

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Void is the schema for the input or output of a command that has no payload there.
const Void = `{"type":"null"}`

// maxPayloadDepth bounds how far a validation recurses.
const maxPayloadDepth = 128

// Schema is a compiled JSON Schema 2020-12.
type Schema struct {
	Document json.RawMessage // the root, in canonical form
	compiled *jsonschema.Schema
	meter    *meter
	plain    *plain
}

// compile compiles a bundle's schema. A reference may only name another document of the bundle, by its digest.
func compile(b bundle) (*Schema, error) {
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft2020)
	c.UseLoader(jsonschema.SchemeURLLoader{})
	m, parts := newMeter(c), 0
	var root any
	for digest, document := range b.documents {
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(document))
		if parts += countParts(value); parts > maxSchemaParts {
			return nil, fmt.Errorf("a schema has more than %d objects and booleans", maxSchemaParts)
		} else if err == nil {
			err = c.AddResource(digest, value)
		}
		if err != nil {
			return nil, err
		} else if digest == b.root {
			root = value
		}
	}
	compiled, err := c.Compile(b.root)
	if m.exceeded { // the library's error would quote the pattern first
		return nil, errPatterns
	} else if invalid, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		return nil, fmt.Errorf("it is not valid as a JSON Schema: %w", firstCause(invalid.Err))
	} else if err != nil {
		return nil, errors.New(oneLine(err))
	}
	if compiled.DraftVersion != 2020 {
		return nil, fmt.Errorf("$schema must be draft 2020-12, not draft %d", compiled.DraftVersion)
	}
	m.attach()
	return &Schema{b.documents[b.root], compiled, m, plainOf(root)}, nil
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
	return firstCause(s.meter.validate(s.compiled, value))
}

// firstCause cuts the tree of a failed validation down to its first leaf.
func firstCause(err error) error {
	if failure, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		for len(failure.Causes) > 0 {
			failure = failure.Causes[0]
		}
		return errors.New(oneLine(failure))
	}
	return err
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

// oneLine formats an error, without its location if that is the whole value.
func oneLine(err error) string {
	return strings.TrimPrefix(strings.Join(strings.Fields(Cut(err.Error(), 800)), " "), "at '': ")
}
