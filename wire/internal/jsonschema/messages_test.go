package jsonschema

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Each string in these payloads is "secret", and each number is 4711.
var faults = []struct{ schema, payload, want string }{
	{`false`, `"secret"`, `no value is allowed here`},
	{`{"$ref":"#"}`, `"secret"`, `the schema refers to itself without end`},
	{`{"type":["null","array"]}`, `4711`, `its type must be null or array, not number`},
	{`{"const":{"a":"<%s>"}}`, `{"a":"secret"}`, `it must be {"a":"<%s>"}`},
	{`{"enum":[null,"a"]}`, `"secret"`, `it must be one of [null,"a"]`},
	{`{"format":"never"}`, `"secret"`, `it must have the format "never"`},
	{`{"minimum":1e7}`, `4711`, `it must be at least 10000000`},
	{`{"maximum":0.5}`, `4711`, `it must be at most 0.5`},
	{`{"exclusiveMinimum":5000}`, `4711`, `it must be more than 5000`},
	{`{"exclusiveMaximum":1}`, `4711`, `it must be less than 1`},
	{`{"multipleOf":2}`, `4711`, `it must be a multiple of 2`},
	{`{"minLength":7}`, `"secret"`, `its length must be at least 7`},
	{`{"maxLength":5}`, `"secret"`, `its length must be at most 5`},
	{`{"pattern":"^a"}`, `"secret"`, `it must match the pattern "^a"`},
	{`{"minItems":2}`, `[4711]`, `the number of its items must be at least 2`},
	{`{"maxItems":0}`, `[4711]`, `the number of its items must be at most 0`},
	{`{"uniqueItems":true}`, `["secret","secret"]`, `its items must all differ`},
	{`{"contains":false}`, `[4711]`, `at least 1 of its items must fit "contains"`},
	{`{"contains":true,"maxContains":1}`, `[4711,4711]`, `at most 1 of its items may fit "contains"`},
	{`{"prefixItems":[true],"unevaluatedItems":false}`, `[4711,4711]`, `at '/1': no value is allowed here`},
	{`{"minProperties":2}`, `{"a":4711}`, `the number of its properties must be at least 2`},
	{`{"maxProperties":0}`, `{"a":4711}`, `the number of its properties must be at most 0`},
	{`{"required":["a","c","b"]}`, `{"a":4711}`, `missing property 'c'`},
	{`{"dependentRequired":{"a":["b"]}}`, `{"a":4711}`, `missing property 'b'`},
	{`{"additionalProperties":false}`, `{"c":4711,"a":4711,"b":4711}`, `it must not have the property 'a'`},
	{`{"propertyNames":{"maxLength":1}}`, `{"a'\"\u001b":4711}`, `it must not have the property 'a\'"\x1b'`},
	{`{"unevaluatedProperties":false}`, `{"a":4711}`, `at '/a': no value is allowed here`},
	{`{"additionalProperties":{"items":false}}`, `{"~/\n":[4711]}`, `at '/~0~1\n/0': no value is allowed here`},
	{`{"not":true}`, `"secret"`, `it must not fit the schema of "not"`},
	{`{"oneOf":[true,true]}`, `"secret"`, `it must fit only one schema of "oneOf"`},
	{`{"anyOf":[{"const":1},{"const":2}]}`, `4711`, `it must be 1`},
}

func faultOf(t *testing.T, schema, payload string) *Fault {
	t.Helper()
	formats := map[string]func(string) bool{"never": func(string) bool { return false }}
	s, err := Compile(digest(0), map[string]any{digest(0): decode(schema)}, formats)
	if err == nil {
		err = s.Validate(decode(payload), budget)
	}
	fault, ok := errors.AsType[*Fault](err)
	if !ok {
		t.Fatalf("%s: got %v, want a fault", schema, err)
	}
	return fault
}

func TestFaultMessages(t *testing.T) {
	covered := map[string]bool{}
	for _, tt := range faults {
		fault := faultOf(t, tt.schema, tt.payload)
		covered[fault.Keyword] = true
		if diff := cmp.Diff(tt.want, fault.Error()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.schema, diff)
		}
	}
	for keyword := range demands {
		if !covered[keyword] {
			t.Errorf("no case has the message of %q", keyword)
		}
	}
}

func TestNoFaultQuotesAValue(t *testing.T) {
	for _, tt := range faults {
		fault := faultOf(t, tt.schema, tt.payload)
		if text := fmt.Sprintf("%v %#v", fault, *fault); strings.Contains(text, "secret") || strings.Contains(text, "4711") {
			t.Errorf("%s: the fault quotes the payload: %s", tt.schema, text)
		}
	}
}

func TestCompileMessages(t *testing.T) {
	const invalid = "it is not valid as a JSON Schema: "
	for _, tt := range []struct{ schema, want string }{
		{`1`, invalid + `it must be an object or a boolean`},
		{`{"allOf":[{"items":[]}]}`, invalid + `at '/allOf/0/items': it must be an object or a boolean`},
		{`{"type":"dice"}`, invalid + `at '/type': it must be one of array, boolean, integer, null, number, object, string, or a list of them`},
		{`{"required":["a","a"]}`, invalid + `at '/required': it must be a list of different strings`},
		{`{"minLength":-1}`, invalid + `at '/minLength': it must be a whole number, at least 0`},
		{`{"multipleOf":0}`, invalid + `at '/multipleOf': it must be a number above 0`},
		{`{"anyOf":[]}`, invalid + `at '/anyOf': it must be a list of at least one schema`},
		{`{"$id":"#a"}`, invalid + `at '/$id': it must be a URI without a fragment`},
		{`{"$anchor":"1"}`, invalid + `at '/$anchor': it must be a name that starts with a letter`},
		{`{"not":{"pattern":"("}}`, invalid + "at '/not': error parsing regexp: missing closing ): `(`"},
		{`{"pattern":"` + strings.Repeat("a", 1025) + `"}`, `a pattern may have at most 1024 bytes, and all patterns together at most 100000 instructions`},
		{`{"$ref":"#/a"}`, `the reference "#/a" leads to no schema`},
		{`{"$ref":"urn:x:a"}`, `urn:x:a is outside the bundle`},
		{`{"$id":"urn:x:a","not":{"$id":"urn:x:a"}}`, `two schemas have the $id urn:x:a`},
		{`{"$anchor":"a","not":{"$anchor":"a"}}`, `two schemas have the anchor "a"`},
		{`{"$schema":"http://json-schema.org/draft-07/schema#"}`, `$schema must be draft 2020-12, not draft 7`},
		{`{"$schema":"urn:x:a"}`, `$schema must be draft 2020-12, not "urn:x:a"`},
	} {
		_, err := compileTexts(tt.schema)
		if diff := cmp.Diff(tt.want, fmt.Sprint(err)); diff != "" {
			t.Errorf("%.80s (-want +got):\n%s", tt.schema, diff)
		}
	}
}
