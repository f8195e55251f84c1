package ep

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/internal/jsonschema"
)

// plain is a fast path for schemas with only the most common keywords. It accepts a payload in one pass, whereas the validator builds a
// tree. It never rejects: doubtful payloads go to the validator.
type plain struct {
	kinds                string // first bytes of the tokens that it admits, 0 for a number
	integer              bool
	minimum, maximum     float64
	minLength, maxLength float64
	minItems, maxItems   float64
	enum                 []any
	properties           map[string]property
	required             int
	others, items        *plain
}

type property struct {
	*plain
	required bool
}

var typeKinds = map[any]string{"null": "n", "boolean": "tf", "integer": "0", "number": "0", "string": `"`, "array": "[", "object": "{"}

// plainOf converts a valid schema. A subschema with an unsupported keyword accepts nothing, and nil accepts everything.
func plainOf(schema any) *plain {
	keywords, ok := schema.(map[string]any)
	if schema == nil || schema == true {
		return nil
	} else if !ok {
		return new(plain)
	}
	if uri, stated := keywords["$schema"].(string); stated && !jsonschema.NamesDraft(uri) { // its keywords may mean nothing, and be malformed
		return new(plain)
	}
	p := anything()
	p.properties, p.others, p.items = map[string]property{}, plainOf(keywords["additionalProperties"]), plainOf(keywords["items"])
	bounds := map[string]*float64{"minimum": &p.minimum, "maximum": &p.maximum, "minLength": &p.minLength, "maxLength": &p.maxLength,
		"minItems": &p.minItems, "maxItems": &p.maxItems}
	for _, name := range slices.Sorted(maps.Keys(keywords)) { // properties comes before required
		if bound := bounds[name]; bound != nil {
			*bound, ok = number(keywords[name])
		} else {
			ok = p.take(name, keywords[name])
		}
		if !ok {
			return new(plain)
		}
	}
	return p
}

func number(value any) (float64, bool) {
	f, ok := value.(float64)
	return f, ok && f == math.Trunc(f) && math.Abs(f) <= MaxInteger
}

// take reads a keyword, and reports whether it is a plain one.
func (p *plain) take(name string, value any) bool {
	list, isList := value.([]any)
	switch name {
	case "type":
		if !isList {
			list = []any{value}
		}
		p.kinds, p.integer = "", !slices.Contains(list, "number")
		for _, name := range list {
			p.kinds += typeKinds[name]
		}
	case "enum":
		p.enum = append([]any{}, list...)
		return len(list) <= 64
	case "properties":
		for name, schema := range value.(map[string]any) {
			p.properties[name] = property{plain: plainOf(schema)}
		}
	case "required":
		for _, name := range list {
			declared, ok := p.properties[name.(string)]
			if !ok {
				declared.plain = p.others
			}
			p.properties[name.(string)] = property{declared.plain, true}
		}
		p.required = len(list)
	case "additionalProperties", "items", "$schema", "$comment", "title", "description", "default", "examples", "format":
	default:
		return false
	}
	return true
}

type plainReader struct {
	jsontext.Decoder
	input bytes.Buffer
}

var plainReaders = sync.Pool{New: func() any { return new(plainReader) }}

// admits reports whether the payload certainly fits the schema.
func (p *plain) admits(payload []byte) bool {
	r := plainReaders.Get().(*plainReader)
	defer plainReaders.Put(r)
	r.input = *bytes.NewBuffer(payload)
	r.Reset(&r.input)
	return p.next(&r.Decoder) && len(bytes.Trim(payload[r.InputOffset():], " \t\r\n")) == 0
}

// anything returns a plain schema without bounds.
func anything() *plain {
	inf := math.Inf(1)
	return &plain{kinds: `ntf0"[{`, minimum: -inf, maximum: inf, maxLength: inf, maxItems: inf}
}

func (p *plain) next(d *jsontext.Decoder) bool {
	if p == nil {
		p = anything()
	}
	kind := d.PeekKind()
	if strings.IndexByte(p.kinds, byte(kind)) < 0 || p.enum != nil && kind != '"' || d.StackDepth() >= maxPayloadDepth {
		return false
	}
	token, err := d.ReadToken()
	switch {
	case err != nil:
		return false
	case kind == '0':
		f, err := strconv.ParseFloat(token.String(), 64)
		return err == nil && f >= p.minimum && f <= p.maximum && (!p.integer || f == math.Trunc(f))
	case kind == '"':
		text := token.String()
		length := float64(utf8.RuneCountInString(text))
		return length >= p.minLength && length <= p.maxLength && (p.enum == nil || slices.Contains(p.enum, any(text)))
	case kind == '[':
		return p.array(d)
	case kind == '{':
		return p.object(d)
	}
	return true
}

func (p *plain) array(d *jsontext.Decoder) bool {
	var items float64
	for ; d.PeekKind() != ']'; items++ {
		if !p.items.next(d) {
			return false
		}
	}
	_, err := d.ReadToken()
	return err == nil && items >= p.minItems && items <= p.maxItems
}

func (p *plain) object(d *jsontext.Decoder) bool {
	for missing := p.required; ; {
		name, err := d.ReadToken() // the decoder refuses a repeated name
		if err != nil || name.Kind() == '}' {
			return err == nil && missing == 0
		}
		member, declared := p.properties[name.String()]
		if !declared {
			member.plain = p.others
		} else if member.required {
			missing--
		}
		if !member.next(d) {
			return false
		}
	}
}
