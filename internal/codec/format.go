package codec

import (
	"hash/crc32"
	"reflect"
	"regexp"
	"time"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// version changes with the form of the bytes:
//
//	checksum | length of what follows | texts | number of pointers | the contract
//
// The checksum and the length have four bytes each, all other numbers are varints. The texts are their number, then each with its length;
// further on a text is its index. Of a struct, a set of bits says which fields are not zero, and only those follow. What can be nil begins
// with 0 where it is. A pointer that was written before is its index among the pointers, so that a value with two pointers to it stays one.
const version = "1"

// dynamic are the types that a field of type any may hold; the bytes name one by its index.
var dynamic = []reflect.Type{reflect.TypeFor[string](), reflect.TypeFor[int64](), reflect.TypeFor[bool](), reflect.TypeFor[[]any](),
	reflect.TypeFor[map[string]any](), reflect.TypeFor[contract.Null]()}

// The two struct types that are not written field by field.
var (
	timeType       = reflect.TypeFor[time.Time]()
	expressionType = reflect.TypeFor[regexp.Regexp]()
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// head is the size of the checksum and the length.
const head = 8

// checksum is one of all that decides what the bytes mean: their source, their form, the Go types, and they themselves.
func checksum(source uint32, body string) uint32 {
	form := append(make([]byte, 0, 16<<10), version...)
	for _, t := range dynamic {
		form = append(form, t.String()...)
	}
	sum := crc32.Update(source, castagnoli, describe(form, reflect.TypeFor[contract.Contract](), map[reflect.Type]bool{}))
	// By blocks, as the whole body would be copied.
	var block [4096]byte
	for len(body) > 0 {
		n := copy(block[:], body)
		sum, body = crc32.Update(sum, castagnoli, block[:n]), body[n:]
	}
	return sum
}

// describe appends the fields of a struct type and of every one that it reaches.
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
