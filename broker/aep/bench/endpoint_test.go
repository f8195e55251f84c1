//go:build bench

package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func BenchmarkAEP(b *testing.B) {
	space := aeptest.New(b, aeptest.Options{})
	instance, memory := space.Serve(), newHandOver()
	bare := httptest.NewServer(endpoint.New(endpoint.Config{Context: b.Context(), Space: aeptest.Name, Logins: instance.Logins,
		Store: memory, Subscribe: memory.subscribe, Logger: slog.New(slog.DiscardHandler)}))
	defer bare.Close()
	ways := timing.Ways{}
	for name, url := range map[string]string{"/stored": instance.URL, "/bare": bare.URL} {
		c := newCaller(b, space, url)
		ways["one"+name] = timing.Load(1, 2000, c.posting(1))
		ways["fan-out/1"+name], ways["fan-out/4"+name] = c.fanningOut(1), c.fanningOut(4)
	}
	ways["batches/stored"] = timing.Load(4, 200, newCaller(b, space, instance.URL).posting(100))
	ways["batches/plain"] = timing.Load(4, 200, publishing(b, 100))
	timing.Turns(b, 5, ways)
}

// publishing returns an operation that publishes n events straight to the stream of a space without an instance, and waits for their
// acknowledgements.
func publishing(b *testing.B, n int) func() error {
	emitter := map[string]any{"party": "coder", "emits": []any{map[string]any{"capture": "full"}}}
	js := natstest.Must(jetstream.New(aeptest.New(b, aeptest.Options{}).Dial("emitter", "main", emitter)))(b)
	var seq atomic.Int64
	return func() error {
		body, session := events(&seq, n)
		subject := aeptest.Name.Format(aep.Address{Level: "meta", Owner: "coder", By: "coder", Session: session, Type: "tool.completed"})
		acks := make([]jetstream.PubAckFuture, 0, n)
		for line := range bytes.Lines(body) {
			ack, err := js.PublishAsync(subject, line[:len(line)-1])
			if err != nil {
				return err
			}
			acks = append(acks, ack)
		}
		for _, ack := range acks {
			select {
			case <-ack.Ok():
			case err := <-ack.Err():
				return err
			}
		}
		return nil
	}
}

// events returns the lines of n new events of one of eight sessions.
func events(count *atomic.Int64, n int) (body []byte, session string) {
	last := count.Add(int64(n))
	body, session = make([]byte, 0, 400*n), fmt.Sprint("s_", last/int64(n)%8)
	for seq := last - int64(n); seq < last; seq++ {
		body = fmt.Appendf(body, `{"aep":"0.1","id":"01JX9YB3P4T9%014d","type":"tool.completed","subject":"Bash",`+
			`"time":"2026-07-03T10:15:04.221Z",`+
			`"source":"aep://host-a/agent/coder/session/%[2]s","agent":"coder","session":"%[2]s","run":"r_0042","seq":%[1]d,`+
			`"data":{"tool":{"name":"Bash","call_id":"t_91"},"status":"success","duration_ms":1240,"gen_ai.usage.input_tokens":142}}`+"\n",
			seq, session)
	}
	return body, session
}

type caller struct {
	b                    *testing.B
	url, emitter, reader string
	http                 *http.Client
	seq                  atomic.Int64
}

func newCaller(b *testing.B, s *aeptest.Space, url string) *caller {
	return &caller{b: b, url: url, emitter: s.Token("coder"), reader: s.Token("reader"),
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}}
}

func (c *caller) do(method, path, token string, body []byte, status int) (io.ReadCloser, error) {
	request, _ := http.NewRequestWithContext(c.b.Context(), method, c.url+path, bytes.NewReader(body))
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

// posting returns an operation that posts n new events.
func (c *caller) posting(n int) func() error {
	return func() error {
		body, _ := events(&c.seq, n)
		answer, err := c.do("POST", "/events", c.emitter, body, http.StatusAccepted)
		if err != nil {
			return err
		}
		return answer.Close()
	}
}

// fanningOut is a benchmark that lasts from the first POST until every subscriber has the last event.
func (c *caller) fanningOut(emitters int) func(*testing.B) {
	const subscribers, batch = 100, 100
	posts := timing.Size(100, 4)
	return func(b *testing.B) {
		for b.Loop() {
			b.StopTimer()
			var reading errgroup.Group
			for range subscribers {
				stream := natstest.Must(c.do("GET", "/stream", c.reader, nil, http.StatusOK))(b)
				reading.Go(func() error { return read(stream, posts*batch) })
			}
			b.StartTimer()
			natstest.Must(timing.Calls(emitters, posts/emitters, c.posting(batch)))(b)
			natstest.OK(b, reading.Wait())
		}
		b.ReportMetric(float64(b.N*subscribers*posts*batch)/b.Elapsed().Seconds(), "deliveries/s")
	}
}

// read waits for n events and closes the stream.
func read(stream io.ReadCloser, n int) error {
	defer stream.Close()
	lines := bufio.NewScanner(stream)
	lines.Buffer(make([]byte, 64<<10), 1<<20)
	for got := 0; got < n; {
		if !lines.Scan() {
			return fmt.Errorf("a stream ends after %d events: %v", got, lines.Err())
		} else if bytes.HasPrefix(lines.Bytes(), []byte("data:")) {
			got++
		}
	}
	return nil
}
