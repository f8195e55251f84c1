//go:build integration

package endpoint_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	patience = natstest.Patience
	ndjson   = "application/x-ndjson"
)

// peer is a client of one instance, with one token. It shares no code with the product.
type peer struct {
	t          *testing.T
	url, token string
}

func as(t *testing.T, s *aeptest.Space, i *aeptest.Instance, name string) peer {
	return peer{t, i.URL, s.Token(name)}
}

// do sends a request. headers alternates names and values; an empty value removes the header.
func (p peer) do(method, path string, body io.Reader, headers ...string) *http.Response {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 3*patience)
	p.t.Cleanup(cancel)
	request, err := http.NewRequestWithContext(ctx, method, p.url+path, body)
	natstest.OK(p.t, err)
	if p.token != "" {
		request.Header.Set("Authorization", "Bearer "+p.token)
	}
	for i := 0; i < len(headers); i += 2 {
		if request.Header.Set(headers[i], headers[i+1]); headers[i+1] == "" {
			request.Header.Del(headers[i])
		}
	}
	response, err := http.DefaultClient.Do(request)
	natstest.OK(p.t, err)
	p.t.Cleanup(func() { response.Body.Close() })
	return response
}

func (p peer) post(body string, headers ...string) *http.Response {
	p.t.Helper()
	return p.do("POST", "/events", strings.NewReader(body), append([]string{"AEP-Version", "0.1", "Content-Type", ndjson}, headers...)...)
}

func (p peer) emit(events ...string) {
	p.t.Helper()
	wantAnswer(p.t, p.post(strings.Join(events, "\n")), "202")
}

// answerOf formats the status, and for a refusal also its code and index.
func answerOf(r *http.Response) string {
	defer r.Body.Close()
	text := fmt.Sprint(r.StatusCode)
	var refusal struct {
		Error string
		Index *int
	}
	if r.Header.Get("Content-Type") == "application/json" && json.NewDecoder(r.Body).Decode(&refusal) == nil {
		text += " " + refusal.Error
	}
	if refusal.Index != nil {
		text += fmt.Sprint(" at ", *refusal.Index)
	}
	return strings.TrimSpace(text)
}

func wantAnswer(t *testing.T, r *http.Response, want string) {
	t.Helper()
	if got := answerOf(r); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
}

// raw sends the start of a request on a connection of its own, and reads nothing.
func (p peer) raw(line string, rest string) net.Conn {
	p.t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://"))
	natstest.OK(p.t, err)
	p.t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	const head = "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nAEP-Version: 0.1\r\nContent-Type: " + ndjson + "\r\n%s"
	natstest.Must(fmt.Fprintf(conn, head, line, p.token, rest))(p.t)
	return conn
}

func responseOn(t *testing.T, conn net.Conn) *http.Response {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	natstest.OK(t, err)
	return response
}

// query encodes pairs of names and values.
func query(pairs ...string) string {
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return values.Encode()
}

func only(session string) string { return query("filter", `{"session":`+quoted(session)+`}`) }

func after(session string, epoch, seq int) string {
	return query("from", fmt.Sprintf(`[{"session":%s,"epoch":%d,"seq":%d}]`, quoted(session), epoch, seq))
}

func quoted(text string) string {
	encoded, _ := json.Marshal(text)
	return string(encoded)
}

// event returns a JSON event whose source is derived from the session. more adds members.
func event(session string, seq int, more ...string) string {
	return fmt.Sprintf(`{"aep":"0.1","id":"e%d","type":"progress.status","time":"2026-07-03T10:00:00Z","source":"aep://h/%s",`+
		`"agent":"a","session":%s,"seq":%[1]d%[4]s}`, seq, url.PathEscape(session), quoted(session), strings.Join(append([]string{""}, more...), ","))
}

func events(session string, from, to int, more ...string) (lines []string) {
	for seq := from; seq < to; seq++ {
		lines = append(lines, event(session, seq, more...))
	}
	return lines
}

func padding(bytes int) string { return `"pad":"` + strings.Repeat("x", bytes) + `"` }

// reader reads a stream as the blocks between its blank lines.
type reader struct {
	t     *testing.T
	body  io.Closer
	lines *bufio.Reader
}

func (p peer) stream(query string, headers ...string) reader {
	p.t.Helper()
	r := p.do("GET", "/stream?"+query, nil, append([]string{"Accept", "text/event-stream"}, headers...)...)
	if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "text/event-stream" {
		p.t.Fatalf("got %s as %s, want a stream", answerOf(r), r.Header.Get("Content-Type"))
	}
	return reader{p.t, r.Body, bufio.NewReader(r.Body)}
}

// block returns the next block, or "" at a clean end of the stream.
func (r reader) block() string {
	r.t.Helper()
	for text := ""; ; {
		line, err := r.lines.ReadString('\n')
		switch {
		case err == io.EOF && text+line == "":
			return ""
		case err != nil:
			r.t.Fatalf("after %.200q: %v", text+line, err)
		case line == "\n":
			return strings.TrimSuffix(text, "\n")
		}
		text += line
	}
}

// next returns the data of the next message, or the next comment that is no ping.
func (r reader) next() string {
	r.t.Helper()
	for {
		block := r.block()
		if _, data, ok := strings.Cut(block, "\ndata: "); ok {
			return data
		} else if block != ": ping" {
			return block
		}
	}
}

func (r reader) want(want ...string) {
	r.t.Helper()
	for i := range want {
		if got := r.next(); got != want[i] {
			r.t.Fatalf("message %d: got %.400q, want %.400q", i, got, want[i])
		}
	}
}

// replay returns all of a stream with live=0.
func (p peer) replay(query string, headers ...string) (all []string) {
	p.t.Helper()
	r := p.stream(query+"&live=0", headers...)
	for text := r.next(); text != ""; text = r.next() {
		all = append(all, text)
	}
	return all
}

// eventually repeats a request until the answer is want. The server frees resources asynchronously after a client disconnects.
func eventually(t *testing.T, want string, ask func() *http.Response) {
	t.Helper()
	aeptest.Eventually(t, "the answer "+want, func() bool { return answerOf(ask()) == want })
}
