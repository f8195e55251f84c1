package hooks_test

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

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

func TestParseCeilings(t *testing.T) {
	for list, valid := range map[string]bool{"redacted,tool=full": true, "all": false, "tools=full": false, "tool=": false, "=full": false} {
		_, err := hooks.ParseCeilings(strings.Split(list, ","))
		aeptest.Equal(t, list, valid, err == nil)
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
