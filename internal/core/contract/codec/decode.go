package codec

import (
	"encoding/binary"
	"math/bits"
	"reflect"
	"regexp"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Decode finds the contract with the given source checksum in data, which is one or more concatenated results of [Encode]. It returns false
// if there is none, or if the entry is damaged or was written for other Go types. An entry with a valid checksum is not validated further.
func Decode(data string, source uint32) (*contract.Contract, bool) {
	for len(data) >= head {
		sum, size := binary.BigEndian.Uint32([]byte(data[:4])), int(binary.BigEndian.Uint32([]byte(data[4:head])))
		if data = data[head:]; size > len(data) {
			return nil, false
		}
		if sum == checksum(source, data[:size]) {
			return decode(data[:size]), true
		}
		data = data[size:]
	}
	return nil, false
}

func decode(body string) (c *contract.Contract) {
	d := &decoder{rest: body, expressions: map[string]*regexp.Regexp{}}
	d.texts = make([]string, d.number())
	for i := range d.texts {
		n := d.number()
		d.texts[i], d.rest = d.rest[:n], d.rest[n:]
	}
	d.pointers = make([]reflect.Value, 0, d.number())
	d.value(reflect.ValueOf(&c).Elem())
	return c
}

type decoder struct {
	rest        string
	texts       []string
	pointers    []reflect.Value
	expressions map[string]*regexp.Regexp
}

func (d *decoder) unsigned() uint64 {
	var n uint64
	for i := 0; ; i++ {
		b := d.rest[i]
		n |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			d.rest = d.rest[i+1:]
			return n
		}
	}
}

func (d *decoder) number() int { return int(d.unsigned()) }

func (d *decoder) signed() int64 {
	n := d.unsigned()
	return int64(n>>1) ^ -int64(n&1)
}

func (d *decoder) text() string { return d.texts[d.number()] }

// value decodes into v, which must be zero.
func (d *decoder) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(d.text())
	case reflect.Int, reflect.Int64:
		v.SetInt(d.signed())
	case reflect.Bool:
		v.SetBool(d.number() == 1)
	case reflect.Struct:
		d.fields(v)
	default:
		if n := d.number(); n > 0 {
			d.reference(v, n-1)
		}
	}
}

// reference decodes a slice, map, pointer or interface that is not nil.
func (d *decoder) reference(v reflect.Value, n int) {
	switch v.Kind() {
	case reflect.Slice:
		v.Grow(max(n, 1)) // an empty list is not nil
		v.SetLen(n)
		v.SetCap(n) // force append to copy, since two owners may append to the same list
		for i := range n {
			d.value(v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMapWithSize(v.Type(), n))
		key, elem := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		for range n {
			key.SetZero()
			elem.SetZero()
			d.value(key)
			d.value(elem)
			v.SetMapIndex(key, elem)
		}
	case reflect.Pointer:
		if n > 0 {
			v.Set(d.pointers[n-1])
			return
		}
		to := reflect.New(v.Type().Elem())
		v.Set(to)
		d.pointers = append(d.pointers, to)
		d.value(to.Elem())
	case reflect.Interface:
		held := reflect.New(dynamic[n]).Elem()
		d.value(held)
		v.Set(held)
	}
}

func (d *decoder) fields(v reflect.Value) {
	switch v.Type() {
	case timeType:
		v.Set(reflect.ValueOf(time.Unix(d.signed(), 0).UTC()))
	case expressionType:
		*v.Addr().Interface().(*regexp.Regexp) = *d.expression(d.text())
	default:
		for given := d.unsigned(); given != 0; given &= given - 1 {
			d.value(v.Field(bits.TrailingZeros64(given)))
		}
	}
}

// expression compiles each distinct text once. Many grammars share one, and compiling costs more than decoding the rest of a grammar.
func (d *decoder) expression(text string) *regexp.Regexp {
	if d.expressions[text] == nil {
		d.expressions[text] = regexp.MustCompile(text)
	}
	return d.expressions[text]
}
