//go:build integration

package hooks_test

import (
	"encoding/json"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// whoAnswers sends every kind of permission request while a folder rule for "go test ./..." is in force. All agents share the party and
// the folder, so the requests that the rule answers are the control for those of Codex.
func whoAnswers(t *testing.T, r rig) {
	const party = "ruled"
	r.Add(party, "emitter", "emits: [{capture: redacted}]")
	r = rig{r.Space, r.Serve(), r.Serve()}
	terms := object{"command": "go test ./...", "scope": "folder", "cwd": "~/shop", "cwd_digest": redacted.Digest("/home/dev/shop"),
		"ends": time.Now().Add(time.Hour)}
	rule := r.session(t, "").command("on-call", rules.Add, "", terms, nil)
	_, err := r.b.Log.Send(t.Context(), r.b.Login("on-call"), rule, eventlog.Target{Owner: party})
	natstest.OK(t, err)

	for _, agent := range hooks.Agents() {
		var table struct {
			Envelope object
			Requests []struct {
				Name, Want, Tool string
				Input            object
			}
		}
		natstest.OK(t, json.Unmarshal(natstest.Must(os.ReadFile("testdata/"+string(agent)+"-permissions.json"))(t), &table))
		answers := map[string]response{"rule": allowed, "person": denied("Denied by db-owner.")}
		if agent == hooks.GeminiCLI {
			answers["rule"] = response{200, object{"decision": "allow"}}
			answers["person"] = response{200, object{"decision": "deny", "reason": "Denied by db-owner."}}
		}
		answers["warned person"] = answers["person"]
		for _, c := range table.Requests {
			t.Run(string(agent)+"/"+c.Name, func(t *testing.T) {
				s, hook := r.session(t, string(agent)), object{"tool_name": c.Tool, "tool_input": c.Input}
				s.token = r.Token(party)
				maps.Copy(hook, table.Envelope)
				p := s.ask(r.a, hook)
				if c.Want != "rule" { // a rule is chosen before the request is stored, so it would come before this answer
					natstest.OK(t, r.b.Router.Send(t.Context(), r.b.Login("db-owner"), s.respond("db-owner", p, object{"option": "deny"}), ""))
				}
				aeptest.Equal(t, "the agent's answer", answers[c.Want], <-p.done)
				got := "person"
				if s.next("attention.answered").Extensions[hooks.ExtRule] == rule.ID {
					got = "rule"
				}
				if p.Severity > aep.Notice {
					got = "warned " + got
				}
				aeptest.Equal(t, "who answered", c.Want, got)
			})
		}
	}
}
