package jsonschema

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// In these templates, @S is a schema, @V a value, and each other letter one of its words.
var (
	placeholder = regexp.MustCompile(`@[A-Z]`)
	words       = map[string][]string{
		"@N": strings.Fields(`0 -0 1 1.0 2 3 -1 0.1 0.3 1.5 1e21 1e308 5e-324 9007199254740992`),
		"@C": strings.Fields(`0 1 2 3`),
		"@B": strings.Fields(`true true false`),
		"@K": strings.Fields(`"a" "a" "b" "c"`),
		"@X": strings.Fields(`"" "a" "b" "ab" "1" "é" "😀😀" "` + strings.Repeat("a", 300) + `"`),
		"@P": strings.Fields(`"a" "^b" "^.$" "" "^\\p{L}+$" "[ac]{2,9}"`),
		"@T": strings.Fields(`"object" "array" "string" "integer" "number" "boolean" "null"`),
		"@A": strings.Fields(`"m" "n" "o"`),
		"@I": strings.Fields(`"urn:x:a" "urn:x:b#" "http://x.invalid/a/b" "http://x.invalid/c" "c" "../c" "" "#"`),
		"@D": strings.Fields(`"https://json-schema.org/draft/2020-12/schema" "http://json-schema.org/schema#"`),
		"@M": strings.Fields(`"sha256:2" "sha256:2#" "sha256:2" "https://json-schema.org/draft/2020-12/meta/applicator"`),
		"@W": strings.Fields(`applicator applicator validation validation unevaluated core`),
		"@O": strings.Fields(`"http://json-schema.org/draft-07/schema#" "https://json-schema.org/draft/2019-09/schema" "urn:x:draft"`),
		"@R": strings.Fields(`"#" "#n" "#n" "#/$defs/a" "#/$defs/a" "#/%24defs/~0~1" "#/definitions/a" "sha256:1" "sha256:1#n" "sha256:1#/$defs/a"`),
		"@U": strings.Fields(`"#m" "#o" "" "c" "urn:x:a" "urn:x:b#n" "http://x.invalid/c" "#/allOf/0" "#/properties/a" "#/not" "#/unknown"
			"sha256:9" "#/$defs" "#/~" "%" "a\\b" "https://json-schema.org/draft/2020-12/schema"`),
	}
	scalars    = strings.Fields(`null @B @N @N @C @X @X [] {}`)
	containers = strings.Fields(`[@V] [@V,@V] [@C,@V,@C] {@K:@V} {"a":@V,"b":@V} {"a":@V,"b":@V,"c":@V}`)

	assertions = strings.Fields(`"type":@T "type":@T "type":["object","integer"] "const":@V "enum":[@V,@V,@C] "minimum":@N "maximum":@N
		"exclusiveMinimum":@N "exclusiveMaximum":@N "multipleOf":0.1 "multipleOf":2 "minLength":@C "maxLength":@C "pattern":@P
		"minItems":@C "maxItems":@C "uniqueItems":@B "minContains":@C "maxContains":@C "minProperties":@C "maxProperties":@C
		"required":[@K] "dependentRequired":{@K:[@K]} "dependencies":{@K:[@K,@K]} "format":"email" "$ref":@R "$ref":@R "$dynamicRef":@R`)
	applicators = strings.Fields(`"not":@S "not":@S "allOf":[@S,@S] "anyOf":[@S,@S] "anyOf":[@S,@S,@S] "oneOf":[@S,@S] "if":@S "then":@S
		"if":@S,"then":@S,"else":@S "items":@S "prefixItems":[@S] "prefixItems":[@S,@S] "contains":@S "contains":@S,"minContains":@C
		"contains":@S,"maxContains":@C "unevaluatedItems":@S "unevaluatedItems":false "properties":{@K:@S} "properties":{"a":@S,"b":@S}
		"patternProperties":{@P:@S} "patternProperties":{"a":@S,".":@S} "additionalProperties":@S "propertyNames":@S
		"unevaluatedProperties":@S "unevaluatedProperties":false "dependentSchemas":{@K:@S} "dependencies":{@K:@S}`)
	rarities = strings.Fields(`"$id":@I "$id":@I,"$schema":@D "$id":@I,"$dynamicAnchor":"n" "$anchor":@A "$dynamicAnchor":@A "$schema":@D
		"$schema":@O "$schema":@M "$ref":@U "$dynamicRef":@U "$recursiveRef":"#" "$vocabulary":{"urn:x:v":@B} "$comment":@X "title":@V "default":@V
		"unknown":{"type":@T} "additionalItems":@S "contentSchema":@S "contentEncoding":"base64" "items":[@S] "pattern":"(" "enum":[]
		"type":[@T,@T] "required":[@K,@K] "multipleOf":@N "minimum":@N,"exclusiveMinimum":@B "maximum":@N,"exclusiveMaximum":@B`)
	templates = slices.Concat(assertions, applicators, rarities)
)

// drawer chooses evenly. The generators of rapid prefer the first choices, and would seldom combine the later keywords.
type drawer struct{ *rand.Rand }

func (d drawer) pick(choices []string) string { return choices[d.IntN(len(choices))] }

func (d drawer) fill(template string, depth int) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		switch {
		case name == "@S" && d.IntN(6) == 0:
			return d.pick([]string{"true", "false", "{}"})
		case name == "@S":
			return "{" + d.keywords(depth-1) + "}"
		case name == "@V" && d.IntN(3) < depth:
			return d.fill(d.pick(containers), depth-1)
		case name == "@V":
			return d.fill(d.pick(scalars), 0)
		}
		return d.pick(words[name])
	})
}

func (d drawer) keywords(depth int) string {
	members := make([]string, 1+d.IntN(3))
	for i := range members {
		switch n := d.IntN(100); {
		case n < 1:
			keyword, _, _ := strings.Cut(d.pick(templates), ":")
			members[i] = keyword + ":" + d.pick(strings.Fields(`null @B -1 1.5 @X [] {} [1] ["a","a"] {"a":1} {"a":[1]}`))
		case n < 5:
			members[i] = d.pick(rarities)
		case n < 70 && depth > 0:
			members[i] = d.pick(applicators)
		default:
			members[i] = d.pick(assertions)
		}
	}
	return d.fill(strings.Join(members, ","), depth)
}

// document has the targets of the common references.
func (d drawer) document(depth int) string {
	anchor := d.pick([]string{"$anchor", "$dynamicAnchor", "$dynamicAnchor"})
	targets := `"$defs":{"a":@S,"~/":{` + d.keywords(0) + `,"` + anchor + `":"n"}},"definitions":{"a":@S}`
	if d.IntN(4) == 0 {
		targets += `,"$schema":@M`
	}
	return encode(decode("{" + d.keywords(depth) + "," + d.fill(targets, depth) + "}"))
}

func (d drawer) metaschema() string {
	const name = `"https://json-schema.org/draft/2020-12/vocab/@W"`
	listed := name + ":true," + name + ":true," + d.pick([]string{name, name, `"urn:x:v"`}) + ":@B"
	return encode(decode(d.fill(`{"$schema":@D,"$vocabulary":{`+listed+`}}`, 0)))
}

func TestVerdictsAndStepsAgainstTheLibrary(t *testing.T) {
	const bundlesPerCheck, payloadsPerBundle = 8, 12
	counts, cases := map[string]int{}, 0
	seeded.Check(t, func(t *rapid.T) {
		seed := rapid.SliceOfN(rapid.Byte(), 32, 32).Draw(t, "seed")
		d := drawer{rand.New(rand.NewChaCha8([32]byte(seed)))}
		for range bundlesPerCheck {
			c := compare(d.document(1+d.IntN(3)), d.document(1), d.metaschema())
			for range payloadsPerBundle {
				payload := d.fill("@V", 2)
				got, want := c.verdicts(payload)
				if got != want && (c.oracle == nil || c.oracle.steps <= budget) {
					t.Fatalf("got %q, want %q for %s and the documents\n%s", got, want, payload, strings.Join(c.texts, "\n"))
				}
				counts[want]++
				cases++
			}
		}
	})
	t.Logf("%d bundles, %d cases: %v", cases/payloadsPerBundle, cases, counts)
	for _, verdict := range []string{badSchema, accepted, refused} {
		if counts[verdict] <= cases/8 {
			t.Errorf("%s in %d of %d cases, want more than an eighth", verdict, counts[verdict], cases)
		}
	}
}
