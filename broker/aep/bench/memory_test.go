//go:build bench

package bench

import (
	"context"
	"sync"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// handOver replaces the store in the baseline. It checks permissions and passes events to subscribers, but stores nothing.
type handOver struct {
	mu   sync.Mutex
	last *link
}

// link is one appended batch. A subscriber walks the chain.
type link struct {
	events   []*aep.Event
	subjects []string
	next     *link
	filled   chan struct{}
}

func newHandOver() *handOver { return &handOver{last: &link{filled: make(chan struct{})}} }

func (h *handOver) Append(_ context.Context, w eventlog.Writer, events []*aep.Event) (err error) {
	subjects := make([]string, len(events))
	for i, e := range events {
		if subjects[i], err = aeptest.Name.Subject(e, w.Party(), w.Party()); err != nil || !w.MayPublish(subjects[i]) {
			return &eventlog.Refusal{Index: i, Err: eventlog.ErrForbidden}
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.last
	l.events, l.subjects, l.next = events, subjects, &link{filled: make(chan struct{})}
	h.last = l.next
	close(l.filled)
	return nil
}

func (h *handOver) subscribe(_ context.Context, r eventlog.Reader, request subscription.Request) (endpoint.Subscription, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &walker{at: h.last, reader: r, filter: request.Filter}, nil
}

type walker struct {
	at     *link
	reader eventlog.Reader
	filter aep.Filter
	items  []subscription.Item
}

// Next returns the available events, in batches about as large as those of an eventlog.Cursor.
func (w *walker) Next(ctx context.Context) ([]subscription.Item, error) {
	select {
	case <-w.at.filled:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for w.items = w.items[:0]; len(w.items) < 256; w.at = w.at.next {
		select {
		case <-w.at.filled:
		default:
			return w.items, nil
		}
		for i, e := range w.at.events {
			if w.reader.MaySubscribe(w.at.subjects[i]) && w.filter.Match(e) {
				w.items = append(w.items, subscription.Item{Event: e})
			}
		}
	}
	return w.items, nil
}

func (*walker) Cursor() (uint64, bool) { return 0, false }
func (*walker) Close()                 {}
