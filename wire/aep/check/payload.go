// Package check validates what aep.Parse leaves out: the payload of an event, and the rules between the events of a stream.
// It is for tests and tools. A relay must not require any of it (AEP-0001 §5).
package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/internal/schemas"
	"github.com/cotalctl/cotalctl/wire/internal/jsonschema"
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
	var data any
	decoder := json.NewDecoder(bytes.NewReader(e.Data))
	decoder.UseNumber() // a payload may have numbers of any size
	if !json.Valid(e.Data) || decoder.Decode(&data) != nil {
		return violation(Schema, "data is not JSON")
	}
	if object, _ := data.(map[string]any); e.Capture == aep.None && len(object) > 0 {
		return violation(Capture, "an event at the capture level none must have no data")
	}
	field := schemas.Payloads()[e.Type]
	if field == nil || e.Capture == aep.None {
		return nil
	}
	if fault, ok := errors.AsType[*jsonschema.Fault](compiled()[e.Type]().Validate(data, math.MaxInt)); ok {
		return violation(Schema, "%s", describe(fault))
	}
	return checkLevel(field, data, e.Capture, "data")
}

var compiled = sync.OnceValue(func() map[string]func() *jsonschema.Schema {
	all := map[string]func() *jsonschema.Schema{}
	for eventType := range schemas.Payloads() {
		all[eventType] = sync.OnceValue(func() *jsonschema.Schema { return compile(eventType) })
	}
	return all
})

// compile panics for a schema that is not valid. They are embedded, and tested.
func compile(eventType string) *jsonschema.Schema {
	const uri = "aep:///payload"
	var document any
	unread := json.Unmarshal(schemas.Source(eventType), &document)
	schema, err := jsonschema.Compile(uri, map[string]any{uri: document}, map[string]func(string) bool{"date-time": isDateTime})
	if err := cmp.Or(unread, err); err != nil {
		panic(err)
	}
	return schema
}

var dateTime = lazy.Regexp(`^(\d{4}-\d\d-\d\d[Tt]\d\d:\d\d):([0-5]\d|60)(?:\.\d+)?([Zz]|[+-](?:[01]\d|2[0-3]):[0-5]\d)$`)

// isDateTime reports whether text is a time of RFC 3339. Package time knows no leap second, and accepts more forms.
func isDateTime(text string) bool {
	parts := dateTime().FindStringSubmatch(text)
	if parts == nil {
		return false
	}
	minute, err := time.Parse("2006-01-02T15:04Z07:00", strings.ToUpper(parts[1]+parts[3]))
	return err == nil && (parts[2] != "60" || minute.UTC().Format("15:04") == "23:59")
}

// describe words a fault with the path that the specification would write.
func describe(fault *jsonschema.Fault) string {
	place := strings.Join(append([]string{"data"}, fault.Path()...), ".")
	switch fault.Keyword {
	case "required":
		return place + "." + fault.Member + " is missing"
	case "type":
		return fmt.Sprintf("%s must have the type %s, not %s", place, strings.Join(jsonschema.Strings(fault.Want), " or "), fault.Got)
	case "enum":
		return fmt.Sprintf("%s must be one of %v", place, fault.Want)
	}
	return fmt.Sprintf("%s violates the keyword %s of its schema", place, fault.Keyword)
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
