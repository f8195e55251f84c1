//go:build integration

package inbox_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func rulesFromThePage(t rig) {
	builder, onCall := t.as("builder", t.a), t.as("on-call", t.b)
	decision := builder.ask("ruled", bash("go vet ./a"))
	r := onCall.waiting("ruled")
	path := "/inbox/requests/" + r.Key + "/rule"
	offer := get[inbox.Offer](onCall, "requests/"+r.Key+"/rule")
	aeptest.Equal(t, "first choice", inbox.Choice{Command: "go vet ./a", Scope: "session", Would: 1}, offer.Choices[0])

	rule, sent := inbox.NewRule{ID: rand.Text(), Seen: r.Seen, More: true, Scope: "folder", Seconds: 8 * 86400}, inbox.Sent{}
	aeptest.Equal(t, "8 days", "invalid", onCall.do("POST", path, rule, nil))
	rule.Seconds = 7 * 86400
	aeptest.Equal(t, "without seeing the command", "no-rule", t.as("blind", t.b).do("POST", path, rule, nil))
	aeptest.Equal(t, "anonymous", "no-rule", user{t: t.T, at: t.b}.do("POST", path, rule, nil))
	aeptest.Equal(t, "7 days", "", onCall.do("POST", path, rule, &sent))
	aeptest.Equal(t, "its own request, and the next", "allow allow", <-decision+" "+<-builder.ask("ruled", bash("go vet ./b")))
	aeptest.Equal(t, "sent again", "", t.as("on-call", t.a).do("POST", path, rule, nil))

	late := t.space.Serve()
	defer late.Stop()
	for _, at := range []*aeptest.Instance{t.b, late} {
		u := t.as("db-owner", at)
		aeptest.Equal(t, "outcome", "approved rule on-call", outcome(get[inbox.History](u, "history?session="+r.Session).Rows[0]))
		list := slices.DeleteFunc(get[inbox.Rules](u, "rules").List, func(r inbox.Rule) bool { return r.Party != "builder" })
		aeptest.Equal(t, "rules", []inbox.Rule{{Key: sent.Rule, Command: "go vet", More: true, Scope: "folder", Party: "builder", Cwd: "/srv/ruled",
			Host: "build-7", By: "on-call", Ends: list[0].Ends, Used: 1, Remove: true, Also: offer.Choices[1].Also}}, list)
	}

	aeptest.Equal(t, "a reader takes it back", "forbidden", t.as("reader", t.b).do("DELETE", "/inbox/rules/"+sent.Rule, nil, nil))
	aeptest.Equal(t, "anonymous takes it back", "forbidden", user{t: t.T, at: t.b}.do("DELETE", "/inbox/rules/"+sent.Rule, nil, nil))
	aeptest.Equal(t, "taken back", "", t.as("db-owner", t.b).do("DELETE", "/inbox/rules/"+sent.Rule, nil, nil))
	aeptest.Equal(t, "sent again after that", "no-rule", onCall.do("POST", path, rule, nil))
	decision = builder.ask("ruled", bash("go vet ./c"))
	aeptest.Equal(t, "the next waits", "", onCall.answer(onCall.waiting("ruled"), deny))
	aeptest.Equal(t, "decision", "deny", <-decision)
}

func ruleOfALeaver(t rig) {
	const may = "views: [{capture: redacted}], commands: [{verbs: [respond, rules]}]"
	t.space.Add("tester", "emitter", "emits: [{capture: redacted}]")
	t.space.Add("leaver", "controller", may)
	decision, leaver := t.as("tester", t.a).ask("left", bash("go vet ./a")), t.as("leaver", t.a)
	r := leaver.waiting("left")
	rule := inbox.NewRule{ID: rand.Text(), Seen: r.Seen, Scope: "party", Seconds: 3600}
	aeptest.Equal(t, "made", " allow", leaver.do("POST", "/inbox/requests/"+r.Key+"/rule", rule, nil)+" "+<-decision)
	stands := func(what string, stands bool) {
		for _, at := range []*aeptest.Instance{t.a, t.b} {
			asked := rules.Request{Owner: "tester", Host: "build-7", Command: "go vet ./a", Shell: true, Whole: true}
			_, answers := at.Book.Match(t.Context(), asked)
			listed := slices.ContainsFunc(get[inbox.Rules](t.as("on-call", at), "rules").List, func(r inbox.Rule) bool { return r.By == "leaver" })
			aeptest.Equal(t, what, []bool{stands, stands}, []bool{answers, listed})
		}
	}
	for _, less := range [][2]string{{", rules", ""}, {"respond, ", ""}, {"redacted", "metadata"}, {"{verbs", "{party: coder, verbs"}} {
		t.space.Add("leaver", "controller", strings.Replace(may, less[0], less[1], 1))
		stands("without "+less[0], false)
	}
	t.space.Add("leaver", "controller", may)
	stands("as it was", true)
	t.space.Revoke("leaver")
	stands("removed", false)
	t.space.ForgetToken("leaver")
	t.space.Add("leaver", "controller", may)
	stands("a new token", false)
}

// nativeRules publishes rules at one instance, and checks that they apply at the other immediately.
func nativeRules(t rig) {
	onCall, ends := t.as("on-call", t.a), time.Now().Add(time.Hour)
	add := func(session string, terms object) string {
		return onCall.emit("deployer", aep.Event{Type: rules.Add, Session: session}, terms)
	}
	answers := func(at *aeptest.Instance, session string) bool {
		_, ok := at.Book.Match(t.Context(), rules.Request{Owner: "deployer", Session: session, Command: "npm ci", Shell: true, Whole: true})
		return ok
	}
	terms := object{"command": "npm ci", "scope": "session", "ends": ends}
	for range 20 {
		id := add("native", terms)
		aeptest.Equal(t, "added", true, answers(t.b, "native"))
		onCall.emit("deployer", aep.Event{Type: rules.Remove, Session: "native", Subject: id}, object{})
		aeptest.Equal(t, "taken back", false, answers(t.b, "native"))
	}
	add("narrowed", object{"command": "npm ci", "scope": "session", "ends": ends, "branch": "main"})
	add("endless", object{"command": "npm ci", "scope": "session"})
	add("over", terms)
	add("lasting", terms)
	t.as("deployer", t.a).emit("", aep.Event{Type: "session.ended", Session: "over"}, object{})
	t.as("coder", t.a).emit("", aep.Event{Type: "session.ended", Session: "lasting"}, object{})
	late := t.space.Serve()
	for _, at := range []*aeptest.Instance{t.b, late} {
		for _, session := range []string{"native", "narrowed", "endless", "over", "lasting"} {
			aeptest.Equal(t, session, session == "lasting", answers(at, session))
		}
	}
	late.Stop()
	aeptest.Equal(t, "without the log", false, answers(late, "lasting"))
}
