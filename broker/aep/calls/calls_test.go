//go:build integration

package calls_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// call is a request that the mock webhook received.
type call struct {
	at     time.Time
	header http.Header
	body   string
}

// rig has two instances that call one mock. Each party has its own people, whose URLs end in their names.
type rig struct {
	a   *aeptest.Instance
	got map[string]chan call
	log natstest.Log
}

const after, every = 300 * time.Millisecond, 1200 * time.Millisecond

func (r *rig) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name := strings.TrimPrefix(req.URL.Path, "/secret/")
	body, _ := io.ReadAll(req.Body)
	select {
	case r.got[name] <- call{time.Now(), req.Header, string(body)}:
	default:
	}
	switch name {
	case "moved":
		http.Redirect(w, req, "/secret/elsewhere", http.StatusTemporaryRedirect)
	case "broken":
		w.WriteHeader(http.StatusBadGateway)
	case "silent":
		<-req.Context().Done()
	}
}

func newRig(t *testing.T) *rig {
	r := &rig{got: map[string]chan call{"elsewhere": make(chan call, 1)}}
	mock, file := httptest.NewUnstartedServer(r), ""
	for _, line := range []string{
		"first slack coder", "second ntfy coder", "urgent ntfy deployer", "moved slack moved", "broken slack broken", "silent slack silent",
	} {
		w := strings.Fields(line)
		file, r.got[w[0]] = file+fmt.Sprintf("%s %s http://%s/secret/%[1]s %[4]s\n", w[0], w[1], mock.Listener.Addr(), w[2]), make(chan call, 100)
	}
	mock.Start()
	t.Cleanup(mock.Close)
	people, err := calls.ParsePeople("calls", []byte(file))
	natstest.OK(t, err)
	space := aeptest.New(t, aeptest.Options{})
	for _, party := range []string{"moved", "broken", "silent"} {
		space.Add(party, "emitter", "emits: [{capture: full}]")
	}
	r.a = space.Serve()
	b := space.Serve()
	// Working webhooks get a long timeout, for busy machines. Failing webhooks are retried quickly.
	for _, c := range []calls.Config{
		{People: people[:2], After: after, Every: time.Hour},
		{People: people[2:3], After: time.Hour, Every: time.Hour},
		{People: people[3:], After: after, Every: every},
	} {
		c.PublicURL = "https://agents.example/"
		for _, i := range []*aeptest.Instance{r.a, b} {
			t.Cleanup(calls.Start(c, i.Log, i.Inbox, slog.New(slog.NewTextHandler(&r.log, nil))).Close)
		}
	}
	return r
}

func (r *rig) ask(t *testing.T, party, command string, left time.Duration) (asked time.Time) {
	asked = time.Now()
	e, err := aep.New(aep.Event{ID: rand.Text(), Type: "attention.requested", Time: "2026-01-01T00:00:00Z", Source: "aep://word/" + party, Agent: "word",
		Session: "word", Capture: aep.Redacted,
		Data: fmt.Appendf(nil, `{"kind":"permission","prompt":%q,"expires_at":%q}`, command, asked.Add(left).Format(time.RFC3339Nano))})
	if err == nil {
		err = r.a.Log.Append(t.Context(), r.a.Login(party), []*aep.Event{e})
	}
	natstest.OK(t, err)
	return asked
}

func (r *rig) next(t *testing.T, name string) call {
	t.Helper()
	select {
	case c := <-r.got[name]:
		if strings.Contains(fmt.Sprint(c.header, c.body), "word") {
			t.Errorf("the call has a word of the agent: %v", c)
		}
		return c
	case <-time.After(natstest.Patience):
		t.Fatalf("%s is not called; log:\n%s", name, r.log.String())
		return call{}
	}
}

// routed returns the data of the attention.routed in a party's sessions.
func (r *rig) routed(t *testing.T, party string) (data string) {
	for e, err := range r.a.Log.Scan(t.Context(), eventlog.Query{Owner: party, Types: "attention.routed"}) {
		natstest.OK(t, err)
		data += string(e.Data)
	}
	return data
}

func TestCalls(t *testing.T) {
	r := newRig(t)
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
	run("the first person after a while, the second at half time, each once", func(t *testing.T) {
		const left = 8 * time.Second
		asked := r.ask(t, "coder", "ls word", left)
		first, second := r.next(t, "first"), r.next(t, "second")
		if !regexp.MustCompile(`^{"text":"coder: 1 request, \d s left\\nhttps://agents.example/#request=\d+"}$`).MatchString(first.body) ||
			first.at.Sub(asked) < after {
			t.Errorf("the first call: %q after %s", first.body, first.at.Sub(asked))
		}
		if !strings.HasPrefix(second.body, "coder: 1 request, ") || !strings.HasPrefix(second.header.Get("Click"), "https://agents.example/#request=") ||
			second.at.Sub(asked) < left/2 {
			t.Errorf("the second call: %v after %s", second, second.at.Sub(asked))
		}
		aeptest.Eventually(t, "both are recorded",
			func() bool { return r.routed(t, "coder") == `{"to":"first","via":"slack"}{"to":"second","via":"ntfy"}` })
		if more := len(r.got["first"]) + len(r.got["second"]); more > 0 {
			t.Errorf("%d more calls", more)
		}
	})
	run("a danger at once, and the next not so soon", func(t *testing.T) {
		r.ask(t, "deployer", "ls word", 3*time.Hour)
		r.ask(t, "deployer", "rm word", 3*time.Hour)
		if c := r.next(t, "urgent"); c.body != "deployer: 2 requests, 2 h left" || c.header.Get("Priority") != "high" {
			t.Errorf("got %v", c)
		}
		r.ask(t, "deployer", "rm word", time.Hour)
		time.Sleep(600 * time.Millisecond) // long enough for both instances to poll twice
		if len(r.got["urgent"]) > 0 {
			t.Error("a second call")
		}
	})
	run("a failure is tried again and logged without the URL", func(t *testing.T) {
		for _, party := range []string{"moved", "broken", "silent"} {
			r.ask(t, party, "rm word", time.Hour)
		}
		for _, failure := range []string{`"status 307"`, `"status 502"`, `"no answer in time"`} {
			r.log.Await(t, failure)
		}
		for range 4 { // three attempts of the first call, and one of the next
			r.next(t, "broken")
		}
		if log := r.log.String(); strings.Contains(log, "secret") || strings.Contains(log, "127.0.0.1") ||
			len(r.got["elsewhere"]) > 0 || r.routed(t, "broken") != "" {
			t.Errorf("followed %d redirects, recorded %q, and logged:\n%s", len(r.got["elsewhere"]), r.routed(t, "broken"), log)
		}
	})
}
