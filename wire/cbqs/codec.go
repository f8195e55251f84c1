package cbqs

import (
	"encoding/binary"
	"slices"
)

// Structure is a pointer to a value of this package that has a canonical encoding.
type Structure interface{ code(*coder) }

// Encode returns the canonical bytes of s. It refuses what Decode would refuse. For frames use EncodeClient and EncodeServer.
func Encode(s Structure) ([]byte, error) { return encode(s.code) }

// Decode reads all of data into s, which shares no memory with data afterwards. After an error, an *Error, s must not be used.
func Decode(data []byte, s Structure) error { return decode(data, s.code) }

func encode(code func(*coder)) ([]byte, error) {
	c := coder{buf: make([]byte, 0, 256)}
	if code(&c); c.err != nil {
		return nil, c.err
	}
	return c.buf, nil
}

func decode(data []byte, code func(*coder)) error {
	c := coder{buf: data, reading: true}
	if code(&c); len(c.buf) > 0 {
		c.fail(MalformedFrame, "there are %d extra bytes after the last field", len(c.buf))
	}
	return c.err
}

// coder either encodes or decodes, so that each structure lists its fields only once. Encoding changes no field. The first error is kept.
type coder struct {
	buf     []byte // the output so far, or the remaining input
	reading bool
	err     error
}

func (c *coder) fail(code Code, format string, args ...any) {
	if c.err == nil {
		c.err = Errorf(code, format, args...)
	}
}

// fixed codes bytes without a length.
func (c *coder) fixed(b []byte) {
	switch {
	case !c.reading:
		c.buf = append(c.buf, b...)
	case c.err != nil:
	case len(c.buf) < len(b):
		c.fail(MalformedFrame, "the data ends inside a field")
	default:
		c.buf = c.buf[copy(b, c.buf):]
	}
}

// number codes the low size bytes of v, big-endian.
func number[T ~uint8 | ~uint16 | ~uint32 | ~uint64](c *coder, v *T, size int) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(*v))
	if c.fixed(b[8-size:]); c.reading {
		*v = T(binary.BigEndian.Uint64(b[:]))
	}
}

func (c *coder) u16(v *uint16) { number(c, v, 2) }
func (c *coder) u32(v *uint32) { number(c, v, 4) }
func (c *coder) u64(v *uint64) { number(c, v, 8) }
func (c *coder) id(v *ID)      { c.fixed(v[:]) }

func (c *coder) amount(v *Amount) {
	c.u64(&v.Hi)
	c.u64(&v.Lo)
}

// tag writes v or reads one byte, and returns the value. It fails unless the value is between low and high.
func (c *coder) tag(what string, v, low, high uint8) uint8 {
	if number(c, &v, 1); v < low || v > high {
		c.fail(MalformedFrame, "unknown %s %d", what, v)
	}
	return v
}

// either codes a bool as a tag: first for false, first+1 for true.
func (c *coder) either(what string, v *bool, first uint8) {
	tag := first
	if *v {
		tag++
	}
	if tag = c.tag(what, tag, first, first+1); c.reading {
		*v = tag != first
	}
}

func (c *coder) bool(v *bool) { c.either("bool", v, 0) }

func (c *coder) version() {
	v := uint8(Version)
	if number(c, &v, 1); v != Version {
		c.fail(UnsupportedVersion, "the version must be %d, not %d", Version, v)
	}
}

func (c *coder) key(k *Key) {
	c.tag("key algorithm", algEd25519, algEd25519, algEd25519)
	c.fixed(k[:])
}

// bound limits a field of variable length.
type bound struct {
	what     string
	max      int
	itemSize int  // minimum encoded size of an item
	over     Code // error code for more than max items
}

// length codes a count. It checks the count against its bound and the remaining input before anything is allocated.
func (c *coder) length(n int, b bound) int {
	count := uint64(n)
	number(c, &count, 4)
	switch {
	case c.reading && count*uint64(b.itemSize) > uint64(len(c.buf)):
		c.fail(MalformedFrame, "the data ends inside the %s", b.what)
	case count > uint64(b.max):
		c.fail(b.over, "%s: the length is %d; the limit is %d", b.what, count, b.max)
	}
	if c.err != nil {
		return 0
	}
	return int(count)
}

// resize allocates n items when decoding. An empty slice is nil.
func resize[T any](c *coder, v *[]T, n int) {
	if c.reading {
		*v = slices.Grow([]T(nil), n)[:n]
	}
}

func (c *coder) bytes(v *[]byte, b bound) {
	resize(c, v, c.length(len(*v), b))
	c.fixed(*v)
}

func (c *coder) text(v *string, b bound) {
	text := []byte(*v)
	if c.bytes(&text, b); c.reading {
		*v = string(text)
	}
}

func vector[T any](c *coder, v *[]T, b bound, item func(*T)) {
	resize(c, v, c.length(len(*v), b))
	for i := range *v {
		item(&(*v)[i])
	}
}

func option[T any](c *coder, v **T, item func(*T)) {
	present := *v != nil
	if c.either("option tag", &present, 0); c.reading {
		if *v = nil; present {
			*v = new(T)
		}
	}
	if present {
		item(*v)
	}
}
