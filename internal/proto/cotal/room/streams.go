package room

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

func (k *Keeper) info(ctx context.Context, stream string) (info nats.StreamInfo, err error) {
	err = store.Request(ctx, k.inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + k.name.Stream(stream)}, &info)
	return info, err
}

// countSubjects is [jsapi.Lister.Subjects].
func countSubjects(ctx context.Context, nc *nats.Conn, stream, filter string) (nats.StreamInfo, error) {
	return jsapi.NewLister(nc, stream, store.Request).Subjects(ctx, filter)
}

// CountTasks is countSubjects for the stream of tasks. If their list is too large, it asks for those of each role that has a durable, and
// for some known subjects. The counts can then add up to less than the stream holds.
func CountTasks(ctx context.Context, nc *nats.Conn, stream string, known ...string) (nats.StreamInfo, error) {
	info, err := countSubjects(ctx, nc, stream, ">")
	if !errors.Is(err, jsapi.ErrManySubjects) {
		return info, err
	}
	durables, _, err := Consumers(ctx, nc, stream)
	if err == nil {
		filters := slice.Map(durables, func(c nats.ConsumerInfo) string { return c.Config.FilterSubject })
		info.State.Subjects, err = jsapi.NewLister(nc, stream, store.Request).InParts(ctx, append(filters, known...))
	}
	return info, err
}

// Consumers lists the consumers of a stream. complete is false if the server of one has not answered.
func Consumers(ctx context.Context, nc *nats.Conn, stream string) (all []nats.ConsumerInfo, complete bool, err error) {
	complete = true
	for offset := 0; ; {
		var page struct {
			Total     int
			Consumers []nats.ConsumerInfo
			Missing   []string
		}
		body, _ := json.Marshal(map[string]int{"offset": offset}) // cannot fail: a number
		if err := store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.CONSUMER.LIST." + stream, Data: body}, &page); err != nil {
			return nil, false, err
		}
		all = append(all, page.Consumers...)
		complete = complete && len(page.Missing) == 0
		listed := len(page.Consumers) + len(page.Missing)
		offset += listed
		if listed == 0 || offset >= page.Total {
			return all, complete, nil
		}
	}
}

func purge(ctx context.Context, nc *nats.Conn, stream string, request nats.StreamPurgeRequest) (uint64, error) {
	var answer struct{ Purged uint64 }
	body, _ := json.Marshal(request) // cannot fail: a string and numbers
	err := store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.STREAM.PURGE." + stream, Data: body}, &answer)
	return answer.Purged, err
}

// purgeUpTo removes the messages of each filter up to its sequence, and returns their number.
func (k *Keeper) purgeUpTo(ctx context.Context, stream string, last map[string]uint64) (purged uint64, err error) {
	// The server takes a sequence of 1 for none, and would purge everything.
	maps.DeleteFunc(last, func(_ string, seq uint64) bool { return seq == 0 })
	if len(last) == 0 {
		return 0, nil
	}
	nc, err := k.dial(ctx, "purger", stream, nil)
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	for _, filter := range sorted.Keys(last) {
		n, err := purge(ctx, nc, k.name.Stream(stream), nats.StreamPurgeRequest{Subject: filter, Sequence: last[filter] + 1})
		if err != nil {
			return purged, err
		}
		purged += n
	}
	return purged, nil
}

func acknowledge(ctx context.Context, batch []*store.Delivery) error {
	return store.Each(ctx, batch, func(ctx context.Context, m *store.Delivery) error { return m.Answer(ctx, store.Ack) })
}
