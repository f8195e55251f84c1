//go:build integration

package hooks_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestReceiver(t *testing.T) {
	t.Parallel()
	space := aeptest.New(t, aeptest.Options{})
	for _, level := range []string{"metadata", "redacted", "full"} {
		space.Add("up-to-"+level, "emitter", "emits: [{capture: "+level+"}]")
	}
	r := rig{space, space.Serve(), space.Serve()}
	for name, test := range map[string]func(*testing.T, rig){
		"fixtures": fixtures, "two answers": twoAnswers, "answers": answers, "deny only": denyOnly, "terminal": atTheTerminal,
		"parallel": parallel, "expiry": expiry, "cancel": cancelRun, "own login": ownLogin,
		"real sessions": realSessions, "ceilings": ceilings, "resume": resume, "forms": forms, "rules": byRule, "bad input": badInput,
		"limits": limits, "anonymous": anonymous, "stop": stop, "lost holder": lostHolder, "first hooks": firstHooks,
		"who answers": whoAnswers,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

func fixtures(t *testing.T, r rig) {
	for _, c := range []struct {
		agent, request, prompt, cwd, says string
		answer                            object
	}{
		{"claude-code", "claude-code-request", "make migrate DB=staging", "/srv/shop", "Add the new order table on staging", object{"option": "allow"}},
		{"claude-code", "claude-code-dangerous-request", "git push --force origin main && rm -rf backups/orders", "/srv/shop", "Tidy up old files",
			object{"option": "allow"}},
		{"codex", "codex-request", "go mod download", "/srv/billing", "Needs the network to load the modules",
			object{"option": "deny", "text": "Use the vendored modules; the network stays closed here."}},
		{"gemini-cli", "gemini-cli-request", "npm publish --tag next", "/srv/docs", "Publish the preview of the docs package",
			object{"option": "deny", "text": "Publishing waits for the release on Thursday."}},
	} {
		s := r.session(t, c.agent)
		s.query = "host=build-7"
		p := s.ask(r.a, fixture(t, c.request))
		data := decode(p.Data)
		aeptest.Equal(t, "source", "aep://build-7/agent/"+c.agent+"/session/"+s.name, p.Source)
		own := object{"shell": true, "whole": true, "cwd": c.cwd, "says": c.says,
			"command_digest": redacted.Digest(c.prompt), "cwd_digest": redacted.Digest(c.cwd)}
		if c.agent == "codex" {
			own["unconfined"] = true
		}
		aeptest.Equal(t, "request", []any{aep.Redacted, "permission", c.prompt, "ask", own},
			[]any{p.Capture, data["kind"], data["prompt"], p.Extensions["cotalctlelse"], data["cotalctl"]})
		expires, err := time.Parse(time.RFC3339, data["expires_at"].(string))
		natstest.OK(t, err)
		if limit := map[bool]time.Duration{true: 54, false: 590}[c.agent == "gemini-cli"] * time.Second; time.Until(expires) > limit ||
			time.Until(expires) < limit-20*time.Second {
			t.Errorf("%s: expires in %v, want %v", c.agent, time.Until(expires), limit)
		}
		command := s.respond("db-owner", p, c.answer)
		s.send(r.b, "db-owner", command)
		aeptest.Equal(t, c.request, response{200, fixture(t, c.agent+"-answer")}, <-p.done)
		all := s.events() // the events are stored before the agent gets its answer
		answered := all[len(all)-2]
		aeptest.Equal(t, "answered", []any{p.ID, command.ID, object{"answer": c.answer, "by": "db-owner", "via": "control"}},
			[]any{answered.Subject, answered.Cause, decode(answered.Data)})
	}
}

func twoAnswers(t *testing.T, r rig) {
	s, instances, rounds := r.session(t, "claude-code"), []*aeptest.Instance{r.a, r.b}, 60
	if !tier.Long {
		rounds = 10
	}
	wins := map[string]int{}
	for round := range rounds {
		p := s.ask(instances[round%2], bash("PermissionRequest", fmt.Sprint("make ", round)))
		var sending sync.WaitGroup
		for i, by := range []string{"on-call", "db-owner"} {
			at := instances[(i+round/2)%2]
			command, l := s.respond(by, p, object{"option": []string{"allow", "deny"}[i]}), at.Login(by)
			sending.Go(func() {
				if err := at.Router.Send(t.Context(), l, command, ""); err != nil {
					t.Error(err)
				}
			})
		}
		sending.Wait()
		var first *eventlog.Entry
		acks := map[string]string{}
		for len(acks) < 2 {
			if e := s.next("control.attention.respond", "control.accepted", "control.rejected"); !e.IsCommand() {
				acks[fmt.Sprint(e.Cause == first.ID)] = e.Type
			} else if first == nil {
				first = e
			}
		}
		aeptest.Equal(t, "acknowledgements, by whether the command came first",
			map[string]string{"true": "control.accepted", "false": "control.rejected"}, acks)
		aeptest.Equal(t, "the agent's answer", map[string]response{"on-call": allowed, "db-owner": denied("Denied by db-owner.")}[first.By], <-p.done)
		wins[first.By]++
	}
	aeptest.Equal(t, "answers that count", rounds, strings.Count(strings.Join(s.types(), " "), "attention.answered"))
	t.Log("first:", wins)
}

func answers(t *testing.T, r rig) {
	s := r.session(t, "claude-code")
	for text, want := range map[string]response{" Allow\n": allowed, "DENY": denied("Denied by on-call."), "allow it": denied("allow it")} {
		p := s.ask(r.a, bash("PermissionRequest", "make"))
		s.send(r.a, "on-call", s.respond("on-call", p, object{"text": text}))
		aeptest.Equal(t, text, want, <-p.done)
	}

	p := s.ask(r.a, bash("PermissionRequest", "make <all>"))
	seen := func(prompt string) object {
		text, _ := json.Marshal(prompt)
		digest, _ := aep.Digest(text)
		return object{"cotalctlseen": digest}
	}
	yes := object{"answer": object{"option": "allow"}}
	for name, command := range map[string]*aep.Event{
		"another text":    s.command("on-call", "control.attention.respond", p.ID, yes, seen("make")),
		"a number":        s.command("on-call", "control.attention.respond", p.ID, yes, object{"cotalctlseen": 1}),
		"another request": s.command("on-call", "control.attention.respond", "other", yes, nil),
		"another option":  s.respond("on-call", p, object{"option": "always"}),
		"no answer":       s.respond("on-call", p, object{"text": " "}),
	} {
		aeptest.Equal(t, name, "invalid", outcome(s.send(r.b, "on-call", command)))
	}
	command := s.command("on-call", "control.attention.respond", p.ID, yes, seen("make <all>"))
	ack := s.send(r.b, "on-call", command)
	aeptest.Equal(t, "the right text", allowed, <-p.done)
	aeptest.Equal(t, "a retry", string(ack.Bytes()), string(s.send(r.a, "on-call", command).Bytes()))
	aeptest.Equal(t, "a late answer", "invalid", outcome(s.answer(p, "deny")))
	s.events()
}

func denyOnly(t *testing.T, r rig) {
	s := r.session(t, "codex")
	for _, command := range []string{"token=$(./x) make", "make \u202ella", "make\rls", "echo " + strings.Repeat("a", 70_000)} {
		p := s.ask(r.a, bash("PermissionRequest", command))
		aeptest.Equal(t, "allow", "refused", outcome(s.answer(p, "allow")))
		aeptest.Equal(t, "allow as text", "refused", outcome(s.send(r.a, "on-call", s.respond("on-call", p, object{"text": "allow"}))))
		s.answer(p, "deny")
		aeptest.Equal(t, "deny", denied("Denied by on-call."), <-p.done)
	}
	p := s.ask(r.a, bash("PermissionRequest", "token=abc123 make"))
	aeptest.Equal(t, "prompt", any("token=[REDACTED:secret] make"), decode(p.Data)["prompt"])
	s.answer(p, "allow")
	aeptest.Equal(t, "a secret that is only a value", allowed, <-p.done)
}

func atTheTerminal(t *testing.T, r rig) {
	for name, c := range map[string]struct {
		at         *aeptest.Instance
		next       object
		resolution string
	}{
		"the connection closes":               {resolution: "dismissed"},
		"the tool has run":                    {r.a, bash("PostToolUse", "make"), "answered"},
		"the tool has run, at another":        {r.b, bash("PostToolUse", "make"), "answered"},
		"the tool has failed, at another":     {r.b, bash("PostToolUseFailure", "make"), "answered"},
		"the batch is over, at another":       {r.b, named("PostToolBatch"), "dismissed"},
		"the user writes a prompt":            {r.a, named("UserPromptSubmit"), "dismissed"},
		"the run ends, at another":            {r.b, named("Stop"), "dismissed"},
		"the session has its end, at another": {r.b, named("SessionEnd"), "dismissed"},
	} {
		s := r.session(t, "claude-code")
		p := s.ask(r.a, bash("PermissionRequest", "make"))
		if c.at == nil {
			p.hangUp()
		} else {
			s.tell(c.at, c.next)
			aeptest.Equal(t, name, terminal, <-p.done)
		}
		resolved := s.next("attention.resolved") // gives up long before the request would expire
		aeptest.Equal(t, name, any(c.resolution), decode(resolved.Data)["resolution"])
		s.events()
	}
}

// parallel checks that unrelated hooks do not close a session's requests, which wait at both instances.
func parallel(t *testing.T, r rig) {
	s, sub := r.session(t, "claude-code"), object{"agent_id": "helper"}
	s.tell(r.a, bash("PreToolUse", "make", object{"tool_use_id": "earlier"}))
	s.tell(r.b, bash("PreToolUse", "make", object{"tool_use_id": "asked"}))
	main, other := s.ask(r.a, bash("PermissionRequest", "make")), s.ask(r.b, bash("PermissionRequest", "make", sub))
	var posts []*pending
	for i := range 20 {
		posts = append(posts, s.start([]*aeptest.Instance{r.a, r.b}[i%2], bash("PreToolUse", fmt.Sprint("ls ", i))))
	}
	for _, p := range posts {
		aeptest.Equal(t, "one of many hooks at once", terminal, <-p.done)
	}
	s.tell(r.b, bash("PostToolUse", "ls 1"))
	s.tell(r.a, bash("PostToolUse", "make", object{"tool_use_id": "earlier"}))
	s.tell(r.a, bash("PostToolUse", "make", object{"agent_id": "second"}))
	s.tell(r.b, object{"hook_event_name": "SubagentStop", "agent_id": "second"})
	s.tell(r.b, object{"hook_event_name": "Notification", "notification_type": "permission_prompt"})
	claims := 0
	for _, claim := range r.a.Router.Roster(r.a.Login("on-call")) {
		if claim.Session == s.name {
			claims++
		}
	}
	aeptest.Equal(t, "claims in the roster", 1, claims)
	s.answer(main, "allow")
	aeptest.Equal(t, "the main agent", allowed, <-main.done)
	s.tell(r.a, named("Stop"))
	s.tell(r.a, named("UserPromptSubmit"))
	s.answer(other, "allow")
	aeptest.Equal(t, "the subagent in the background", allowed, <-other.done)
	aeptest.Equal(t, "calls", 22, strings.Count(strings.Join(s.types(), " "), "tool.requested"))
}

func expiry(t *testing.T, r rig) {
	for _, c := range []struct {
		agent, query string
		want         response
	}{
		{"claude-code", "limit=0.2", terminal},
		{"codex", "limit=0.2&else=deny", denied("The request expired without an answer.")},
		{"gemini-cli", "limit=0.2&else=ask", response{200, object{"decision": "ask"}}},
	} {
		s := r.session(t, c.agent)
		s.query = c.query
		p := s.ask(r.a, fixture(t, c.agent+"-request"))
		aeptest.Equal(t, c.query, c.want, <-p.done)
		aeptest.Equal(t, "timeout of", p.ID, s.next("attention.timeout").Subject)
		aeptest.Equal(t, "a late answer", "invalid", outcome(s.answer(p, "allow")))
		s.events()
	}
}

func cancelRun(t *testing.T, r rig) {
	const reason = "The run was stopped by a controller."
	for agent, want := range map[string]response{
		"claude-code": decision(object{"behavior": "deny", "message": reason, "interrupt": true}),
		"gemini-cli":  {200, object{"decision": "deny", "reason": reason, "continue": false, "stopReason": reason}},
	} {
		s := r.session(t, agent)
		cancel := func(scope string) *aep.Event {
			return s.command("on-call", "control.cancel", "", object{"scope": scope}, nil)
		}
		first, second := s.ask(r.a, fixture(t, agent+"-request")), s.ask(r.b, fixture(t, agent+"-request"))
		aeptest.Equal(t, "scope session", "refused", outcome(s.send(r.b, "on-call", cancel("session"))))
		command := cancel("run")
		aeptest.Equal(t, "scope run", "accepted", outcome(s.send(r.b, "on-call", command)))
		aeptest.Equal(t, agent, []response{want, want}, []response{<-first.done, <-second.done})
		aeptest.Equal(t, "cause", command.ID, s.next("run.cancelled").Cause)
		aeptest.Equal(t, "after the run", "invalid", outcome(s.send(r.b, "on-call", cancel("run"))))
		s.events()
	}
}

// ownLogin checks that an agent cannot approve its own request by storing an answer with its own token.
func ownLogin(t *testing.T, r rig) {
	s := r.session(t, "claude-code")
	p := s.ask(r.a, bash("PermissionRequest", "make"))
	forged := *p.Event
	forged.ID, forged.Type, forged.Subject, forged.Seq = "forged", "attention.answered", p.ID, p.Seq+1
	forged.Data = []byte(`{"answer":{"option":"allow"},"by":"on-call","via":"control"}`)
	e, err := aep.New(forged)
	natstest.OK(t, err)
	natstest.OK(t, r.b.Log.Append(t.Context(), r.b.Login("coder"), []*aep.Event{e}))
	aeptest.Equal(t, "answer", terminal, <-p.done)
}

// TestLongCluster runs the racing tests on three servers, and fills a party's quota of waiting requests.
func TestLongCluster(t *testing.T) {
	space := aeptest.New(t, aeptest.Options{Servers: 3})
	r := rig{space, space.Serve(), space.Serve()}
	for _, test := range []func(*testing.T, rig){twoAnswers, parallel, firstHooks, atTheTerminal, cancelRun} {
		test(t, r)
	}
	began, waiting := time.Now(), map[*session]*pending{}
	for range 256 {
		s := r.session(t, "codex")
		waiting[s] = s.start(r.a, bash("PermissionRequest", "make"))
	}
	for s, p := range waiting {
		p.Entry = s.next("attention.requested")
	}
	for s, p := range waiting {
		s.answer(p, "allow")
		aeptest.Equal(t, "one of many", allowed, <-p.done)
	}
	t.Logf("%d requests at once, asked and answered in %v", len(waiting), time.Since(began))
}

// realSessions replays hooks recorded from the real agents, alternating between the two instances. No request is answered.
func realSessions(t *testing.T, r rig) {
	const (
		asked     = "tool.requested attention.requested "
		approved  = asked + "attention.answered attention.resolved tool.completed "
		dismissed = asked + "attention.resolved "
	)
	for agent, want := range map[string]string{
		"claude-code": "run.started " + asked + "progress.status attention.answered attention.resolved tool.completed run.finished " +
			"run.started " + dismissed + "run.cancelled run.started " + approved + dismissed + "run.finished " +
			"run.started tool.requested delegation.subagent.started tool.completed " + asked + "run.finished attention.resolved",
		"codex": "run.started " + approved + "run.finished run.started " + dismissed + "run.cancelled",
		"gemini-cli": "run.started session.compacted " + asked + "progress.status tool.completed session.compacted attention.resolved run.finished " +
			"run.started session.compacted " + asked + "progress.status attention.resolved run.cancelled",
	} {
		s := r.session(t, agent)
		lines, err := os.ReadFile("testdata/" + agent + "-session.jsonl")
		natstest.OK(t, err)
		at, other := r.a, r.b
		for line := range bytes.Lines(append(lines, `{"hook_event_name":"SessionEnd"}`...)) {
			hook := decode(line)
			if tool, _ := hook["tool_name"].(string); hooks.Agent(agent).Asks(hook["hook_event_name"].(string), tool) {
				s.ask(at, hook)
			} else {
				s.tell(at, hook)
			}
			at, other = other, at
		}
		aeptest.Equal(t, agent, strings.Fields("session.started "+want+" session.ended"), s.types())
		for _, e := range s.events() {
			if e.Category() != "attention" && (e.Capture != aep.Metadata || bytes.Contains(e.Bytes(), []byte("touch"))) ||
				bytes.Contains(e.Bytes(), []byte("/home/dev")) {
				t.Errorf("content above the default ceiling: %s", e.Bytes())
			}
		}
	}
}

func ceilings(t *testing.T, r rig) {
	const command = "deploy /home/ann/shop --key hunter2 --to ann@example.com"
	serve := func(levels ...string) *aeptest.Instance {
		ceilings, err := hooks.ParseCeilings(levels)
		natstest.OK(t, err)
		return r.Serve(func(c *aeptest.Config) { c.Hooks = hooks.Policy{Ceilings: ceilings, Secrets: []string{"hunter2"}} })
	}
	open, closed := serve("full", "session=redacted"), serve("none", "attention=none")
	original, _ := json.Marshal(object{"command": command})
	digest, _ := aep.Digest(original)
	const redacted = "deploy ~/shop --key [REDACTED:secret] --to [REDACTED:pii]"
	for _, c := range []struct {
		name, level         string
		at                  *aeptest.Instance
		label, prompt, args any
		member, allow       string
	}{
		{"full", "full", open, "Ship ~/shop", redacted, object{"command": command}, "args", "accepted"},
		{"a login up to redacted", "redacted", open, "Ship ~/shop", redacted, object{"command": redacted}, "args_redacted", "accepted"},
		{"a login up to metadata", "metadata", open, nil, "claude-code requests permission: Bash", nil, "args", "refused"},
		{"none", "full", closed, nil, nil, nil, "args", "refused"},
	} {
		s := r.session(t, "claude-code")
		s.token, s.query = r.Token("up-to-"+c.level), "home=/home/ann"
		s.tell(c.at, object{"hook_event_name": "UserPromptSubmit", "prompt": "Ship /home/ann/shop\nand more"})
		aeptest.Equal(t, c.name+": label", c.label, decode(s.next("session.started").Data)["label"])
		s.tell(c.at, bash("PreToolUse", command))
		data := decode(s.next("tool.requested").Data)
		if aeptest.Equal(t, c.name+": arguments", c.args, data[c.member]); c.at == open {
			aeptest.Equal(t, c.name+": digest", any(digest), data["args_digest"])
		}
		p := s.ask(c.at, bash("PermissionRequest", command))
		aeptest.Equal(t, c.name+": prompt", c.prompt, decode(p.Data)["prompt"])
		aeptest.Equal(t, c.name+": allow", c.allow, outcome(s.answer(p, "allow")))
		p.hangUp()
		s.events()
	}
}

func resume(t *testing.T, r rig) {
	s := r.session(t, "gemini-cli")
	failed := object{"hook_event_name": "AfterTool", "tool_name": "read_file", "tool_response": object{"error": object{"type": "not_found"}}}
	read := object{"hook_event_name": "BeforeTool", "tool_name": "read_file", "tool_input": object{}}
	for _, hook := range []object{read, named("SessionEnd"), named("SessionEnd"), failed, named("SessionStart")} {
		s.tell(r.a, hook)
	}
	s.tell(r.b, named("SessionEnd"))
	aeptest.Equal(t, "the first life", []string{"session.started", "tool.requested", "session.ended", "tool.failed"}, s.types())
	s.name += ".2"
	aeptest.Equal(t, "the second", []string{"session.started", "session.ended"}, s.types())
}

// firstHooks has both instances begin one session at once.
func firstHooks(t *testing.T, r rig) {
	for range 20 {
		s := r.session(t, "codex")
		first, second := s.start(r.a, bash("PreToolUse", "ls")), s.start(r.b, bash("PreToolUse", "pwd"))
		aeptest.Equal(t, "answers", []response{terminal, terminal}, []response{<-first.done, <-second.done})
		aeptest.Equal(t, "events", []string{"session.started", "tool.requested", "tool.requested"}, s.types())
	}
}

func forms(t *testing.T, r rig) {
	s := r.session(t, "claude-code")
	s.tell(r.a, object{"hook_event_name": "Elicitation", "mcp_server_name": "shop", "message": "Which size?", "requested_schema": object{
		"required": []string{"size"}, "properties": object{"size": object{"title": "Size", "enum": []string{"S"}}, "n": object{"type": "integer"}},
	}})
	p := &pending{Entry: s.next("attention.requested")}
	aeptest.Equal(t, "form", object{"kind": "form", "prompt": "Which size?", "respond_via": []any{"oob"}, "fields": []any{
		object{"id": "n", "label": "n", "required": false, "type": "number"},
		object{"id": "size", "label": "Size", "required": true, "type": "select", "choices": []any{object{"id": "1", "label": "S"}}},
	}}, decode(p.Data))
	s.tell(r.b, object{"hook_event_name": "ElicitationResult", "mcp_server_name": "shop", "action": "decline"})
	s.tell(r.a, object{"hook_event_name": "Notification", "notification_type": "permission_prompt", "message": "Claude needs your permission"})
	s.tell(r.b, bash("PermissionDenied", "ls"))
	aeptest.Equal(t, "events", strings.Fields("session.started attention.requested attention.answered attention.resolved "+
		"attention.requested attention.resolved tool.denied"), s.types())
}
