//go:build integration

package hooks_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/check"
)

const patience = natstest.Patience

type object = map[string]any

// rig is a space with two instances.
type rig struct {
	*aeptest.Space
	a, b *aeptest.Instance
}

// session is an agent's session, and a reader of what it stores.
type session struct {
	*testing.T
	rig
	agent, name, token, query string
	cursor                    *eventlog.Cursor
	unread                    []*eventlog.Entry
}

func (r rig) session(t *testing.T, agent string) *session {
	head, err := r.a.Log.Head(t.Context())
	natstest.OK(t, err)
	s := &session{T: t, rig: r, agent: agent, name: rand.Text(), token: r.Token("coder"), cursor: r.a.Log.Follow(head)}
	t.Cleanup(s.cursor.Close)
	return s
}

func decode(text []byte) (o object) {
	_ = json.Unmarshal(text, &o)
	return o
}

func fixture(t *testing.T, name string) object {
	text, err := os.ReadFile("testdata/" + name + ".json")
	natstest.OK(t, err)
	return decode(text)
}

func bash(event, command string, more ...object) object {
	hook := object{"hook_event_name": event, "cwd": "/srv/shop", "tool_name": "Bash", "tool_input": object{"command": command}}
	for _, m := range more {
		maps.Copy(hook, m)
	}
	return hook
}

func named(event string) object { return object{"hook_event_name": event} }

type response struct {
	Status int
	Body   object
}

func post(ctx context.Context, url, token string, body []byte) response {
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return response{}
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return response{resp.StatusCode, decode(text)}
}

// pending is a hook that was posted.
type pending struct {
	*eventlog.Entry // the attention.requested event that the hook caused
	hangUp          func()
	done            chan response
}

func (s *session) start(at *aeptest.Instance, hook object) *pending {
	hook["session_id"] = s.name
	body, _ := json.Marshal(hook)
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	p, url, token := &pending{hangUp: cancel, done: make(chan response, 1)}, at.URL+"/hooks/"+s.agent+"?"+s.query, s.token
	go func() { p.done <- post(ctx, url, token, body) }()
	return p
}

// tell posts a hook that does not wait.
func (s *session) tell(at *aeptest.Instance, hook object) {
	s.Helper()
	aeptest.Equal(s.T, "the answer to "+hook["hook_event_name"].(string), response{Status: 200}, <-s.start(at, hook).done)
}

// ask posts a permission request, and returns once it is stored.
func (s *session) ask(at *aeptest.Instance, hook object) *pending {
	s.Helper()
	p := s.start(at, hook)
	p.Entry = s.next("attention.requested")
	return p
}

// next returns the session's next event of one of the types.
func (s *session) next(types ...string) *eventlog.Entry {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	for {
		for len(s.unread) > 0 {
			e := s.unread[0]
			if s.unread = s.unread[1:]; e.Session == s.name && slices.Contains(types, e.Type) {
				return e
			}
		}
		var err error
		if s.unread, err = s.cursor.Next(ctx); err != nil {
			s.Fatalf("waiting for %v: %v", types, err)
		}
	}
}

// events returns the session's stored events, after validating them with check.Stream.
func (s *session) events() (all []*eventlog.Entry) {
	s.Helper()
	var stream check.Stream
	for e, err := range s.a.Log.Scan(s.Context(), eventlog.Query{Session: s.name}) {
		natstest.OK(s.T, err)
		if err := stream.Add(e.Event); err != nil && !e.IsCommand() {
			s.Errorf("%s: %v", e.Bytes(), err)
		}
		all = append(all, e)
	}
	return all
}

func (s *session) types() (types []string) {
	s.Helper()
	for _, e := range s.events() {
		types = append(types, e.Type)
	}
	return types
}

func (s *session) command(by, eventType, subject string, data, extensions object) *aep.Event {
	text, _ := json.Marshal(data)
	e, err := aep.New(aep.Event{
		ID: rand.Text(), Type: eventType, Subject: subject, Time: time.Now().Format(time.RFC3339), Source: "aep://desk/agent/" + by,
		Agent: "desk", Session: s.name, Capture: aep.Redacted, Data: text, Extensions: extensions,
	})
	natstest.OK(s.T, err)
	return e
}

func (s *session) respond(by string, p *pending, answer object) *aep.Event {
	return s.command(by, "control.attention.respond", p.ID, object{"answer": answer}, nil)
}

// send returns the acknowledgement of a command.
func (s *session) send(at *aeptest.Instance, by string, command *aep.Event) *eventlog.Entry {
	s.Helper()
	natstest.OK(s.T, at.Router.Send(s.Context(), at.Login(by), command, ""))
	return s.next("control.accepted", "control.rejected")
}

func (s *session) answer(p *pending, option string) *eventlog.Entry {
	s.Helper()
	return s.send(s.b, "on-call", s.respond("on-call", p, object{"option": option}))
}

// outcome is "accepted", or the reason of a rejection.
func outcome(ack *eventlog.Entry) string {
	if reason, ok := decode(ack.Data)["reason"].(string); ok {
		return reason
	}
	return "accepted"
}

func decision(members object) response {
	return response{200, object{"hookSpecificOutput": object{"hookEventName": "PermissionRequest", "decision": members}}}
}

var (
	allowed  = decision(object{"behavior": "allow"})
	terminal = response{Status: 200}
)

func denied(message string) response { return decision(object{"behavior": "deny", "message": message}) }
