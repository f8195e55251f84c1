//go:build integration

package socket_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	patience = natstest.Patience
	cancels  = `"control":{"accepts":["control.cancel"]}`
)

// client is a real socket. It reads only when the test does.
type client struct {
	t  *testing.T
	ws *websocket.Conn
}

func tryDial(at *aeptest.Instance, query string, header http.Header) (*websocket.Conn, int) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ws, response, _ := websocket.Dial(ctx, at.URL+"/socket"+query, &websocket.DialOptions{HTTPHeader: header})
	if response == nil {
		return nil, 0
	}
	return ws, response.StatusCode
}

// dial connects without a token if it is "".
func dial(t *testing.T, at *aeptest.Instance, token string) *client {
	t.Helper()
	ws, status := tryDial(at, "?access_token="+token, nil)
	if ws == nil {
		t.Fatalf("the handshake got status %d", status)
	}
	ws.SetReadLimit(-1)
	t.Cleanup(func() { ws.CloseNow() })
	return &client{t, ws}
}

func hello(role, capabilities string) string {
	return `{"type":"hello","versions":["0.1"],"role":"` + role + `","identity":{"agent":"bot","instance":"h/1"},"capabilities":{` + capabilities + `}}`
}

func open(t *testing.T, at *aeptest.Instance, token, role, capabilities string) *client {
	t.Helper()
	c := dial(t, at, token)
	c.send(hello(role, capabilities))
	c.want(`{"type":"hello"}`)
	return c
}

// event returns a valid event with unusual formatting, so that any re-encoding is detected. more adds members.
func event(session string, seq int, more ...string) string {
	return fmt.Sprintf(`{"seq": %d, "aep":"0.1","id":"%s-%[1]d","type":"progress.status","time":"2026-07-03T10:15:04.100+02:00",`+
		`"source":"aep://h/%[2]s","agent":"b\u006ft","session":"%[2]s"%s}`, seq, session, strings.Join(slices.Insert(more, 0, ""), ","))
}

func command(kind, id, session string) string {
	return fmt.Sprintf(`{"type":%q, "aep":"0.1","id":%q,"time":"2026-07-03T10:15:04Z","source":"aep://sender/%[2]s","agent":"<phone>",`+
		`"session":%q,"data":{"scope":"session"}}`, kind, id, session)
}

func (c *client) send(messages ...string) {
	c.t.Helper()
	for _, m := range messages {
		natstest.OK(c.t, c.ws.Write(c.t.Context(), websocket.MessageText, []byte(m)))
	}
}

func (c *client) read() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, text, err := c.ws.Read(ctx)
	return string(text), err
}

// next returns the next message, ignoring pings.
func (c *client) next() string {
	c.t.Helper()
	for {
		text, err := c.read()
		natstest.OK(c.t, err)
		if !strings.HasPrefix(text, `{"type":"ping"`) {
			return text
		}
	}
}

func members(t *testing.T, text string) (m map[string]any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &m); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return m
}

// want reads one message per text, and checks that it contains all of that text's JSON members.
func (c *client) want(texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		c.match(text, c.next())
	}
}

func (c *client) match(text, message string) {
	c.t.Helper()
	want, all, got := members(c.t, text), members(c.t, message), map[string]any{}
	for name := range want {
		got[name] = all[name]
	}
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Fatalf("%.300s (-want +got):\n%s", message, diff)
	}
}

func (c *client) wantBytes(texts ...string) {
	c.t.Helper()
	for _, want := range texts {
		if got := c.next(); got != want {
			c.t.Fatalf("got  %.300s\nwant %.300s", got, want)
		}
	}
}

// sync sends messages and a ping, and waits for the pong. It fails if another message arrives first.
func (c *client) sync(messages ...string) {
	c.t.Helper()
	c.send(append(messages, `{"type":"ping","t":{"n":1}}`)...)
	c.wantBytes(`{"type":"pong","t":{"n":1}}`)
}

func (c *client) subscribe(id, session, more string) {
	c.t.Helper()
	c.send(fmt.Sprintf(`{"type":"subscribe","id":%q,"filter":{"session":%q}%s}`, id, session, more))
	c.wantBytes(`{"type":"subscribed","id":"` + id + `"}`)
}

func (c *client) wantClose(status websocket.StatusCode) {
	c.t.Helper()
	if text, err := c.read(); websocket.CloseStatus(err) != status {
		c.t.Fatalf("got %.300q and %v, want the close status %v", text, err, status)
	}
}

// roster returns the entries of a session.
func (c *client) roster(session string) (entries []string) {
	c.t.Helper()
	c.send(`{"type":"roster","id":"r-1"}`)
	var reply struct{ Entries []json.RawMessage }
	text := c.next()
	if c.match(`{"type":"roster","id":"r-1"}`, text); json.Unmarshal([]byte(text), &reply) != nil || reply.Entries == nil {
		c.t.Fatalf("no entries in %s", text)
	}
	for _, entry := range reply.Entries {
		if members(c.t, string(entry))["session"] == session {
			entries = append(entries, string(entry))
		}
	}
	return entries
}

func (c *client) awaitClaims(session string, n int) {
	c.t.Helper()
	aeptest.Eventually(c.t, fmt.Sprintf("%d claims on %s", n, session), func() bool { return len(c.roster(session)) == n })
}
