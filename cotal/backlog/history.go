package backlog

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// abandonedAfter is how long another process of the same lifecycle may keep the history consumer. It needs it to read only one page.
	abandonedAfter = 2 * time.Second
)

var errShared = errors.New("another process has taken the consumer")

// History reads channel history page by page. A lifecycle may use only one consumer name, so its reads run one at a time.
type History struct {
	space    ep.Space
	consumer *store.Durable
	turn     chan struct{}
}

// NewHistory returns a History. It does not contact the broker.
func NewHistory(nc *nats.Conn, space ep.Space, who ep.Caller) *History {
	return &History{space, &store.Durable{Conn: nc, Stream: space.Stream("CHAT"), Name: "chathist_" + who.Dash(), BatchBytes: 1},
		make(chan struct{}, 1)}
}

// CreateSubject returns the subject that creates the consumer for a channel. The broker denies it for a channel outside the read ACL.
func (h *History) CreateSubject(channel string) string {
	return h.api("CREATE") + "." + h.space.Subject("chat.*.*", channel)
}

func (h *History) api(verb string) string {
	return "$JS.API.CONSUMER." + verb + "." + h.consumer.Stream + "." + h.consumer.Name
}

// Page answers an [ep.OfChannel] query. The items are not validated, and may include junk.
func (h *History) Page(ctx context.Context, q ep.Query) (ep.Page, error) {
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
	case <-ctx.Done():
		return ep.Page{}, ctx.Err()
	}
	for {
		stored, err := h.create(ctx, q)
		if err != nil {
			return ep.Page{}, err
		}
		page, err := h.pull(ctx, q, stored)
		if !errors.Is(err, errShared) {
			h.remove(ctx)
			return page, err
		}
	}
}

// create creates the consumer and returns its number of pending messages.
func (h *History) create(ctx context.Context, q ep.Query) (uint64, error) {
	// With a random description, the broker refuses a second reader's create request. That reader would otherwise take some of the messages.
	config := nats.ConsumerConfig{Name: h.consumer.Name, Description: rand.Text(), FilterSubject: h.space.Subject("chat.*.*", q.Name),
		DeliverPolicy: nats.DeliverByStartSequencePolicy, OptStartSeq: q.After + 1, AckPolicy: nats.AckNonePolicy, MaxDeliver: -1,
		InactiveThreshold: time.Minute, MemoryStorage: true, Replicas: 1}
	if q.After == 0 && q.Since > 0 {
		config.DeliverPolicy, config.OptStartSeq, config.OptStartTime = nats.DeliverByStartTimePolicy, 0, new(time.UnixMilli(q.Since).UTC())
	}
	body, err := json.Marshal(map[string]any{"stream_name": h.consumer.Stream, "action": "create", "config": config})
	if err != nil {
		return 0, ep.Refuse(ep.BadRequest, "since is out of range")
	}
	for holder, since := "", time.Now(); ; {
		var info nats.ConsumerInfo
		err := store.Request(ctx, h.consumer.Conn, &nats.Msg{Subject: h.CreateSubject(q.Name), Data: body}, &info)
		if store.CodeOf(err) != jsapi.CodeConsumerExists {
			return info.NumPending, err
		}
		if store.Request(ctx, h.consumer.Conn, &nats.Msg{Subject: h.api("INFO")}, &info) != nil || info.Config.Description != holder {
			holder, since = info.Config.Description, time.Now()
		} else if time.Since(since) > abandonedAfter {
			h.remove(ctx)
		}
		if err := retry.Sleep(ctx, 10*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

func (h *History) pull(ctx context.Context, q ep.Query, stored uint64) (page ep.Page, err error) {
	if stored == 0 {
		return page, nil
	}
	defer h.consumer.Close()
	batch, err := h.consumer.Fetch(ctx, int(min(stored, uint64(q.Limit()))), 0)
	if store.CodeOf(err) == store.CodeNoConsumer || err == nil && len(batch) == 0 {
		return page, errShared
	} else if err != nil {
		return page, err
	}
	for i, m := range batch {
		if m.ConsumerSeq != uint64(i+1) || m.Seq <= q.After || !ep.Covers(h.space.Subject("chat.*.*", q.Name), m.Subject) {
			return ep.Page{}, errShared
		}
		page.Items = append(page.Items, ep.Stored{Subject: m.Subject, Seq: m.Seq, Data: m.Data})
	}
	if stored > uint64(len(batch)) {
		page.Next = batch[len(batch)-1].Seq
	}
	return page, nil
}

// remove deletes the consumer, even after ctx has ended. If that fails, the next read or the broker deletes it.
func (h *History) remove(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = store.Request(ctx, h.consumer.Conn, &nats.Msg{Subject: h.api("DELETE")}, nil)
}
