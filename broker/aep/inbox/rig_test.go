//go:build integration

package inbox_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const patience = natstest.Patience

type object = map[string]any

// user is a login at one instance.
type user struct {
	t     *testing.T
	at    *aeptest.Instance
	name  string
	token string
	agent string // whose hooks it posts; empty for Claude Code
	host  string // of its hooks; empty for build-7
}

func (u user) open(ctx context.Context, method, path string, body any) (*http.Response, error) {
	text, _ := json.Marshal(body)
	r, _ := http.NewRequestWithContext(ctx, method, u.at.URL+path, bytes.NewReader(text))
	r.Header.Set("Content-Type", "application/json")
	if u.token != "" {
		r.Header.Set("Authorization", "Bearer "+u.token)
	}
	return http.DefaultClient.Do(r)
}

// do returns the code of the problem, or "" after a success, whose body goes into answer.
func (u user) do(method, path string, body, answer any) string {
	u.t.Helper()
	response, err := u.open(u.t.Context(), method, path, body)
	if err != nil {
		u.t.Error(err)
		return "failed"
	}
	defer response.Body.Close()
	var problem inbox.Problem
	if response.StatusCode >= 300 {
		answer = &problem
	}
	if answer != nil {
		if err := json.NewDecoder(response.Body).Decode(answer); err != nil {
			u.t.Errorf("%s: status %d: %v", path, response.StatusCode, err)
		}
	}
	return problem.Code
}

func get[T any](u user, path string) (answer T) {
	u.t.Helper()
	if code := u.do("GET", "/inbox/"+path, nil, &answer); code != "" {
		u.t.Fatalf("GET %s: %s", path, code)
	}
	return answer
}

func (u user) request(key string) inbox.Request { return get[inbox.Request](u, "requests/"+key) }

func (u user) answer(r inbox.Request, a inbox.Answer) string {
	u.t.Helper()
	a.ID, a.Seen = cmp.Or(a.ID, rand.Text()), cmp.Or(a.Seen, r.Seen)
	return u.do("POST", "/inbox/requests/"+r.Key+"/answer", a, nil)
}

func (u user) stop(session string) (ack inbox.Ack) {
	u.t.Helper()
	aeptest.Equal(u.t, "problem", "", u.do("POST", "/inbox/sessions/"+session+"/stop", inbox.Order{ID: rand.Text()}, &ack))
	return ack
}

// feed returns the lines of the feed. The channel closes with it.
func (u user) feed() (lines <-chan inbox.Now, stop func()) {
	ctx, stop := context.WithTimeout(u.t.Context(), patience)
	u.t.Cleanup(stop)
	response, err := u.open(ctx, "GET", "/inbox/feed", nil)
	if err != nil || response.StatusCode != http.StatusOK {
		u.t.Fatal(response, err)
	}
	out := make(chan inbox.Now, 1000)
	go func() {
		defer close(out)
		defer response.Body.Close()
		for d := json.NewDecoder(response.Body); ; {
			var now inbox.Now
			if d.Decode(&now) != nil {
				return
			}
			out <- now
		}
	}()
	return out, stop
}

func (u user) until(done func(inbox.Now) bool) inbox.Now {
	u.t.Helper()
	lines, stop := u.feed()
	defer stop()
	for now := range lines {
		if done(now) {
			return now
		}
	}
	u.t.Fatal("the feed ended first")
	return inbox.Now{}
}

// waiting returns the request of a session that has no title, once it waits.
func (u user) waiting(session string) inbox.Request {
	u.t.Helper()
	var key string
	u.until(func(now inbox.Now) bool {
		if now.Sessions != nil {
			named := func(s inbox.Session) bool { return s.Title == session || strings.HasSuffix(s.Title, " ("+session+")") }
			if i := slices.IndexFunc(now.Sessions.List, named); i >= 0 {
				key = now.Sessions.List[i].Request
			}
		}
		return key != ""
	})
	return u.request(key)
}

// hook posts a hook of the user's agent, and returns the decision: allow, deny, or "" for none.
func (u user) hook(ctx context.Context, session, event string, more object) string {
	more["session_id"], more["hook_event_name"], more["cwd"] = session, event, cmp.Or[any](more["cwd"], "/srv/"+session)
	response, err := u.open(ctx, "POST", "/hooks/"+cmp.Or(u.agent, "claude-code")+"?else=deny&host="+cmp.Or(u.host, "build-7"), more)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		u.t.Errorf("hook: %s", text)
	}
	var answer struct {
		HookSpecificOutput struct{ Decision struct{ Behavior string } }
	}
	_ = json.Unmarshal(text, &answer)
	return answer.HookSpecificOutput.Decision.Behavior
}

func bash(command string) object {
	return object{"tool_name": "Bash", "tool_input": object{"command": command}}
}

func write(content string) object {
	return object{"tool_name": "Write", "tool_input": object{"file_path": "/srv/shop/a", "content": content}}
}

func edit(before, after string) object {
	return object{"tool_name": "Edit", "tool_input": object{"file_path": "/srv/shop/a", "old_string": before, "new_string": after}}
}

func patch(body string) object {
	return object{"tool_name": "apply_patch", "tool_input": object{"command": "*** Begin Patch\n" + body + "\n*** End Patch\n"}}
}

func inFolder(cwd string, call object) object {
	call["cwd"] = cwd
	return call
}

// raise starts a permission request of an agent, and returns it as the user sees it once it is stored. It is faster than waiting, because
// the feed has at most a line a second.
func (u user) raise(agent user, session string, call object) (inbox.Request, <-chan string) {
	u.t.Helper()
	cursor := agent.at.Log.Follow(natstest.Must(agent.at.Log.Head(u.t.Context()))(u.t))
	defer cursor.Close()
	decision := agent.ask(session, call)
	ctx, cancel := context.WithTimeout(u.t.Context(), patience)
	defer cancel()
	for {
		for _, e := range natstest.Must(cursor.Next(ctx))(u.t) {
			if e.Type == "attention.requested" && e.Owner == agent.name && e.Session == session {
				return u.request(strconv.FormatUint(e.Stored, 10)), decision
			}
		}
	}
}

// ask starts a permission request, which ends with the test at the latest.
func (u user) ask(session string, call object) <-chan string {
	decision := make(chan string, 1)
	ctx, cancel := context.WithTimeout(u.t.Context(), patience)
	go func() {
		defer cancel()
		decision <- u.hook(ctx, session, "PermissionRequest", call)
	}()
	return decision
}

// emit stores an event as the login, in a session of the party owner, and returns its id.
func (u user) emit(owner string, e aep.Event, data object) string {
	u.t.Helper()
	e.ID, e.Time, e.Agent, e.Source = cmp.Or(e.ID, rand.Text()), time.Now().UTC().Format(time.RFC3339), "tool", "aep://ops-1/agent/"+u.name
	e.Capture = cmp.Or(e.Capture, aep.Redacted)
	e.Data, _ = json.Marshal(data)
	event, err := aep.New(e)
	if err == nil {
		_, err = u.at.Log.Send(u.t.Context(), u.at.Login(u.name), event, eventlog.Target{Owner: owner})
	}
	natstest.OK(u.t, err)
	return e.ID
}

func permission(prompt string, more object) object {
	more["kind"], more["prompt"], more["options"] = "permission", prompt, []object{{"id": "allow", "label": "Yes"}, {"id": "deny", "label": "No"}}
	return more
}

func plain(text danger.Text) string {
	var b strings.Builder
	for _, p := range text {
		b.WriteString(p.Text)
	}
	return b.String()
}

// outcome formats a request's state, Via and By.
func outcome(r inbox.Row) string {
	o := cmp.Or(r.Outcome, &inbox.Outcome{})
	return strings.TrimSpace(string(r.State) + " " + o.Via + " " + o.By)
}
