package compile

import (
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// value is a bound parameter, field, list element, resource or collection member. A nil *value is absent.
type value struct {
	text     string // a scalar, enum or bool, or the name of a resource or member
	list     []*value
	fields   map[string]*value
	record   *contract.Record  // the declaration of fields
	branch   string            // case of a one-of record
	grammar  *contract.Grammar // a scalar's grammar, for its as-token transform
	resource *contract.Resource
	kind     *contract.Kind // set for a member
	path     string         // dotted path of a list element
	pos      problem.Pos    // file position of a list element
	isList   bool
	number   bool       // text is a JSON number
	boolean  bool       // text is "true" or "false" of a boolean
	iterated bool       // a row has iterated over the list that contains this record
	used     bool       // the record met the conditions of such a row
	open     *openValue // set for a hole that may have fields
}

// openValue creates the parts of an unknown value on demand.
type openValue struct {
	field  func(name string) (*value, error) // returns nil if there is no such field
	branch func() (*value, error)            // picks a case of a one-of record
}

func textValue(s string) *value { return &value{text: s} }

// present reports whether a value was given: an empty list and an absent optional are not.
func (v *value) present() bool { return v != nil && (!v.isList || len(v.list) > 0) }

// at returns the value at a path of field names below v, or nil.
func (v *value) at(path []string) *value {
	for _, field := range path {
		if v != nil {
			v = v.fields[field]
		}
	}
	return v
}

// identity returns a key that is equal only for equal values, to detect duplicates in a list. buf is scratch space.
func (v *value) identity(buf *[]byte) string {
	if v.fields == nil && !v.isList {
		return v.text
	}
	*buf = v.appendIdentity((*buf)[:0])
	return string(*buf)
}

// appendIdentity prefixes every text with its length, so that no text can be mistaken for structure.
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
