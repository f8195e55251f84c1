//go:build integration && unix

package processes

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func startAEP(t *testing.T, s setup) *cluster {
	space := aeptest.New(t, aeptest.Options{Servers: s.servers, Processes: true})
	c := newCluster(t, space.Dir, space.Processes)
	address := freeAddress(t)
	p := c.add(onAEP)
	c.launch(p, "aep serve logins.yaml --listen "+address, "http://"+address)
	header := http.Header{
		"Authorization": {"Bearer " + space.Token("all")},
		"Aep-Version":   {"0.1"},
		"Content-Type":  {"application/x-ndjson"},
	}
	var sessions atomic.Int64
	emit := func(ctx context.Context, id string) error {
		event := fmt.Sprintf(`{"aep":"0.1","id":%q,"type":"progress.status","time":"2026-07-03T10:00:00Z",`+
			`"source":"aep://host/%[2]d","agent":"coder","session":"s%[2]d","seq":0}`+"\n", id, sessions.Add(1))
		return askHTTP(ctx, http.MethodPost, "http://"+address+"/events", header, event)
	}
	live := followEvents(t, "http://"+address+"/stream", header)
	deliver := inFull(live.String, emit)
	stored := c.messagesOf(aeptest.Name.Stream())
	p.jobs = []*job{{name: "events", do: emit, effects: stored}, {name: "live events", do: deliver, effects: stored}}
	return c
}

// followEvents collects server-sent events on one connection until the test ends.
func followEvents(t *testing.T, url string, header http.Header) *natstest.Log {
	request := natstest.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))(t)
	request.Header = header
	response := natstest.Must(http.DefaultClient.Do(request))(t)
	events := new(natstest.Log)
	go func() {
		defer response.Body.Close()
		_, _ = io.Copy(events, response.Body) // a broken stream shows as missing events
	}()
	return events
}

// askHTTP makes one request. A status from 400 to 499 says that it was not executed.
func askHTTP(ctx context.Context, method, url string, header http.Header, body string) error {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // it only explains the status
	switch response.StatusCode / 100 {
	case 2:
		return nil
	case 4:
		return fmt.Errorf("%w: %s: %s", errNotExecuted, response.Status, text)
	}
	return fmt.Errorf("%s: %s", response.Status, text)
}
