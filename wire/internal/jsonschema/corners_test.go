package jsonschema

import (
	"strings"
	"testing"
)

// Spaces separate the documents of a bundle.
func TestCornersAgainstTheLibrary(t *testing.T) {
	for _, tt := range []struct{ name, bundle, payload string }{
		{"a cycle below not", `{"not":{"$ref":"#"}}`, `1`},
		{"$ref fails before the members", `{"not":{"$ref":"#/$defs/a","properties":{"a":{"minimum":0}}},"$defs":{"a":false}}`, `{"a":1}`},
		{"dependencies fail before the members", `{"not":{"dependencies":{"a":["b"]},"properties":{"a":{"minimum":0}}}}`, `{"a":1}`},
		{"members fail before their names", `{"not":{"propertyNames":{"minLength":1},"properties":{"a":false,"b":false}}}`, `{"a":1,"b":1}`},
		{"items count as evaluated before $ref", `{"$ref":"#/$defs/a","items":{},"unevaluatedItems":{},"$defs":{"a":{"anyOf":[{},{"minimum":0}]}}}`, `[1]`},
		{"a minimum of draft 4", `{"$ref":"#/definitions/a","definitions":{"a":{"minimum":0,"exclusiveMinimum":true}}}`, `0`},
		{"a maximum of draft 4", `{"$ref":"#/definitions/a","definitions":{"a":{"maximum":0,"exclusiveMaximum":true}}}`, `0`},
		{"an anchor in a list of items", `{"$ref":"#n","definitions":{"a":{"items":[{"$anchor":"n"}]}}}`, `1`},
		{"a boolean in a broken document", `{"$ref":"sha256:1#/$defs/a"} {"$ref":"#/b","$defs":{"a":true}}`, `1`},
		{"a $schema without a scheme", `{"$schema":"json-schema.org/schema"}`, `1`},
		{"a vocabulary without a scheme", `{"$vocabulary":{"a":true}}`, `1`},
		{"a bad escape in a pointer", `{"$ref":"#/$defs/~","$defs":{"~":true}}`, `1`},
		{"a metaschema in the bundle", `{"$schema":"sha256:1","$ref":"sha256:1"} {}`, `1`},
		{"a metaschema of another draft", `{"$schema":"sha256:1"} {"$schema":"http://json-schema.org/draft-07/schema#"}`, `1`},
		{"a cycle of metaschemas", `{"$schema":"sha256:1"} {"$schema":"sha256:0"}`, `1`},
		{"the metaschema of one vocabulary", `{"$schema":"https://json-schema.org/draft/2020-12/meta/core","type":"null"}`, `1`},
		{"an $id that is only a query", `{"items":{"$id":"?a"}}`, `1`},
		{"two zeros", `{"uniqueItems":true}`, `[0,-0]`},
		{"strings that join alike", `{"uniqueItems":true}`, `[["a;","b"],["a",";b"],"1",1,"null",null]`},
		{"a branch that is never taken", `{"if":false,"then":{"$ref":"#/a"}}`, `1`},
		{"an unused resource of another draft", `{"$defs":{"a":{"$id":"urn:x:a","$schema":"http://json-schema.org/draft-07/schema#"}}}`, `1`},
		{"a used resource of another draft", `{"not":{"$id":"urn:x:a","$schema":"http://json-schema.org/draft-07/schema#"}}`, `1`},
	} {
		if got, want := compare(strings.Fields(tt.bundle)...).verdicts(tt.payload); got != want {
			t.Errorf("%s: got %q, want %q", tt.name, got, want)
		}
	}
}

func TestKnownDifferencesFromTheLibrary(t *testing.T) {
	const draft7 = `"$schema":"http://json-schema.org/draft-07/schema#"`
	for _, tt := range []struct{ name, bundle, payload, ours, theirs string }{
		{"the library overflows at a count of 2^63", `{"maxLength":9223372036854776000}`, `"a"`, accepted, refused},
		{"the library forgets the dynamic scope in propertyNames",
			`{"propertyNames":{"$id":"urn:x:a","$dynamicRef":"#n","$defs":{"a":{"$dynamicAnchor":"n"}}},"$defs":{"a":{"$dynamicAnchor":"n","not":{}}}}`,
			`{"a":1}`, refused, accepted},
		{"the library lets $recursiveRef lead to where a resource was entered",
			`{"$ref":"sha256:1#/$defs/a"} {"$recursiveAnchor":true,"type":"null","$defs":{"a":{"items":{"$recursiveRef":"#"}}}}`, `[1]`, refused, accepted},
		{"a reference to a definition that is no schema", `{"$ref":"#/definitions/a","definitions":{"a":1}}`, `1`, badSchema, accepted},
		{"an unused, malformed resource of draft 7", `{"$defs":{"a":{"$id":"urn:x:a",` + draft7 + `,"type":1}}}`, `1`, accepted, badSchema},
	} {
		if ours, theirs := compare(strings.Fields(tt.bundle)...).verdicts(tt.payload); ours != tt.ours || theirs != tt.theirs {
			t.Errorf("%s: got %q and from the library %q, want %q and %q", tt.name, ours, theirs, tt.ours, tt.theirs)
		}
	}
}
