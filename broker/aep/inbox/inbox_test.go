//go:build integration

package inbox_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

var allow, ticked, deny = inbox.Answer{Option: "allow"}, inbox.Answer{Option: "allow", Ticked: true}, inbox.Answer{Option: "deny"}

// rig is a space with two instances.
type rig struct {
	*testing.T
	space *aeptest.Space
	a, b  *aeptest.Instance
}

func (r rig) as(name string, at *aeptest.Instance) user {
	return user{t: r.T, at: at, name: name, token: r.space.Token(name)}
}

func configure(c *aeptest.Config) {
	c.Anonymous, c.Dangerous, c.Hooks.Ceilings = "on-call", []string{"db-prod", "/home/payroll"}, map[string]aep.Capture{"": aep.Redacted}
}

func TestInbox(t *testing.T) {
	space := aeptest.New(t, aeptest.Options{})
	space.Add("blind", "controller", "views: [{capture: metadata}], commands: [{verbs: [respond, rules]}]")
	space.Add("other", "controller", "views: [{party: deployer, capture: redacted}], commands: [{party: deployer, verbs: [any]}]")
	space.Add("stopper", "controller", "views: [{capture: metadata}], commands: [{verbs: [cancel]}]")
	space.Add("leaving", "consumer", "views: [{capture: metadata}]")
	space.Add("builder", "emitter", "emits: [{capture: full}]")
	a, b := space.Serve(configure), space.Serve(configure)
	for name, test := range map[string]func(rig){
		"one of two answers counts": twoAnswers, "the server refuses": refusals, "a login sees its cut": cuts, "a group": group,
		"the terminal": terminal, "steps": steps, "stop": stop, "other emitters": otherEmitters, "forgeries": forgeries,
		"history": history, "the feed ends with its login": revoked, "rules": rulesFromThePage, "native rules": nativeRules,
		"a rule ends with its maker": ruleOfALeaver, "what may leave the sandbox is approved alone": unconfined,
		"an exact rule": exactRule, "a rule for further options": ruleForOptions, "rules without digests": oldRules,
		"a danger that redaction removes": redactedDanger, "why a request can only be denied": denyOnly, "everyday requests": everyday,
		"names in lists": namesInLists, "only routine work widens": onlyRoutineWidens,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(rig{t, space, a, b})
		})
	}
}

func twoAnswers(t rig) {
	decision := t.as("coder", t.a).ask("two", bash("psql -h db-2 -f a.sql"))
	people := []user{t.as("on-call", t.a), t.as("db-owner", t.b)}
	answers := []inbox.Answer{{ID: "first-tap", Option: "allow"}, {ID: "other-tap", Option: "deny", Text: "Ask ops@example.com"}}
	r := people[1].waiting("two")
	aeptest.Equal(t, "request", []any{"psql -h db-2 -f a.sql", "build-7", "/srv/two", "deny", inbox.May{Allow: true, Deny: true, Rule: true}},
		[]any{plain(r.Command), r.Host, r.Cwd, r.Else, inbox.May{Allow: r.May.Allow, Deny: r.May.Deny, Rule: r.May.Rule}})
	var both sync.WaitGroup
	for i, u := range people {
		both.Go(func() { u.answer(r, answers[i]) })
	}
	both.Wait()
	won := slices.Index([]string{"allow", "deny"}, <-decision)
	for i, u := range people {
		got := u.request(r.Key)
		aeptest.Equal(t, "outcome", []string{"approved person on-call", "denied person db-owner"}[won], outcome(got.Row))
		aeptest.Equal(t, "reason", []string{"", "Ask [REDACTED:pii]"}[won], got.Outcome.Reason)
		aeptest.Equal(t, "the own answer is used", i == won, got.Mine != nil && got.Mine.Used)
		aeptest.Equal(t, "sent again", map[bool]string{true: "", false: "closed"}[i == won], t.as(u.name, people[1-i].at).answer(r, answers[i]))
	}
}

func refusals(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.b)
	forced, marked := coder.ask("forced", bash("git push --force origin main")), coder.ask("marked", bash("ls \u202ea"))
	r, m := onCall.waiting("forced"), onCall.waiting("marked")
	aeptest.Equal(t, "warning", "Overwrite a shared branch? main", r.Warning.Question+" "+r.Warning.On)
	for i, c := range []struct {
		code string
		by   user
		r    inbox.Request
		a    inbox.Answer
	}{
		{"tick", onCall, r, allow},
		{"invalid", onCall, r, inbox.Answer{Text: "allow", Ticked: true}},
		{"invalid", onCall, r, inbox.Answer{Option: "always", Ticked: true}},
		{"invalid", onCall, r, inbox.Answer{ID: "a", Option: "deny"}},
		{"changed", onCall, r, inbox.Answer{Option: "allow", Ticked: true, Seen: m.Seen}},
		{"marks", onCall, m, ticked},
		{"hidden", t.as("blind", t.b), r, ticked},
		{"look", t.as("reader", t.b), r, deny},
		{"look", user{t: t.T, at: t.b}, r, deny},
		{"unknown", coder, r, ticked},
		{"unknown", t.as("other", t.b), r, deny},
		{"unauthorized", user{t: t.T, at: t.b, token: rand.Text()}, r, deny},
		{"", t.as("blind", t.b), m, deny},
		{"", onCall, r, ticked},
	} {
		aeptest.Equal(t, fmt.Sprint("case ", i), c.code, c.by.answer(c.r, c.a))
	}
	aeptest.Equal(t, "decisions", "allow deny", <-forced+" "+<-marked)
}

func cuts(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.a)
	coder.hook(t.Context(), "cut", "UserPromptSubmit", object{"prompt": "private title"})
	call := object{"tool_name": "Bash", "cwd": "/private", "tool_input": object{"command": "rm private.txt", "description": "private words"}}
	decision := coder.ask("cut", call)
	r := onCall.waiting("private title")
	leaks := func(name string, paths ...string) {
		for _, path := range paths {
			text := string(get[json.RawMessage](t.as(name, t.b), path))
			aeptest.Equal(t, name+" finds the words in "+path, name == "reader", strings.Contains(text, "private") || strings.Contains(text, r.Seen))
		}
	}
	for _, name := range []string{"reader", "viewer"} {
		leaks(name, "now", "requests/"+r.Key)
	}
	for name, none := range map[string]bool{"coder": true, "viewer": false, "all": false} {
		aeptest.Equal(t, name+" may see no events", none, get[inbox.Now](t.as(name, t.b), "now").Me.NoEvents)
	}
	cut := t.as("viewer", t.b).request(r.Key)
	aeptest.Equal(t, "hidden, dangerous, limit", []any{true, false, "look"}, []any{cut.Hidden, cut.Dangerous, cut.Limit})
	onCall.answer(r, inbox.Answer{Option: "deny", Text: "private reason"})
	<-decision
	for name, hits := range map[string]int{"reader": 1, "viewer": 0, "other": 0} {
		leaks(name, "history", "now")
		for _, query := range []string{"has=PRIVATE.txt", "dangerous=1&session=" + r.Session} {
			aeptest.Equal(t, name+" finds "+query, hits, get[inbox.History](t.as(name, t.b), "history?"+query).Matched)
		}
	}
	leaks("viewer", "requests/"+r.Key)
}

func group(t rig) {
	onCall, answer := t.as("on-call", t.b), inbox.GroupAnswer{ID: rand.Text(), Option: "allow"}
	var decisions []<-chan string
	var keys []string
	for i, command := range []string{"go test ./a", "go test ./b", "go test -exec ./wrap.sh", "go test ./db-prod"} {
		call := bash(command)
		call["cwd"] = "/srv/group"
		decisions = append(decisions, t.as("coder", t.a).ask(fmt.Sprint("group", i), call))
		r := onCall.waiting(fmt.Sprint("group", i))
		keys, answer.Members = append(keys, r.Key), append(answer.Members, inbox.Seen{Key: r.Key, Seen: r.Seen})
	}
	rows := get[inbox.Now](onCall, "now").Alike
	row := rows[slices.IndexFunc(rows, func(a inbox.Alike) bool { return a.Cwd == "/srv/group" })]
	members := get[inbox.Group](onCall, "groups/"+row.Key).Members
	aeptest.Equal(t, "group", []any{"go test", 3, 3, "Runs another program"}, []any{row.Program, row.Count, len(members), members[2].Alone})
	var sent inbox.GroupSent
	onCall.do("POST", "/inbox/answers", answer, &sent)
	aeptest.Equal(t, "sent", []any{2, "alone", "alone"}, []any{sent.Sent, sent.Refused[keys[2]].Code, sent.Refused[keys[3]].Code})
	aeptest.Equal(t, "decisions", "allow allow", <-decisions[0]+" "+<-decisions[1])
	aeptest.Equal(t, "the dangerous one", inbox.Waiting, onCall.request(keys[3]).State)
}

func terminal(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.b)
	for session, result := range map[string]string{"ran": "approved terminal", "hung-up": "answered terminal", "ended": "gone nobody"} {
		ctx, hangUp := context.WithCancel(t.Context())
		go coder.hook(ctx, session, "PermissionRequest", bash("ls"))
		r := onCall.waiting(session)
		switch session {
		case "ran":
			coder.hook(t.Context(), session, "PostToolUse", bash("ls"))
		case "ended":
			coder.hook(t.Context(), session, "SessionEnd", object{})
		}
		hangUp()
		onCall.until(func(now inbox.Now) bool {
			return !slices.ContainsFunc(now.Single, func(row inbox.Row) bool { return row.Key == r.Key })
		})
		aeptest.Equal(t, session, result, outcome(onCall.request(r.Key).Row))
		aeptest.Equal(t, "a late answer", "closed", onCall.answer(r, allow))
	}
}

func steps(t rig) {
	coder, onCall := t.as("coder", t.a), t.as("on-call", t.b)
	write := func() object {
		return object{"tool_name": "Write", "tool_use_id": "t1", "tool_input": object{"file_path": "/srv/steps/a.sql", "content": "select 1"}}
	}
	coder.hook(t.Context(), "steps", "PreToolUse", write())
	coder.hook(t.Context(), "steps", "PostToolUse", write())
	coder.hook(t.Context(), "steps", "PreToolUse", bash("psql -f a.sql"))
	coder.ask("steps", bash("psql -f a.sql"))
	r := onCall.waiting("steps")
	if len(r.Before) != 1 {
		t.Fatalf("got the steps %+v, want the one that wrote", r.Before)
	}
	aeptest.Equal(t, "step", []any{"Wrote", "/srv/steps/a.sql", true}, []any{r.Before[0].Verb, plain(r.Before[0].Text), r.Before[0].Named})
	file, viewer := "requests/"+r.Key+"/steps/"+r.Before[0].File, t.as("viewer", t.b)
	aeptest.Equal(t, "file", "select 1", plain(get[inbox.File](onCall, file).Text))
	aeptest.Equal(t, "file at metadata", "unknown", viewer.do("GET", "/inbox/"+file, nil, nil))
	aeptest.Equal(t, "step at metadata", "Write", plain(viewer.request(r.Key).Before[0].Text))
}

func stop(t rig) {
	decision, onCall := t.as("coder", t.a).ask("stop", bash("ls")), t.as("on-call", t.a)
	r := onCall.waiting("stop")
	path, order := "/inbox/sessions/"+r.Session, inbox.Order{ID: rand.Text()}
	aeptest.Equal(t, "without the right", "forbidden", t.as("blind", t.b).do("POST", path+"/stop", order, nil))
	aeptest.Equal(t, "a hook cannot pause", "unsupported", t.as("all", t.b).do("POST", path+"/pause", order, nil))
	aeptest.Equal(t, "offered while it waits", true, r.May.Stop)
	aeptest.Equal(t, "stop", inbox.Ack{State: "accepted"}, onCall.stop(r.Session))
	aeptest.Equal(t, "decision", "deny", <-decision)

	t.as("coder", t.a).hook(t.Context(), "stop", "UserPromptSubmit", object{"prompt": "go on"})
	aeptest.Equal(t, "offered while nothing waits", false, onCall.request(r.Key).May.Stop)
	refused := inbox.Ack{State: "rejected", Why: "refused"}
	aeptest.Equal(t, "at metadata", refused, t.as("stopper", t.b).stop(r.Session))
	refused.Detail = "a run can be stopped only while it waits for a permission"
	aeptest.Equal(t, "at redacted", refused, onCall.stop(r.Session))
}

func otherEmitters(t rig) {
	deployer, onCall := t.as("deployer", t.a), t.as("on-call", t.b)
	ask := func(session string, severity aep.Severity, data object) inbox.Request {
		deployer.emit("", aep.Event{Type: "attention.requested", Session: session, Severity: severity}, data)
		return onCall.waiting(session)
	}
	aeptest.Equal(t, "oob", "terminal", onCall.answer(ask("oob", aep.Notice, permission("Deploy?", object{"respond_via": []string{"oob"}})), deny))
	aeptest.Equal(t, "severe", "tick", onCall.answer(ask("severe", aep.Error, permission("Deploy?", object{})), allow))
	aeptest.Equal(t, "broken payload", true, ask("broken", aep.Notice, object{"kind": "permission", "prompt": 7}).Hidden)
	r := ask("question", aep.Notice, object{"kind": "input", "prompt": "Which colour?"})
	aeptest.Equal(t, "question", inbox.May{Write: true}, r.May)
	aeptest.Equal(t, "without a claim", "no-route", onCall.answer(r, inbox.Answer{Text: "blue"}))

	deployer.emit("", aep.Event{Type: "attention.requested", Session: "lapsed"}, permission("lapsed", object{"expires_at": "2020-01-01T00:00:00Z"}))
	aeptest.Equal(t, "past its expiry", "expired nobody", outcome(get[inbox.History](onCall, "history?has=lapsed").Rows[0]))
}

func forgeries(t rig) {
	deployer, onCall := t.as("deployer", t.a), t.as("on-call", t.a)
	for session, c := range map[string]struct {
		sent, applied, rule, want string
	}{
		"true":         {"allow", "allow", "", "approved person on-call"},
		"no-command":   {"", "allow", "", "approved agent"},
		"other-option": {"deny", "allow", "", "approved agent"},
		"no-rule":      {"", "allow", "made-up", "approved agent"},
	} {
		id := deployer.emit("", aep.Event{Type: "attention.requested", Session: session}, permission("Deploy?", object{}))
		r := onCall.waiting(session)
		answered := aep.Event{Type: "attention.answered", Session: session, Subject: id, Cause: "made-up"}
		if c.sent != "" {
			answered.Cause = onCall.emit("deployer", aep.Event{Type: "control.attention.respond", Session: session, Subject: id},
				object{"answer": object{"option": c.sent}})
			aeptest.Equal(t, "before the agent confirms", "sent", onCall.request(r.Key).Mine.State)
		}
		if c.rule != "" {
			answered.Extensions = object{"cotalctlrule": c.rule}
		}
		data := object{"answer": object{"option": c.applied}, "by": "db-owner", "via": "control"}
		t.as("coder", t.a).emit("", answered, data)
		t.as("coder", t.a).emit("", aep.Event{Type: "session.ended", Session: session}, object{})
		aeptest.Equal(t, "after another party's events", "waiting", outcome(onCall.request(r.Key).Row))
		deployer.emit("", answered, data)
		aeptest.Equal(t, session, c.want, outcome(onCall.request(r.Key).Row))
	}
}

func history(t rig) {
	deployer, onCall := t.as("deployer", t.a), t.as("on-call", t.b)
	for i := range 5 {
		id := deployer.emit("", aep.Event{Type: "attention.requested", Session: "paged"}, permission(fmt.Sprint("paged ", i), object{}))
		if i%2 == 0 {
			deployer.emit("", aep.Event{Type: "attention.timeout", Session: "paged", Subject: id}, object{})
		} else {
			deployer.emit("", aep.Event{Type: "attention.answered", Session: "paged", Subject: id}, object{"answer": object{"option": "deny"}, "via": "oob"})
		}
	}
	later := fmt.Sprint(time.Now().Add(time.Hour).UnixMilli())
	for query, rows := range map[string]string{
		"": "43 21 0", "answer=expired": "42 0", "by=_terminal": "31", "by=on-call": "", "within=2000": "",
		"since=" + later: "", "until=" + later: "43 21 0", "party=deployer": "43 21 0", "party=coder": "",
	} {
		var pages []string
		for h := (inbox.History{}); pages == nil || h.Next != ""; {
			h = get[inbox.History](onCall, "history?has=paged&limit=2&before="+h.Next+"&"+query)
			pages = append(pages, "")
			for _, row := range h.Rows {
				pages[len(pages)-1] += strings.TrimPrefix(plain(row.Command), "paged ")
			}
		}
		aeptest.Equal(t, query, rows, strings.Join(pages, " "))
	}
	aeptest.Equal(t, "the parties of a login with one", []string{"deployer"}, get[inbox.History](t.as("other", t.b), "history").Owners)
	aeptest.Equal(t, "a bad filter", "invalid", onCall.do("GET", "/inbox/history?since=today", nil, nil))
}

func revoked(t rig) {
	lines, _ := t.as("leaving", t.b).feed()
	aeptest.Equal(t, "me", "leaving", (<-lines).Me.Party)
	t.space.Revoke("leaving")
	began := time.Now()
	for range lines {
	}
	aeptest.Equal(t, "the feed has ended by itself", true, time.Since(began) < patience/4)
}
