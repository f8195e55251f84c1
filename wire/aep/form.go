package aep

import (
	"crypto/sha256"

	"github.com/go-json-experiment/json/jsontext"
)

// Form describes the fields of a request of the kind form (AEP-0006), and so can tell which answers are free text.
// The zero Form knows no field. A Form keeps hashes, and no text of the request.
type Form struct {
	fields map[hash]formField
}

type hash = [sha256.Size]byte

type formField struct {
	text, closed bool // text: the type is string; closed: a select without "other"
	choices      map[hash]bool
}

// Form returns the form fields of an attention.requested event. For any other event it returns the zero Form.
func (e *Event) Form() Form {
	if e.Type != "attention.requested" {
		return Form{}
	}
	f := Form{map[hash]formField{}}
	for spec := range elements(memberOf(e.Data, "fields")) {
		kind := textOf(spec, "type")
		field := formField{kind == "string", kind == "select" && memberOf(spec, "other").Kind() != 't', map[hash]bool{}}
		for choice := range elements(memberOf(spec, "choices")) {
			field.choices[sha256.Sum256([]byte(textOf(choice, "id")))] = true
		}
		f.fields[sha256.Sum256([]byte(textOf(spec, "id")))] = field
	}
	return f
}

// Structural reports whether the answer to a field is allowed at the level metadata: a number, a boolean, or ids of the field's choices.
// For an unknown field no string is structural, even in an array, because a person may have typed it under "other".
func (f Form) Structural(id string, answer []byte) bool {
	field, value := f.fields[sha256.Sum256([]byte(id))], jsontext.Value(answer)
	if kind := value.Kind(); kind == '0' || kind == 't' || kind == 'f' {
		return !field.text
	}
	return !field.text && field.offers(value)
}

// Allows reports false for an answer that is not among the choices of a select without "other" (AEP-0002 §5.3).
func (f Form) Allows(id string, answer []byte) bool {
	field := f.fields[sha256.Sum256([]byte(id))]
	return !field.closed || field.offers(answer)
}

func (f formField) offers(value jsontext.Value) bool {
	isChoice := func(v jsontext.Value) bool { return v.Kind() == '"' && f.choices[sha256.Sum256(unquote(v))] }
	if value.Kind() != '[' {
		return isChoice(value)
	}
	for element := range elements(value) {
		if !isChoice(element) {
			return false
		}
	}
	return len(f.choices) > 0
}
