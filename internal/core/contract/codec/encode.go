package codec

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Encode returns the deterministic encoding of a contract. source is a checksum of the contract's files; [Decode] must be given the same.
// The encoding is our own, because encoding/gob duplicates shared pointers and turns empty lists into nil. Generated Go source would stop
// the generator from compiling after a change of a type, and stored YAML would still need the checks, which take longer than parsing.
func Encode(c *contract.Contract, source uint32) ([]byte, error) {
	e := &encoder{texts: map[string]int{}, pointers: map[any]int{}}
	e.value(reflect.ValueOf(c))
	if e.err != nil {
		return nil, e.err
	}
	body := binary.AppendUvarint(nil, uint64(len(e.order)))
	for _, text := range e.order {
		body = append(binary.AppendUvarint(body, uint64(len(text))), text...)
	}
	body = append(binary.AppendUvarint(body, uint64(len(e.pointers))), e.out...)
	start := binary.BigEndian.AppendUint32(nil, checksum(source, string(body)))
	return append(binary.BigEndian.AppendUint32(start, uint32(len(body))), body...), nil
}

type encoder struct {
	out      []byte
	order    []string       // the strings, in order of first use
	texts    map[string]int // the index of each text in order
	pointers map[any]int    // the index of each pointer
	err      error
}

func (e *encoder) number(n int) { e.out = binary.AppendUvarint(e.out, uint64(n)) }

func (e *encoder) signed(n int64) { e.out = binary.AppendVarint(e.out, n) }

func (e *encoder) text(s string) {
	i, known := e.texts[s]
	if !known {
		i = len(e.order)
		e.texts[s], e.order = i, append(e.order, s)
	}
	e.number(i)
}

func (e *encoder) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		e.text(v.String())
	case reflect.Int, reflect.Int64:
		e.signed(v.Int())
	case reflect.Bool:
		if v.Bool() {
			e.number(1)
		} else {
			e.number(0)
		}
	case reflect.Struct:
		e.fields(v)
	case reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			e.number(0)
		} else {
			e.reference(v)
		}
	default:
		e.err = fmt.Errorf("a value of type %s cannot be encoded", v.Type())
	}
}

// reference encodes a slice, map, pointer or interface that is not nil: a number above 0, then the content.
func (e *encoder) reference(v reflect.Value) {
	switch v.Kind() {
	case reflect.Slice:
		e.number(1 + v.Len())
		for i := range v.Len() {
			e.value(v.Index(i))
		}
	case reflect.Map:
		e.number(1 + v.Len())
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, key := range keys {
			e.value(key)
			e.value(v.MapIndex(key))
		}
	case reflect.Pointer:
		if i, written := e.pointers[v.Interface()]; written {
			e.number(2 + i)
			return
		}
		e.pointers[v.Interface()] = len(e.pointers)
		e.number(1)
		e.value(v.Elem())
	case reflect.Interface:
		i := slices.Index(dynamic, v.Elem().Type())
		if i < 0 {
			e.err = fmt.Errorf("a value of type %s in a field of type any cannot be encoded", v.Elem().Type())
		}
		e.number(1 + i)
		e.value(v.Elem())
	}
}

func (e *encoder) fields(v reflect.Value) {
	switch v.Type() {
	case timeType:
		e.signed(v.Interface().(time.Time).Unix())
		return
	case expressionType:
		e.text(v.Addr().Interface().(*regexp.Regexp).String())
		return
	}
	var given uint64
	for i := range v.NumField() {
		if !v.Field(i).IsZero() {
			given |= 1 << i
		}
	}
	e.out = binary.AppendUvarint(e.out, given)
	for i := range v.NumField() {
		if given&(1<<i) != 0 {
			e.value(v.Field(i))
		}
	}
}
