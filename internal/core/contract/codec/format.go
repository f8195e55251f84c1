package codec

import (
	"hash/crc32"
	"reflect"
	"regexp"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// version must change with the layout of an entry, which is:
//
//	checksum | length of what follows | texts | number of pointers | the contract
//
// The checksum and the length take four bytes each; all other numbers are varints. The texts are a count, then each string with its
// length; the contract refers to them by index. A struct is a bit set of its non-zero fields, then those fields. A nil value is 0. A
// pointer that was written before is encoded as its index, so that shared values stay shared.
const version = "1"

// dynamic lists the types that a field of type any may hold. The encoding refers to them by index.
var dynamic = []reflect.Type{reflect.TypeFor[string](), reflect.TypeFor[int64](), reflect.TypeFor[bool](), reflect.TypeFor[[]any](),
	reflect.TypeFor[map[string]any](), reflect.TypeFor[problem.Null]()}

// The two struct types that are not written field by field.
var (
	timeType       = reflect.TypeFor[time.Time]()
	expressionType = reflect.TypeFor[regexp.Regexp]()
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// head is the size of the checksum and the length.
const head = 8

// checksum covers everything that determines the meaning of an entry: its source, the format version, the Go types and the body.
func checksum(source uint32, body string) uint32 {
	form := append(make([]byte, 0, 16<<10), version...)
	for _, t := range dynamic {
		form = append(form, t.String()...)
	}
	sum := crc32.Update(source, castagnoli, describe(form, reflect.TypeFor[contract.Contract](), map[reflect.Type]bool{}))
	// Hash in blocks, to avoid copying the whole body.
	var block [4096]byte
	for len(body) > 0 {
		n := copy(block[:], body)
		sum, body = crc32.Update(sum, castagnoli, block[:n]), body[n:]
	}
	return sum
}

// describe appends the field names and types of t and of every struct type that t reaches.
func describe(out []byte, t reflect.Type, seen map[reflect.Type]bool) []byte {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return describe(out, t.Elem(), seen)
	case reflect.Struct:
		if seen[t] || t == timeType || t == expressionType {
			return out
		}
		seen[t] = true
		for i := range t.NumField() {
			f := t.Field(i)
			out = append(append(append(out, f.Name...), f.Type.String()...), ';')
			out = describe(out, f.Type, seen)
		}
	}
	return out
}
