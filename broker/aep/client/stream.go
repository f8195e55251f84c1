package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Request is a subscription.
type Request struct {
	Filter     string       // attr-match JSON; "" for all events
	Ceiling    *aep.Capture // nil delivers events as stored
	From       []aep.Position
	All        bool // replay every session
	ReplayOnly bool
	// Opened, if not nil, is called each time the endpoint accepts the subscription.
	Opened func()
}

// Item is either an event, or a notice that a session's replay starts later than requested, at Exhausted.
type Item struct {
	Event     *aep.Event
	Exhausted *aep.Position
}

// Limits of a stream.
const (
	silence      = 90 * time.Second // three missed pings (§3.3 item 4)
	maxPositions = 100              // limit on the sessions that are resumed by (session, epoch, seq)
)

// Stream yields each event of a subscription once, and ends after a replay or with an error. After a lost connection it resumes from the
// endpoint's cursor or, if the endpoint sends none, from the last positions of recent sessions. Once a live stream has opened, it
// reconnects until ctx ends.
func (c *Client) Stream(ctx context.Context, request Request) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		s := &stream{client: c, request: request, yield: yield, positions: map[string]reached{}}
		for _, p := range request.From {
			s.positions[p.Session] = reached{Position: p}
		}
		again := retrier{client: c, until: time.Now().Add(c.patience())}
		for {
			before, began := s.count, time.Now()
			opened, err := s.once(ctx)
			if err == nil {
				return
			}
			switch progress := s.count > before; {
			case opened && !request.ReplayOnly:
				if again.until = (time.Time{}); progress || time.Since(began) > longestPause {
					again.pause = 0
				}
			case progress:
				again = retrier{client: c, until: time.Now().Add(c.patience())}
			}
			if err := again.wait(ctx, err); err != nil {
				yield(Item{}, err)
				return
			}
		}
	}
}

// stream is the state of a subscription that survives reconnects.
type stream struct {
	client  *Client
	request Request
	yield   func(Item, error) bool

	seen      Seen
	count     int
	cursor    string
	positions map[string]reached
}

// reached is the highest position received for a session, and the value that stream.count had at that time.
type reached struct {
	aep.Position
	count int
}

// once reads from one connection. A nil error means that the stream is finished.
func (s *stream) once(ctx context.Context) (opened bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(s.client.patience(), func() { cancel(errors.New("the endpoint is silent")) })
	defer silent.Stop()
	response, err := s.client.do(ctx, http.MethodGet, "/stream?"+s.query().Encode(), nil, http.Header{"Accept": {"text/event-stream"}})
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")); kind != "text/event-stream" {
		return false, &Refusal{Status: response.StatusCode, Detail: fmt.Sprintf("the Content-Type must be text/event-stream, not %q", kind)}
	}
	if s.request.Opened != nil {
		s.request.Opened()
	}
	for m, err := range messages(watched{response.Body, silent}) {
		if err != nil {
			return true, fmt.Errorf("the stream broke: %w", err)
		}
		if item, ok := s.take(m); ok && !s.yield(item, nil) {
			return true, nil
		}
	}
	if s.request.ReplayOnly {
		return true, nil
	}
	return true, errors.New("the endpoint ended the stream")
}

func (s *stream) query() url.Values {
	query := url.Values{}
	if s.request.Filter != "" {
		query.Set("filter", s.request.Filter)
	}
	if s.request.Ceiling != nil {
		query.Set("capture", s.request.Ceiling.String())
	}
	if s.request.ReplayOnly {
		query.Set("live", "0")
	} else {
		query.Set("cursor", cmp.Or(s.cursor, "now"))
	}
	switch {
	case s.cursor != "":
	case s.request.All:
		query.Set("from", "all")
	case len(s.positions) > 0:
		var from []aep.Position
		for _, session := range slices.Sorted(maps.Keys(s.positions)) {
			from = append(from, s.positions[session].Position)
		}
		text, _ := json.Marshal(from) // cannot fail
		query.Set("from", string(text))
	}
	return query
}

// take records the stream's progress. It returns the item for m, or false if m is not for the caller.
func (s *stream) take(m message) (Item, bool) {
	if m.comment {
		if cursor, ok := strings.CutPrefix(string(m.text), "cursor "); ok && !s.request.ReplayOnly {
			s.cursor = cursor
		} else if string(m.text) == "cursor-exhausted" {
			s.cursor, s.request.All = "", true // every event still in the log is unread
			s.client.note(errors.New("the log has dropped events that were not read yet; continuing with the oldest that remain"))
		}
		earliest, ok := exhausted(string(m.text))
		return Item{Exhausted: &earliest}, ok
	}
	e, err := aep.Parse(m.text)
	if err != nil {
		s.client.note(fmt.Errorf("skipped a message that is not a valid event: %w", err))
		return Item{}, false
	}
	if !s.seen.First(e) {
		return Item{}, false
	}
	s.count++
	if e.Sequenced && s.cursor == "" && !s.request.All {
		s.reach(e.Position())
	}
	return Item{Event: e}, true
}

// reach advances a session's position. If the map is full, it evicts the least recently active session.
func (s *stream) reach(p aep.Position) {
	known, ok := s.positions[p.Session]
	if ok && p.Compare(known.Position) < 0 {
		return
	}
	if !ok && len(s.positions) >= maxPositions {
		quiet := slices.MinFunc(slices.Collect(maps.Values(s.positions)), func(a, b reached) int { return a.count - b.count })
		delete(s.positions, quiet.Session)
	}
	s.positions[p.Session] = reached{p, s.count}
}

// watched is a reader whose silence timer runs only during Read, so that a slow caller does not look like a silent endpoint.
type watched struct {
	io.Reader
	timer *time.Timer
}

func (w watched) Read(p []byte) (int, error) {
	w.timer.Reset(silence)
	defer w.timer.Stop()
	return w.Reader.Read(p)
}
