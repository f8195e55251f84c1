package registration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// contractOf builds a contract from the JSON members of a definition, without the member endpoint.
func contractOf(t *testing.T, members string) *ep.Contract {
	t.Helper()
	var def ep.Definition
	err := json.Unmarshal([]byte(`{"endpoint":"com.acme.dice",`+members+`}`), &def)
	c, _, buildErr := def.Build()
	if err != nil || buildErr != nil {
		t.Fatal(err, buildErr)
	}
	return c
}

func TestCompatible(t *testing.T) {
	const old = `"revision":2,"events":[{"name":"rolled"}],"commands":[{"name":"job","pool":"p"},{"name":"roll","authz":["self"],` +
		`"input":{"type":"object","properties":{"sides":{"type":"integer"}}}}]`
	for _, c := range []struct{ from, to, want string }{
		{`"revision":2`, `"revision":3`, ""},
		{`"commands":[`, `"commands":[{"name":"flip"},`, ""},
		{`["self"]`, `["self","owner"]`, ""},
		{`"properties":{`, `"description":"dice","properties":{"count":{"default":1},`, ""},
		{`"revision":2,"events":[{"name":"rolled"}]`, `"urn":"com.acme.dice.v2"`, ""},
		{`"revision":2`, `"revision":1`, "revision 1 is below 2"},
		{`"name":"roll"`, `"name":"throw"`, "command roll: it was removed"},
		{`"name":"rolled"`, `"name":"thrown"`, "event rolled: it was removed"},
		{`"pool":"p"`, `"pool":"q"`, "command job: its class, action, pool or effect differs"},
		{`"pool":"p"`, `"pool":"p","admissionCeiling":{"maxBytes":9}`, "command job: its admissionCeiling is lower"},
		{`["self"]`, `["owner"]`, "command roll: it no longer supports one of its modes"},
		{`"properties":{`, `"properties":{"count":{},`, `command roll: input.properties."count" is new and has no default`},
		{`"properties":{`, `"required":["sides"],"properties":{`, "command roll: input.required differs"},
		{`"integer"`, `"string"`, `command roll: input.properties."sides".type differs`},
	} {
		got := ""
		if err := registration.Compatible(contractOf(t, old), contractOf(t, strings.Replace(old, c.from, c.to, 1))); err != nil {
			got = err.Error()
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.to, diff)
		}
	}
}

func TestCapability(t *testing.T) {
	c := contractOf(t, `"commands":[{"name":"build","action":true},{"name":"job","pool":"p"},{"name":"stop","authz":["self","any"]},`+
		`{"name":"wipe","authz":["any"]}]`)
	for _, test := range []struct {
		call registration.Call
		want string
	}{
		{registration.Call{}, "build[none] cancel[none] commit[none] job[none] lease[none] resume[none] stop[self]"},
		{registration.Call{Commands: []string{"build"}}, "build[none] cancel[none] resume[none]"},
		{registration.Call{Commands: []string{"job"}}, "job[none]"},
		{registration.Call{Commands: []string{"stop", "wipe"}, Any: true}, "stop[self any] wipe[any]"},
		{registration.Call{Commands: []string{"wipe"}}, "wipe of a.b has only the modes [any]"},
		{registration.Call{Commands: []string{"cheat"}}, `a.b has no command "cheat"`},
	} {
		test.call.Endpoint = "a.b"
		capability, err := registration.Capability(c, test.call)
		var got []string
		if err != nil {
			got, capability = []string{err.Error()}, map[string]any{"commands": []any{}}
		}
		for _, item := range capability["commands"].([]any) {
			grant := item.(map[string]any)
			got = append(got, strings.NewReplacer("map[", "", ":map[]]", "").Replace(fmt.Sprint(grant["name"], grant["targets"])))
		}
		if diff := cmp.Diff(test.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", test.call, diff)
		}
	}
}
