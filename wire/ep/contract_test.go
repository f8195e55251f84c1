package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func withInput(schema string, others ...string) Definition {
	d := Definition{Endpoint: "com.acme.dice", Commands: []CommandDefinition{{Declaration: Declaration{Name: "roll"}, Input: json.RawMessage(schema)}}}
	for _, other := range others {
		d.Schemas = append(d.Schemas, json.RawMessage(other))
	}
	return d
}

func ref(schema string) string { return `{"$ref":"` + Digest([]byte(schema)) + `"}` }

// repeated joins n parts, in which %d is the part's number and %[2]d the next.
func repeated(n int, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.NewReplacer("%d", fmt.Sprint(i), "%[2]d", fmt.Sprint(i+1)).Replace(format)
	}
	return strings.Join(parts, ",")
}

func TestClosureDigest(t *testing.T) {
	const leaf, other = `{"type":"integer"}`, `{"type":"string"}`
	middle := ref(leaf)
	root := `{"anyOf":[` + ref(middle) + `,` + ref(leaf) + `]}`
	c, artifacts, err := withInput(" "+root, middle, leaf, other).Build()
	if err != nil {
		t.Fatal(err)
	}
	members := []string{Digest([]byte(leaf)), Digest([]byte(middle))}
	want := fmt.Sprintf(`{"members":[%q,%q],"root":%q,"v":1}`, min(members[0], members[1]), max(members[0], members[1]), Digest([]byte(root)))
	if got := c.Commands["roll"]; got.InputDigest != Digest([]byte(want)) || got.Input.Validate([]byte(`1`)) != nil || got.Input.Validate([]byte(`"1"`)) == nil {
		t.Errorf("got the manifest %s, want %s", artifacts[got.InputDigest], want)
	}
	for digest, document := range artifacts {
		forged := maps.Clone(artifacts)
		forged[digest] = append([]byte(" "), document...)
		if _, err := Resolve(c.Digests, forged.Fetch); (CodeOf(err) == ContractInvalid) == (string(document) == other) {
			t.Errorf("other bytes for %s: got %v", document, err)
		}
	}
	away := errors.New("the store is away")
	if _, err := Resolve(c.Digests, func(string) ([]byte, error) { return nil, away }); err != away {
		t.Errorf("got %v, want the store's error", err)
	}
}

func TestSchemaProfile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	chain := func(n int, padding int) Definition {
		schemas := []string{`{"type":"null"}`}
		for range n {
			schemas = append(schemas, strings.TrimSuffix(ref(schemas[len(schemas)-1]), "}")+`,"title":"`+strings.Repeat("t", padding)+`"}`)
		}
		return withInput(schemas[n], schemas...)
	}
	nested := func(n int) Definition {
		return withInput(strings.Repeat(`{"not":`, n-1) + `{}` + strings.Repeat(`}`, n-1))
	}
	for _, tt := range []struct {
		name string
		d    Definition
		want string
	}{
		{"local references", withInput(`{"$id":"urn:x:a","$ref":"#n","$defs":{"n":{"$anchor":"n","items":{"$dynamicRef":"#d"}},"d":{"$dynamicAnchor":"d"}}}`), ""},
		{"a file", withInput(`{"$ref":"file://` + filepath.ToSlash(file) + `"}`), "file://"},
		{"a URL", withInput(`{"$ref":"http://schema.invalid/s"}`), "schema.invalid"},
		{"a metaschema", withInput(`{"$ref":"https://json-schema.org/draft/2020-12/schema"}`), "outside the bundle"},
		{"a missing member", withInput(ref(`{"type":"array"}`)), "missing"},
		{"its own draft", withInput(`{"$schema":"https://json-schema.org/draft/2020-12/schema"}`), ""},
		{"a dialect without properties", withInput(`{"$schema":"https://json-schema.org/draft/2020-12/meta/core","properties":1}`), ""},
		{"another draft", withInput(`{"$schema":"http://json-schema.org/draft-07/schema#"}`), "2020-12"},
		{"no schema", withInput(`{"properties":{"a":{"items":{"type":"dice"}}}}`), "not valid"},
		{"32 levels", nested(32), ""},
		{"33 levels", nested(33), "depth 32"},
		{"a chain of 32", chain(32, 0), ""},
		{"a chain of 33", chain(33, 0), "chain"},
		{"a large document", chain(1, 256<<10), "262144 bytes"},
		{"a closure below 1 MiB", chain(4, 250<<10), ""},
		{"a large closure", chain(5, 250<<10), "1 MiB"},
		{"many parts", withInput(`{"allOf":[` + repeated(4096, `{}`) + `]}`), "4096"},
		{"a pattern", withInput(`{"pattern":"^(a+)+$"}`), ""},
		{"a back reference", withInput(`{"pattern":"(a)\\1"}`), "escape"},
		{"a long pattern", withInput(`{"pattern":"` + strings.Repeat("a", 1025) + `"}`), "1024 bytes"},
		{"large patterns", withInput(`{"allOf":[` + repeated(101, `{"pattern":"%da{1000}"}`) + `]}`), "instructions"},
	} {
		_, _, err := tt.d.Build()
		if tt.want == "" && err != nil || tt.want != "" && (CodeOf(err) != ContractInvalid || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestValidate(t *testing.T) {
	const steps = "too many steps"
	doubling := func(keyword, last string) string {
		return `{"$ref":"#/$defs/0","$defs":{` + repeated(60, `"%d":{"`+keyword+`":[{"$ref":"#/$defs/%[2]d"},{"$ref":"#/$defs/%[2]d"}]}`) + `,"60":` + last + `}}`
	}
	for _, tt := range []struct{ name, schema, payload, want string }{
		{"void, absent", Void, ``, ""},
		{"void, null", Void, `null`, ""},
		{"void, more", Void, `{}`, "must be null, not object"},
		{"enum", `{"enum":[1,2]}`, `2`, ""},
		{"not in the enum", `{"enum":[1,2]}`, `3`, "one of"},
		{"not the const", `{"properties":{"a":{"const":1}}}`, `{"a":3}`, "'/a': it must be 1"},
		{"a format only annotates", `{"format":"email"}`, `"x"`, ""},
		{"of 2020-12", `{"prefixItems":[true],"unevaluatedItems":false}`, `[1,2]`, "/1"},
		{"no backtracking", `{"pattern":"^(a+)+$"}`, `"` + strings.Repeat("a", 100) + `b"`, "pattern"},
		{"a long list", `{"items":{"type":"string"}}`, `[` + repeated(50_000, `"%d"`) + `]`, ""},
		{"too deep", `{"items":{"$ref":"#"}}`, strings.Repeat("[", 200) + strings.Repeat("]", 200), "levels"},
		{"doubling", doubling("allOf", `{}`), `1`, steps},
		{"doubling failures", `{"not":{"$ref":"#/$defs/0"},` + doubling("anyOf", `false`)[20:], `1`, steps},
		{"doubling with the payload", `{"items":{"$ref":"#"},"contains":{"$ref":"#"}}`, strings.Repeat("[", 60) + "1" + strings.Repeat("]", 60), steps},
		{"a large enum for each item", `{"items":{"enum":[` + repeated(9000, `"e%d"`) + `]}}`, `[` + repeated(9000, `"e%d"`) + `]`, steps},
		{"a large pattern on a long text", `{"pattern":"a{1000}b"}`, `"` + strings.Repeat("a", 100_000) + `"`, steps},
	} {
		c, _, err := withInput(tt.schema).Build()
		if err == nil {
			err = c.Commands["roll"].Input.Validate([]byte(tt.payload))
		}
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestDeclarations(t *testing.T) {
	for _, tt := range []struct {
		d    Declaration
		want string
	}{
		{Declaration{Name: "roll", Effect: Read}, "describe roll"},
		{Declaration{Name: "roll", Action: true}, "cancel describe resume roll"},
		{Declaration{Name: "roll", Pool: "p"}, "commit describe lease roll"},
		{Declaration{Name: "Roll"}, "the name must be"},
		{Declaration{Name: Describe}, "reserved"},
		{Declaration{Name: CancelGoal}, "reserved"},
		{Declaration{Name: "roll", Class: "record"}, "must be ephemeral or journal"},
		{Declaration{Name: "roll", Effect: "idempotent"}, "must be read or write"},
		{Declaration{Name: "roll", Modes: []Mode{"admin"}}, "authz"},
		{Declaration{Name: "roll", ModesAlias: []Mode{"admin"}}, "authz"},
		{Declaration{Name: "roll", Class: "ephemeral", Action: true}, "have the class journal"},
	} {
		c, _, err := Definition{Endpoint: "com.acme.dice", Commands: []CommandDefinition{{Declaration: tt.d}}}.Build()
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join(c.Names(), " ")
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%+v: got %s, want %s", tt.d, got, tt.want)
		}
	}
	const journal = `"class":"journal","inputDigest":"D","outputDigest":"D","admissionCeiling":`
	for command, want := range map[string]string{
		journal + `{"maxBytes":1,"maxDepth":1,"maxItems":1}`:     "",
		journal + `{"maxDepth":1,"maxItems":1}`:                  "admissionCeiling",
		journal + `{"maxBytes":1,"maxItems":1}`:                  "admissionCeiling",
		journal + `{"maxBytes":1,"maxDepth":1}`:                  "admissionCeiling",
		`"class":"journal","inputDigest":"D","outputDigest":"D"`: "admissionCeiling",
		`"class":"ephemeral","inputDigest":"D"`:                  "output",
		`"class":"ephemeral","outputDigest":"D"`:                 "input",
	} {
		a := Artifacts{}
		command = strings.ReplaceAll(command, `"D"`, `"`+must(a.Close([]byte(Void)))+`"`)
		_, err := Resolve([]string{must(a.Close([]byte(`{"urn":"com.acme.dice","commands":[{"name":"roll",` + command + `}]}`)))}, a.Fetch)
		if want == "" && err != nil || want != "" && (CodeOf(err) != ContractInvalid || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}
