package matrix

import (
	"bytes"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestSchemaOfFilesSetsAndEnvironments(t *testing.T) {
	t.Parallel()
	const url = schemaBase + "policy.schema.json"
	compiler := jsonschema.NewCompiler()
	must.OK(compiler.AddResource(url, must.Get(jsonschema.UnmarshalJSON(bytes.NewReader(must.Get(PolicySchema()))))))
	schema := compiler.MustCompile(url)
	for _, file := range policyfiles.List(must.Get(policyfiles.Read("../examples/platform/policy.yaml"))) {
		if err := validate(t, schema, file.Data); err != nil {
			t.Errorf("%s: %v", file.Name, err)
		}
	}
	prod := func(keys string) string { return "environments: {prod: {" + keys + "}}" }
	for _, c := range []struct{ good, bad string }{
		{"include: a.yaml", "includes: a.yaml"},
		{"include: [a.yaml]", "include: {path: a.yaml}"},
		{"{policy: p, include: a.yaml}", "policy: p"},
		{"{policy: p, include: a.yaml, accounts: [a]}", "{include: a.yaml, accounts: [a]}"},
		{"{policy: p, include: a.yaml, inbox: shared}", "{include: a.yaml, inbox: shared}"},
		{"sets: {s: {publish: a}}", "sets: {s: {publsh: a}}"},
		{"sets: {s: {sets: [t]}}", "sets: {s: {expires: 1d}}"},
		{"sets: {s: {params: {u: list}}}", "sets: {s: {use: {publish: a}}}"},
		{"profiles: {p: {sets: s}}", "profiles: {p: {set: s}}"},
		{"environments: [prod]", "environments: [Prod]"},
		{prod("replicas: 3"), prod("replica: 3")},
		{prod("replicas: 5"), prod("replicas: 6")},
		{prod("users: {p: []}"), prod("sets: {s: {publish: a}}")},
		{prod("streams: {S: {max_age: 1d}}"), prod("streams: {S: {subjects: a}}")},
		{prod("buckets: {b: {history: 2}}"), prod("buckets: {b: {account: a}}")},
		{prod("objects: {o: {ttl: 1d}}"), prod("objects: {o: {manage: false}}")},
		{prod("accounts: {a: {connections: 2}}"), prod("accounts: {a: {conections: 2}}")},
	} {
		if err := validate(t, schema, []byte(c.good)); err != nil {
			t.Errorf("%s: %v", c.good, err)
		}
		if validate(t, schema, []byte(c.bad)) == nil {
			t.Errorf("the schema accepts %s", c.bad)
		}
	}
}
