// Package jsonschema validates JSON by a schema of draft 2020-12, within a budget of steps.
//
// Cotal (§13.7) bounds the work of a validation, and keeps the verdict for ever. So the budget counts steps, not time, and keywords and
// members are visited in a fixed order. The Go library that can be metered follows map order, and compiles five metaschemas at each start
// of a program. The tests use it as their oracle, beside the official test suite.
//
// Schemas and values are what encoding/json decodes into an any. compile.go reads a schema, and validate.go applies it.
package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	maxPatternBytes = 1024    // limit for one pattern
	maxInstructions = 100_000 // limit for all patterns of a schema
	bytesPerStep    = 128     // string bytes per step; a pattern multiplies the steps by its instructions
)

var (
	// ErrBudget means that a validation has used up its steps, for example through references that double at each level.
	ErrBudget = errors.New("checking it against the schema takes too many steps")

	errPatterns = fmt.Errorf("a pattern may have at most %d bytes, and all patterns together at most %d instructions", maxPatternBytes, maxInstructions)
)

// Fault is the first place where a value breaks a schema. Its message quotes names of members, but no other part of the value.
type Fault struct {
	Keyword string // "" for the schema false
	Want    any    // the keyword's value
	Got     string // the type of the value
	Member  string // the member that is missing or not allowed

	outward []string // the path, from the value to the root
}

// Path returns the names and indexes that lead to the value.
func (f *Fault) Path() []string {
	path := slices.Clone(f.outward)
	slices.Reverse(path)
	return path
}

// below notes that the fault, if there is one, is in this member or item.
func (f *Fault) below(name string) *Fault {
	if f != nil {
		f.outward = append(f.outward, name)
	}
	return f
}

// demands says what each keyword asks for. %s is the keyword's value.
var demands = map[string]string{
	"":                 "no value is allowed here",
	"$ref":             "the schema refers to itself without end",
	"const":            "it must be %s",
	"enum":             "it must be one of %s",
	"format":           "it must have the format %s",
	"minimum":          "it must be at least %s",
	"maximum":          "it must be at most %s",
	"exclusiveMinimum": "it must be more than %s",
	"exclusiveMaximum": "it must be less than %s",
	"multipleOf":       "it must be a multiple of %s",
	"minLength":        "its length must be at least %s",
	"maxLength":        "its length must be at most %s",
	"pattern":          "it must match the pattern %s",
	"minItems":         "the number of its items must be at least %s",
	"maxItems":         "the number of its items must be at most %s",
	"uniqueItems":      "its items must all differ",
	"minContains":      `at least %s of its items must fit "contains"`,
	"maxContains":      `at most %s of its items may fit "contains"`,
	"minProperties":    "the number of its properties must be at least %s",
	"maxProperties":    "the number of its properties must be at most %s",
	"not":              `it must not fit the schema of "not"`,
	"oneOf":            `it must fit only one schema of "oneOf"`,
}

func (f *Fault) Error() string {
	var text string
	switch f.Keyword {
	case "type":
		text = fmt.Sprintf("its type must be %s, not %s", strings.Join(Strings(f.Want), " or "), f.Got)
	case "required":
		text = fmt.Sprintf("missing property '%s'", escaped(f.Member))
	case "additionalProperties", "propertyNames":
		text = fmt.Sprintf("it must not have the property '%s'", escaped(f.Member))
	default:
		text = strings.Replace(demands[f.Keyword], "%s", encode(f.Want), 1)
	}
	return located(f.Path(), text)
}

// located puts the JSON pointer of a path before a message.
func located(path []string, text string) string {
	if len(path) == 0 {
		return text
	}
	var pointer strings.Builder
	escape := strings.NewReplacer("~", "~0", "/", "~1")
	for _, name := range path {
		pointer.WriteString("/" + escape.Replace(name))
	}
	return fmt.Sprintf("at '%s': %s", escaped(pointer.String()), text)
}

// escaped makes a name printable, and fit to stand between single quotes.
func escaped(name string) string {
	quoted := fmt.Sprintf("%q", name)
	return strings.NewReplacer(`\"`, `"`, `'`, `\'`).Replace(quoted[1 : len(quoted)-1])
}
