//go:build integration

package inbox_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// newAgent adds a party, so that a test's rules answer no request of another test.
func (t rig) newAgent(party string) user {
	t.space.Add(party, "emitter", "emits: [{capture: redacted}]")
	return t.as(party, t.a)
}

// byRule reports whether a rule approves a request. It denies the request, which has no effect if a rule has answered first.
func (t rig) byRule(agent user, call object) bool {
	t.Helper()
	onCall := t.as("on-call", t.a)
	r, decision := onCall.raise(agent, agent.name, call)
	onCall.answer(r, deny)
	return <-decision == "allow"
}

// makeRule makes a rule from a new request, and returns the choices that were offered.
func (t rig) makeRule(agent user, call object, rule inbox.NewRule) []inbox.Choice {
	t.Helper()
	onCall := t.as("on-call", t.b)
	r, decision := onCall.raise(agent, agent.name, call)
	offer := get[inbox.Offer](onCall, "requests/"+r.Key+"/rule")
	rule.ID, rule.Seen, rule.Seconds = rand.Text(), r.Seen, 600
	if code := onCall.do("POST", "/inbox/requests/"+r.Key+"/rule", rule, nil); code != "" {
		t.Fatalf("the rule is refused: %s", code)
	}
	aeptest.Equal(t, "the rule's own request", "allow", <-decision)
	return offer.Choices
}

func exactRule(t rig) {
	const command, cwd = "make test -C /home/ann/lib", "/home/ann/shop"
	agent, other := t.newAgent("exact"), t.newAgent("exact-other")
	elsewhere := agent
	elsewhere.host = "build-8"
	choices := t.makeRule(agent, inFolder(cwd, bash(command)), inbox.NewRule{Scope: rules.Folder})
	aeptest.Equal(t, "first choice", inbox.Choice{Command: "make test -C ~/lib", Scope: rules.Session, Would: 1}, choices[0])
	for name, c := range map[string]struct {
		agent        user
		command, cwd string
	}{
		"the same":         {agent, command, cwd},
		"a further target": {agent, command + " deploy", cwd},
		"a further space":  {agent, command + " ", cwd},
		"a tilde":          {agent, "make test -C ~/lib", cwd},
		"another home":     {agent, "make test -C /home/bob/lib", "/home/bob/shop"},
		"another folder":   {agent, command, "/home/ann/lib"},
		"another party":    {other, command, cwd},
		"another host":     {elsewhere, command, cwd},
	} {
		aeptest.Equal(t, name, name == "the same", t.byRule(c.agent, inFolder(c.cwd, bash(c.command))))
	}
}

func ruleForOptions(t rig) {
	agent := t.newAgent("wide")
	choices := t.makeRule(agent, bash("make test"), inbox.NewRule{More: true, Scope: rules.Session})
	aeptest.Equal(t, "the exact choice, then the wide one", []bool{false, true, true},
		[]bool{choices[0].More, choices[1].More, strings.HasSuffix(choices[1].Also, "A further target needs a person.")})
	for command, want := range map[string]bool{
		"make test": true, "make test -j4": true,
		"make test deploy": false, "make test -j4 deploy": false, "make test -- -a": false, "make test CC=./a": false, "make deploy": false,
	} {
		aeptest.Equal(t, command, want, t.byRule(agent, bash(command)))
	}
}

// oldRules stores rules and a request as versions without digests did.
func oldRules(t rig) {
	agent, onCall := t.newAgent("veteran"), t.as("on-call", t.b)
	add := func(cwd string) string {
		terms := object{"command": "npm ci", "scope": "folder", "cwd": cwd, "ends": time.Now().Add(time.Hour)}
		return onCall.emit(agent.name, aep.Event{Type: rules.Add, Session: "old"}, terms)
	}
	inHome := add("~/shop")
	add("/srv/shop")
	var listed []string
	for _, r := range get[inbox.Rules](onCall, "rules").List {
		if r.Party == agent.name {
			listed = append(listed, fmt.Sprint(r.Cwd, " idle=", r.Idle))
		}
	}
	aeptest.Equal(t, "rules", []string{"/srv/shop idle=false", "~/shop idle=true"}, slices.Sorted(slices.Values(listed)))
	for cwd, want := range map[string]bool{"/srv/shop": true, "/home/ann/shop": false, "~/shop": false} {
		aeptest.Equal(t, cwd, want, t.byRule(agent, inFolder(cwd, bash("npm ci"))))
	}

	id := agent.emit("", aep.Event{Type: "attention.requested", Session: "old"},
		permission("npm  ci", object{"cotalctl": object{"shell": true, "whole": true, "cwd": "~/shop"}}))
	agent.emit("", aep.Event{Type: "attention.answered", Session: "old", Subject: id, Extensions: object{hooks.ExtRule: inHome}},
		object{"answer": object{"option": "allow"}, "by": "on-call", "via": "control"})
	aeptest.Equal(t, "history", "approved rule on-call", outcome(get[inbox.History](onCall, "history?party="+agent.name).Rows[0]))
}

// redactedDanger uses a name of the operator's list that is part of a home directory.
func redactedDanger(t rig) {
	agent, onCall := t.newAgent("clerk"), t.as("on-call", t.b)
	t.makeRule(agent, bash("ls"), inbox.NewRule{More: true, Scope: rules.Party})
	aeptest.Equal(t, "another home", true, t.byRule(agent, inFolder("/home/ann", bash("ls /home/ann/a"))))
	for name, call := range map[string]object{
		"command": inFolder("/srv", bash("ls /home/payroll/a")),
		"folder":  inFolder("/home/payroll", bash("ls a")),
		"path":    {"tool_name": "Write", "tool_input": object{"file_path": "/home/payroll/a", "content": "x"}},
	} {
		r, decision := onCall.raise(agent, agent.name, call)
		aeptest.Equal(t, name+": shown", false, strings.Contains(plain(r.Command)+r.Cwd, "payroll"))
		aeptest.Equal(t, name+": without a tick", "tick", onCall.answer(r, allow))
		aeptest.Equal(t, name+": with a tick", "", onCall.answer(r, ticked))
		aeptest.Equal(t, name+": decision", "allow", <-decision)
	}
}
