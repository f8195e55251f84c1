package ep

import (
	"math/rand/v2"
	"strings"
	"testing"
)

var (
	plainKeywords = []string{`"type":"integer"`, `"type":["number","null"]`, `"type":["integer","string"]`, `"type":"object"`, `"type":"array"`,
		`"type":"boolean"`, `"minimum":2`, `"maximum":2`, `"maximum":0.1`, `"minLength":2`, `"maxLength":1`, `"minItems":1`, `"maxItems":1`,
		`"enum":["a",2]`, `"required":["a"]`, `"required":["a","b"]`, `"properties":{"a":S}`, `"additionalProperties":S`, `"items":S`,
		`"patternProperties":{"a":S}`, `"prefixItems":[S]`, `"not":S`, `"format":"email"`}
	plainValues = []string{`null`, `true`, `0.1`, `1`, `2`, `2.0`, `2.5`, `3e0`, `1e999`, `"a"`, `"\u0061"`, `"é"`, `"ab"`, `[]`, `[V]`, `[V,V]`, `{}`,
		`{"a":V}`, `{"b":V}`, `{"b":V,"a":V}`, `{"a":V,"a":V}`, `V V`, `[V,]`}
)

func randomSchema(random *rand.Rand, depth int) string {
	if depth == 0 || random.IntN(8) == 0 {
		return []string{"true", "false", "{}"}[random.IntN(3)]
	}
	var members []string
	for range 1 + random.IntN(3) {
		member := plainKeywords[random.IntN(len(plainKeywords))]
		if name, _, _ := strings.Cut(member, ":"); !strings.Contains(strings.Join(members, ""), name) {
			members = append(members, strings.Replace(member, "S", randomSchema(random, depth-1), 1))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

func TestPlainAdmitsNothingThatTheValidatorRefuses(t *testing.T) {
	random, admitted, refused := rand.New(rand.NewPCG(2020, 12)), 0, 0
	for range 300 {
		a, text := Artifacts{}, randomSchema(random, 3)
		s := must(compile(must(open(must(a.Close([]byte(text))), a.Fetch))))
		for range 100 {
			payload := "V"
			for strings.Contains(payload, "V") {
				payload = strings.Replace(payload, "V", plainValues[random.IntN(len(plainValues))], 1)
			}
			if !s.plain.admits([]byte(payload)) {
				refused++
			} else if err := s.validate([]byte(payload)); err != nil {
				t.Fatalf("%s admits %s: %v", text, payload, err)
			} else {
				admitted++
			}
		}
	}
	if admitted < 5000 || refused < 5000 {
		t.Errorf("admitted %d and passed on %d, want many of each", admitted, refused)
	}
}
