package compile

import (
	"strconv"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// value is a bound parameter, field, list element, resource or collection member. A nil *value is absent.
type value struct {
	text     string             // of a scalar, enum or bool; of a resource or member its name
	list     []*value           // of a list
	fields   map[string]*value  // of a record
	record   *contract.Record   // of a record
	branch   string             // case of a one-of record
	grammar  *contract.Grammar  // of a scalar, for its as-token transform
	resource *contract.Resource // of a resource
	kind     *contract.Kind     // of a member of kinds
	path     string             // of an element of a list: the parameter's dotted path
	pos      contract.Pos       // of the same, where it came from a file
	isList   bool
	number   bool       // text is a JSON number
	boolean  bool       // text is "true" or "false" of a boolean
	iterated bool       // some row iterated the list that the record is in
	used     bool       // some row that iterated it met its conditions
	open     *openValue // of a hole that may have fields
}

// openValue makes the parts of an unknown value when a template asks for them.
type openValue struct {
	field  func(name string) (*value, error) // nil: no such field
	branch func() (*value, error)            // of a one-of record: one of its cases
}

func textValue(s string) *value { return &value{text: s} }

// present reports whether a value was given: an empty list and an absent optional are not.
func (v *value) present() bool { return v != nil && (!v.isList || len(v.list) > 0) }

// identity is equal for equal values only: what makes two elements of a list the same.
func (v *value) identity(buf *[]byte) string {
	if v.fields == nil && !v.isList {
		return v.text
	}
	*buf = v.appendIdentity((*buf)[:0])
	return string(*buf)
}

// appendIdentity writes every text with its length before it, so that no text can be taken for structure.
func (v *value) appendIdentity(b []byte) []byte {
	if v.fields == nil && !v.isList {
		return appendSized(b, v.text)
	}
	b = appendSized(b, v.branch)
	b = append(strconv.AppendInt(b, int64(len(v.list)), 10), '[')
	for _, e := range v.list {
		b = e.appendIdentity(b)
	}
	b = append(strconv.AppendInt(b, int64(len(v.fields)), 10), '{')
	for _, p := range v.declaredFields() {
		if field := v.fields[p.Name]; field != nil {
			b = field.appendIdentity(appendSized(b, p.Name))
		}
	}
	return b
}

// declaredFields returns the fields that the value's record, or its case of a one-of record, declares.
func (v *value) declaredFields() []*contract.Param {
	switch {
	case v.record == nil:
		return nil
	case v.branch != "":
		return v.record.Cases[v.branch]
	}
	return v.record.Fields
}

func appendSized(b []byte, text string) []byte {
	return append(append(strconv.AppendInt(b, int64(len(text)), 10), ':'), text...)
}
