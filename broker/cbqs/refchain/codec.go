package refchain

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const algEd25519 = 1

// Encode returns the payload of an instruction: version, tag and body. It checks no bound, so a test can encode what Decode
// refuses. It panics on nil.
func Encode(in Instruction) []byte {
	v := reflect.Indirect(reflect.ValueOf(in))
	tag := 1 + slices.IndexFunc(kinds[:], func(k kind) bool { return reflect.TypeOf(k.zero) == v.Type() })
	return appendValue([]byte{cbqs.Version, byte(tag)}, v)
}

func appendValue(b []byte, v reflect.Value) []byte {
	if v.Type() == reflect.TypeFor[cbqs.Key]() {
		b = append(b, algEd25519)
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return append(b, 0)
		}
		return appendValue(append(b, 1), v.Elem())
	case reflect.String:
		return append(binary.BigEndian.AppendUint32(b, uint32(v.Len())), v.String()...)
	case reflect.Slice:
		b = binary.BigEndian.AppendUint32(b, uint32(v.Len()))
		for _, item := range v.Seq2() {
			b = appendValue(b, item)
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			b = appendValue(b, field)
		}
	default:
		b, _ = binary.Append(b, binary.BigEndian, v.Interface()) // a bool, a u64 or an array of bytes cannot fail
	}
	return b
}

// Decode reads all of a payload. Its error is an ErrMalformed. It holds endpoints to the maximum of their parameters, not to
// the deployed value (§15).
func Decode(payload []byte) (Instruction, error) {
	r := reader{rest: payload}
	r.number("version", 1, cbqs.Version, cbqs.Version)
	tag := r.number("tag", 1, 1, len(kinds))
	v := reflect.New(reflect.TypeOf(kinds[tag-1].zero)).Elem()
	if r.value(v); len(r.rest) > 0 {
		r.fail("%d bytes after the end", len(r.rest))
	}
	if r.err != nil {
		return nil, r.err
	}
	return v.Interface().(Instruction), nil
}

// reader keeps its first error, and reads the lowest valid value where the input has none.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
	}
}

func (r *reader) take(n int) []byte {
	if len(r.rest) < n {
		r.fail("the data ends inside a field")
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) number(what string, size, low, high int) int {
	var n int64
	for _, b := range r.take(size) {
		n = n<<8 | int64(b)
	}
	if n < int64(low) || n > int64(high) {
		r.fail("%s: got %d, want %d to %d", what, n, low, high)
		return low
	}
	return int(n)
}

func (r *reader) value(v reflect.Value) {
	if v.Type() == reflect.TypeFor[cbqs.Key]() {
		r.number("key algorithm", 1, algEd25519, algEd25519)
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(r.number("bool", 1, 0, 1) == 1)
	case reflect.Uint64:
		v.SetUint(binary.BigEndian.Uint64(r.take(8)))
	case reflect.Array:
		copy(v.Bytes(), r.take(v.Len()))
	case reflect.Pointer:
		if r.number("option tag", 1, 0, 1) == 1 {
			v.Set(reflect.New(v.Type().Elem()))
			r.value(v.Elem())
		}
	case reflect.String:
		v.SetString(string(r.take(r.number("length of an endpoint", 4, 0, cbqs.MaxEndpointBytes))))
	case reflect.Slice:
		for i := range r.number("count of endpoints", 4, 0, cbqs.MaxEndpoints) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			r.value(v.Index(i))
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			r.value(field)
		}
	}
}
