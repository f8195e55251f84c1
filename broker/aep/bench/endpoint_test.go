package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func TestTimingEndpoint(t *testing.T) {
	timing.Measuring(t)
	space := aeptest.New(t, aeptest.Options{})
	instance, memory := space.Serve(), newHandOver()
	bare := httptest.NewServer(endpoint.New(endpoint.Config{Context: t.Context(), Space: aeptest.Name, Logins: instance.Logins,
		Store: memory, Subscribe: memory.subscribe, Logger: slog.New(slog.DiscardHandler)}))
	defer bare.Close()
	stored, without := newCaller(t, space, instance.URL), newCaller(t, space, bare.URL)

	one := timing.Medians(timing.P50(t, 2000, stored.posting(1)), timing.P50(t, 2000, without.posting(1)))
	batches := timing.Medians(timing.Rate(t, 4, 200, stored.posting(100)), timing.Rate(t, 4, 200, without.posting(100)))
	fanOut := timing.Medians(stored.fanningOut(1), without.fanningOut(1), stored.fanningOut(4), without.fanningOut(4))
	timing.Report(t, "AEP endpoint", `
Clients post events of 380 bytes over HTTP, with a token. Clients, endpoint and one server share a process. The baseline uses the same
handler, logins and permissions, but passes events directly to the subscribers and stores nothing. In the rows with subscribers, each emitter
posts 100 events at a time. With a single emitter, the subscribers are idle while that emitter waits for the store.
`, "without a store",
		timing.Figure{What: "one event in a POST, p50, µs", Got: one[0], Beside: one[1], AtMostMore: 250},
		timing.Figure{What: "100 events in a POST, 4 connections, events/s", Got: 100 * batches[0], Beside: 100 * batches[1], AtLeast: 0.5},
		timing.Figure{What: "100 subscribers by SSE, 1 emitter, deliveries/s", Got: fanOut[0], Beside: fanOut[1], AtLeast: 0.8},
		timing.Figure{What: "100 subscribers by SSE, 4 emitters, deliveries/s", Got: fanOut[2], Beside: fanOut[3], AtLeast: 0.8})
}

type caller struct {
	t                    *testing.T
	url, emitter, reader string
	http                 *http.Client
	seq                  atomic.Int64
}

func newCaller(t *testing.T, s *aeptest.Space, url string) *caller {
	return &caller{t: t, url: url, emitter: s.Token("coder"), reader: s.Token("reader"),
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}}
}

func (c *caller) do(method, path, token string, body []byte, status int) (io.ReadCloser, error) {
	request, _ := http.NewRequestWithContext(c.t.Context(), method, c.url+path, bytes.NewReader(body))
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Aep-Version": {"0.1"}, "Content-Type": {"application/x-ndjson"}}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != status {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s %s", path, response.Status, text)
	}
	return response.Body, nil
}

// posting returns an operation that posts n new events of one of eight sessions.
func (c *caller) posting(n int) func() error {
	return func() error {
		last := c.seq.Add(int64(n))
		body := make([]byte, 0, 400*n)
		for seq := last - int64(n); seq < last; seq++ {
			body = fmt.Appendf(body, `{"aep":"0.1","id":"01JX9YB3P4T9%014d","type":"tool.completed","subject":"Bash","time":"2026-07-03T10:15:04.221Z",`+
				`"source":"aep://host-a/agent/coder/session/s_%[2]d","agent":"coder","session":"s_%[2]d","run":"r_0042","seq":%[1]d,`+
				`"data":{"tool":{"name":"Bash","call_id":"t_91"},"status":"success","duration_ms":1240,"gen_ai.usage.input_tokens":142}}`+"\n",
				seq, last/int64(n)%8)
		}
		answer, err := c.do("POST", "/events", c.emitter, body, http.StatusAccepted)
		if err != nil {
			return err
		}
		return answer.Close()
	}
}

func (c *caller) fanningOut(emitters int) func() float64 {
	return func() float64 { return c.fanOut(emitters) }
}

// fanOut returns deliveries per second, measured from the first POST until every subscriber has the last event.
func (c *caller) fanOut(emitters int) float64 {
	const subscribers, posts, batch = 100, 100, 100
	var reading sync.WaitGroup
	for range subscribers {
		stream, err := c.do("GET", "/stream", c.reader, nil, http.StatusOK)
		if err != nil {
			c.t.Fatal(err)
		}
		reading.Go(func() {
			defer stream.Close()
			lines := bufio.NewScanner(stream)
			lines.Buffer(make([]byte, 64<<10), 1<<20)
			for got := 0; got < posts*batch; {
				if !lines.Scan() {
					c.t.Errorf("a stream ends after %d events: %v", got, lines.Err())
					return
				} else if bytes.HasPrefix(lines.Bytes(), []byte("data:")) {
					got++
				}
			}
		})
	}
	began := time.Now()
	timing.Rate(c.t, emitters, posts/emitters, c.posting(batch))()
	reading.Wait()
	return subscribers * posts * batch / time.Since(began).Seconds()
}
