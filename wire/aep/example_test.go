package aep_test

import (
	"fmt"
	"log"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// An emitter makes an event, applies its ceiling, and publishes the bytes on the subject.
func ExampleAdapter() {
	e, err := aep.New(aep.Event{
		ID: "01JX9YB4RQ", Type: "attention.requested", Subject: "Bash", Time: "2026-07-03T10:15:04Z",
		Source: "aep://laptop/agent/coder", Agent: "coder", Session: "s1", Seq: 4, Capture: aep.Full,
		Data: []byte(`{"kind": "permission", "prompt": "TOKEN=abc /home/dev/bin/deploy", "context": {"tty": true}}`),
	})
	if err != nil {
		log.Fatal(err)
	}
	e = aep.Adapter{Categories: map[string]aep.Capture{"attention": aep.Redacted}}.Apply(e)
	subject, err := aep.Space("lab").Subject(e, "coder", "coder")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n%s\n", subject, e.Data)
	// Output:
	// aep.lab.ev.redacted.coder.coder.s1.attention.requested
	// {"kind":"permission","prompt":"TOKEN=[REDACTED:secret] ~/bin/deploy"}
}

// A consumer validates a message against its subject, filters it, and cuts it for a reader with a lower ceiling.
func ExampleSpace_Read() {
	filter, err := aep.ParseFilter([]byte(`{"type": "attention.*"}`))
	if err != nil {
		log.Fatal(err)
	}
	e, address, err := aep.Space("lab").Read("aep.lab.ev.redacted.coder.coder.s1.attention.requested", []byte(`{
		"aep": "0.1", "id": "01JX9YB4RQ", "type": "attention.requested", "subject": "Bash", "time": "2026-07-03T10:15:04Z",
		"source": "aep://laptop/agent/coder", "agent": "coder", "session": "s1", "seq": 4, "capture": "redacted",
		"data": {"kind": "permission", "prompt": "rm -rf build"}}`))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(address.By, e.Position(), filter.Match(e))
	fmt.Printf("%s\n", e.Cut(aep.Metadata).Data)
	// Output:
	// coder s1:0:4 true
	// {"kind":"permission","prompt":"coder requests permission: Bash"}
}

func ExampleRedactor_Explain() {
	text, replaced := aep.Redactor{}.Explain("token=$(fetch|sh) make")
	fmt.Printf("%s hides %s\n", text, replaced[0].Text)
	// Output: token=[REDACTED:secret] make hides $(fetch|sh)
}
