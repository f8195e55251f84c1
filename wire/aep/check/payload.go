// Package check validates what aep.Parse leaves out: the payload of an event, and the rules between the events of a stream.
// It is for tests and tools. A relay must not require any of it (AEP-0001 §5).
package check

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/internal/schemas"
)

// Rule identifies a rule that an event can violate.
type Rule string

// The rules of one event, and then those of a stream.
const (
	Schema  Rule = "schema"  // the payload fits the schema of its type
	Capture Rule = "capture" // the payload has nothing above the declared level
	Subject Rule = "subject" // an event about a request has the request's id as its subject

	Identity Rule = "identity" // (source, id) identifies exactly one event
	Order    Rule = "order"    // the positions of a session rise
	Terminal Rule = "terminal" // a run or a session ends only once
	Pending  Rule = "pending"  // a session ends without an open request
	Ack      Rule = "ack"      // a command has one acknowledgement
	Choice   Rule = "choice"   // a select without "other" is answered with its own choices
)

var clauses = map[Rule]string{
	Schema: "AEP-0002 §5", Capture: "AEP-0002 §5.1", Subject: "AEP-0002 §7.1", Identity: "AEP-0001 §7.4", Order: "AEP-0001 §7.2",
	Terminal: "AEP-0002 §2", Pending: "AEP-0002 §7.2", Ack: "AEP-0004 §3", Choice: "AEP-0002 §5.3",
}

// Violation is the error of this package. Its detail quotes no value of a payload.
type Violation struct {
	Rule   Rule
	Detail string
}

// Error returns the detail and the clause of the specification.
func (v *Violation) Error() string { return v.Detail + " (" + clauses[v.Rule] + ")" }

func violation(rule Rule, format string, args ...any) error {
	return &Violation{rule, fmt.Sprintf(format, args...)}
}

// Payload returns the first *Violation of the rules for one event, or nil. An absent payload and a type without a schema pass.
func Payload(e *aep.Event) error {
	if e.Subject == "" && slices.Contains([]string{"attention.routed", "attention.answered", "attention.resolved", "attention.timeout"}, e.Type) {
		return violation(Subject, "%s must have the id of its request as its subject", e.Type)
	}
	if e.Data == nil {
		return nil
	}
	data, err := jsonschema.UnmarshalJSON(bytes.NewReader(e.Data))
	if err != nil {
		return violation(Schema, "data is not JSON")
	}
	if object, _ := data.(map[string]any); e.Capture == aep.None && len(object) > 0 {
		return violation(Capture, "an event at the capture level none must have no data")
	}
	field := schemas.Payloads()[e.Type]
	if field == nil || e.Capture == aep.None {
		return nil
	}
	if fault, ok := errors.AsType[*jsonschema.ValidationError](compiled()[e.Type]().Validate(data)); ok {
		return violation(Schema, "%s", describe(fault))
	}
	return checkLevel(field, data, e.Capture, "data")
}

var compiled = sync.OnceValue(func() map[string]func() *jsonschema.Schema {
	all := map[string]func() *jsonschema.Schema{}
	for eventType := range schemas.Payloads() {
		all[eventType] = sync.OnceValue(func() *jsonschema.Schema {
			// The schemas are embedded and tested; MustCompile panics if one failed to load.
			document, _ := jsonschema.UnmarshalJSON(bytes.NewReader(schemas.Source(eventType)))
			compiler := jsonschema.NewCompiler()
			compiler.AssertFormat()
			_ = compiler.AddResource("aep:///payload", document)
			return compiler.MustCompile("aep:///payload")
		})
	}
	return all
})

// describe formats the first schema error by its path. The library's messages would quote values, and come in no fixed order.
func describe(fault *jsonschema.ValidationError) string {
	if len(fault.Causes) > 0 {
		first := describe(fault.Causes[0])
		for _, cause := range fault.Causes[1:] {
			first = min(first, describe(cause))
		}
		return first
	}
	place := strings.Join(append([]string{"data"}, fault.InstanceLocation...), ".")
	switch k := fault.ErrorKind.(type) {
	case *kind.Required:
		return place + "." + k.Missing[0] + " is missing"
	case *kind.Type:
		return fmt.Sprintf("%s must have the type %s, not %s", place, strings.Join(k.Want, " or "), k.Got)
	case *kind.Enum:
		return fmt.Sprintf("%s must be one of %v", place, k.Want)
	}
	return fmt.Sprintf("%s violates the keyword %s of its schema", place, strings.Join(fault.ErrorKind.KeywordPath(), "."))
}

func checkLevel(field *schemas.Field, value any, level aep.Capture, place string) error {
	if field == nil {
		return nil
	}
	if needs, _ := aep.ParseCapture(cmp.Or(field.Capture, "metadata")); needs > level {
		return violation(Capture, "%s needs the capture level %s, but the event declares %s", place, needs, level)
	}
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if err := checkLevel(field.Properties[name], value[name], level, place+"."+name); err != nil {
				return err
			}
		}
	case []any:
		for i, element := range value {
			if err := checkLevel(field.Items, element, level, fmt.Sprintf("%s.%d", place, i)); err != nil {
				return err
			}
		}
	}
	return nil
}
