package canonicalizer

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestRejectionQuotesNoValue(t *testing.T) {
	schema := `{"pattern": "^a", "required": ["k"], "properties": {"k": {"pattern": "^a", "maximum": 5}}}`
	c, _, err := ep.Definition{Endpoint: "com.acme.jobs", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "run"},
		Input: []byte(schema)}}}.Build()
	if err != nil {
		t.Fatal(err)
	}
	command := c.Commands["run"]
	for args, want := range map[string]string{
		`{"k": "hunter2"}`: "args: at '/k': the value does not match the schema",
		`{"k": 4711}`:      "args: at '/k': the value does not match the schema",
		`"hunter2"`:        "args: the value does not match the schema",
		`{}`:               "args: missing property 'k'",
		`{"k": "a"}`:       "",
	} {
		r := ep.Request{V: 1, ID: "r", Op: command.Op("com.acme.jobs"), Class: command.Class, Args: []byte(args), ReplyExpected: new(false)}
		r.From.ID = "local.alice"
		body, _ := ep.Marshal(r)
		s := &submission{msg: &nats.Msg{Data: body}, command: command, address: ep.Address{Endpoint: "com.acme.jobs", Command: "run", Caller: ep.Caller{ID: r.From.ID}}}
		got := ""
		if _, refusal := s.check(); refusal != nil {
			got = refusal.Reason().Detail
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", args, diff)
		}
	}
}
