//go:build integration

package inbox_test

import (
	"crypto/rand"
	"maps"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

// unconfined asks for one command in several ways, and tries to approve it by a rule, with a group, and alone.
func unconfined(t rig) {
	type result struct {
		Alone, Says        string
		MayRule            bool
		Offer, Rule, Group string // the codes of the problems
	}
	const mayLeave = "May leave the sandbox"
	refused := func(alone, says string) result { return result{alone, says, false, "no-rule", "no-rule", "alone"} }
	onCall := t.as("on-call", t.b)
	for _, c := range []struct {
		session, agent string
		more           object
		want           result
	}{
		{"confined", "claude-code", object{"timeout": 1000}, result{MayRule: true}},
		{"codex", "codex", nil, refused(mayLeave, "")},
		{"codex-justified", "codex", object{"description": "Needs Docker"}, refused(mayLeave, "Needs Docker")},
		{"codex-network", "codex", object{"description": "network-access https://a.example:443"},
			refused("Dangerous", "network-access https://a.example:443")},
		{"unknown-member", "claude-code", object{"run_as": "root", "description": "Test"}, refused(mayLeave, "Asks for run_as. Test")},
		{"domains", "claude-code", object{"allowed_domains": []string{"a.example"}, "description": "Test"},
			refused("Dangerous", "Asks for allowed_domains. Test")},
	} {
		input, coder := object{"command": "go test ./..."}, t.as("coder", t.a)
		maps.Copy(input, c.more)
		coder.agent = c.agent
		decision := coder.ask(c.session, object{"tool_name": "Bash", "tool_input": input})
		r := onCall.waiting(c.session)
		path := "/inbox/requests/" + r.Key + "/rule"
		got := result{Alone: r.Alone, Says: plain(r.Says), MayRule: r.May.Rule, Offer: onCall.do("GET", path, nil, nil)}

		var sent inbox.GroupSent
		group := inbox.GroupAnswer{ID: rand.Text(), Option: "allow", Members: []inbox.Seen{{Key: r.Key, Seen: r.Seen}}}
		aeptest.Equal(t, c.session+": the group's answer", "", onCall.do("POST", "/inbox/answers", group, &sent))
		if got.Group = sent.Refused[r.Key].Code; got.Group != "" {
			got.Rule = onCall.do("POST", path, inbox.NewRule{ID: rand.Text(), Seen: r.Seen, Scope: "session", Seconds: 60}, nil)
			aeptest.Equal(t, c.session+": after the refusals", inbox.Waiting, onCall.request(r.Key).State)
			aeptest.Equal(t, c.session+": alone", "", onCall.answer(r, inbox.Answer{Option: "allow", Ticked: c.want.Alone == "Dangerous"}))
		}
		aeptest.Equal(t, c.session, c.want, got)
		aeptest.Equal(t, c.session+": decision", "allow", <-decision)
	}
}
