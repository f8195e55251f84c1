package hooks

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func showOf(t *testing.T, tool string, input any) shown {
	body, _ := json.Marshal(object{"hook_event_name": "PermissionRequest", "session_id": "s", "tool_name": tool, "tool_input": input})
	h, err := parseHook(ClaudeCode, body)
	if err != nil {
		t.Fatal(err)
	}
	return capture{aep.Redacted, aep.Redactor{Homes: []string{"/home/ann"}}}.show(h, danger.List{})
}

func TestRedactionHidesNoCode(t *testing.T) {
	for command, whole := range map[string]bool{
		`make $TARGET > /home/ann/log`:                          true,
		`API_KEY=abc123 make deploy`:                            true,
		`mysql --password="abc123" shop`:                        true,
		`curl -H "Authorization: Bearer abc123" https://shop/x`: true,
		`git commit --author ann@example.com`:                   true,
		`psql postgres://ann:abc123@db/shop`:                    true,
		`token=$(./x) make`:                                     false,
		"token=`./x` make":                                      false,
		`echo token=a;reboot`:                                   false,
		`echo token=a|sh`:                                       false,
		`echo token=a>.bashrc`:                                  false,
		`sh -c 'echo token=a&&reboot'`:                          false,
		`echo token='a ' ; reboot ; echo token=' b'`:            false,
		`rm -r token=/../../src`:                                false,
		`rm token=*`:                                            false,
		`token= reboot`:                                         false,
		"echo token:\nreboot":                                   false,
		`env -u Bearer reboot`:                                  false,
		`token=reboot ; $token`:                                 false,
		`./token=x`:                                             false,
		`ls; ./a@example.com`:                                   false,
		"echo -----BEGIN A-----\nreboot\necho -----END A-----":  false,
	} {
		if s := showOf(t, "Bash", object{"command": command}); (s.lacks == "") != whole {
			t.Errorf("%q is shown as %q: it lacks %q, want whole %v", command, s.prompt, s.lacks, whole)
		}
	}
}

func TestInputIsShownWhole(t *testing.T) {
	for _, c := range []struct {
		input         object
		prompt, lacks string
	}{
		{object{"file_path": "/home/ann/a", "content": "<a>\n"}, "{\n  \"content\": \"<a>\\n\",\n  \"file_path\": \"~/a\"\n}", ""},
		{object{"password": 1234}, "{\n  \"password\": \"[REDACTED:secret]\"\n}", ""},
		{object{"token": "drop table orders"}, "{\n  \"token\": \"[REDACTED:secret]\"\n}", lacksCode},
		{object{"content": "token=$(./x)"}, "{\n  \"content\": \"token=[REDACTED:secret]\"\n}", lacksCode},
	} {
		if got := showOf(t, "Write", c.input); got.prompt != c.prompt || got.lacks != c.lacks {
			t.Errorf("got %q that lacks %q, want %q that lacks %q", got.prompt, got.lacks, c.prompt, c.lacks)
		}
	}
}

// FuzzHook checks that a command reported as whole keeps all its shell metacharacters after redaction, unless it has a message.
func FuzzHook(f *testing.F) {
	f.Add(`{"hook_event_name":"PermissionRequest","session_id":"s","tool_name":"Bash","tool_input":{"command":"token=a; b"}}`)
	f.Add(`{"hook_event_name":"PermissionRequest","session_id":"é","tool_name":"W","tool_input":[{"secret":"\ud800"}],"cwd":7}`)
	f.Fuzz(func(t *testing.T, body string) {
		h, err := parseHook(Codex, []byte(body))
		if err != nil {
			return
		}
		if !safe().MatchString(identifier(h.Session)) {
			t.Errorf("the session %q is not safe", identifier(h.Session))
		}
		s := capture{level: aep.Redacted}.show(h, danger.List{})
		command, shell := h.command()
		hasMessage := len(outlineOf(command).messages) > 0
		for _, mark := range "$`;&|<>()\n*?{}" {
			if shell && s.lacks == "" && !hasMessage && strings.Count(command, string(mark)) != strings.Count(s.prompt, string(mark)) {
				t.Errorf("%q is shown as %q", command, s.prompt)
			}
		}
	})
}

func TestHomes(t *testing.T) {
	for path, want := range map[string]string{
		"/home/ann/shop": "/home/ann", `C:\Users\ann`: `C:\Users\ann`, "/root": "/root", "/var/ci/.claude/projects/a.jsonl": "/var/ci",
		"/rooted": "", "/srv/shop/.claude/worktrees/a": "",
	} {
		if got := strings.Join(Options{}.homes("", path), ","); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

var safe = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$`)
