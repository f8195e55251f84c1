package canonicalizer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// FuzzSubmission: any message ends in a fact that fits its closed shape, and an acceptance can be read back with its fingerprint.
func FuzzSubmission(f *testing.F) {
	contract, _, err := ep.Definition{Endpoint: "com.acme", Commands: []ep.CommandDefinition{
		{Declaration: ep.Declaration{Name: "run", Pool: "p", Modes: []ep.Mode{ep.Self, ep.Any}},
			Input: []byte(`{"type":"object","maxProperties":3}`)}}}.Build()
	if err != nil {
		f.Fatal(err)
	}
	uid, c := strings.Repeat("a", 26), contract.Commands["run"]
	valid := fmt.Sprintf(`{"v":1,"id":"x","op":{"endpoint":"com.acme","command":"run","inputDigest":%q,"outputDigest":%q},"class":"journal",`+
		`"replyExpected":false,"deadlineMs":1,"from":{"id":"local.a","name":"a"},"args":{"b":1e3,"a":"\u00e9"}}`, c.InputDigest, c.OutputDigest)
	for _, body := range []string{valid, "", `{"id":"x"}`, `{"id":"x","id":"y"}`, `{"id":"x","target":{"owner":null},"auth":1,` +
		`"args":12345678901234567}`} {
		f.Add("run.self.local.a."+uid, []byte(body))
	}
	f.Add("*", []byte(valid))
	f.Add("run.any.local.local.a."+uid, []byte(valid[:len(valid)-1]+`,"target":{"owner":"local","actor":"b","lifecycleUid":"`+uid+`"}}`))
	f.Fuzz(func(t *testing.T, tail string, body []byte) {
		s, fault := newSubmission(&nats.Msg{Subject: "cotal.main.epj.com_acme." + tail, Data: body}, contract)
		if s.seq = 1; fault == nil {
			fault = s.parse()
		}
		check := func(d *ep.Decision, shape func([]byte) error) {
			data, err := ep.MarshalCanonical(d)
			if err == nil {
				err = shape(data)
			}
			if err != nil {
				t.Fatalf("%s: %v", data, err)
			}
		}
		if fault != nil {
			check(s.quarantine(fault, time.Now()), wire.CheckQuarantineFact)
			return
		}
		r, refusal := s.check()
		if refusal != nil {
			check(s.rejection(refusal, time.Now()), wire.CheckRejectionFact)
			return
		}
		d := s.fact(ep.Accepted, time.Now())
		d.Request, d.Route = r, ep.Effects
		check(d, func(data []byte) error {
			_, err := ep.ParseDecision("main", "com.acme", s.work().Fact("dec"), data)
			return err
		})
	})
}
