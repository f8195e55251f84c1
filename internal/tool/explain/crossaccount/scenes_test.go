package crossaccount_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// chunks is a number of messages large enough to make the server wait for a flow control reply.
const chunks = 24

var chunk = make([]byte, 128<<10)

// scene is a nats.go call, with the setup that it needs on the other side.
type scene struct {
	words, deliver string
	prepare        func(*stage)
	call           func(*stage) error
}

type stage struct {
	ctx               context.Context
	printed           string
	caller, near, far *nats.Conn // near and far have all permissions
	got               atomic.Int32
}

var scenes = []scene{
	{"publish price.get", "", service, func(s *stage) error {
		return s.until(func() bool { return s.caller.Publish("price.get", nil) == nil && s.got.Load() > 0 })
	}},
	{"subscribe news.>", "", service, func(s *stage) error {
		must.Get(s.caller.Subscribe("news.>", func(*nats.Msg) { s.got.Add(1) }))
		return s.until(func() bool { return s.far.Publish("news.a", nil) == nil && s.got.Load() > 0 })
	}},
	{"request price.get", "", service, func(s *stage) error { return errOf(s.caller.RequestWithContext(s.ctx, "price.get", nil)) }},
	{"js publish orders.new", "", stream(nil), func(s *stage) error { return errOf(s.js().Publish(s.ctx, "orders.new", nil)) }},
	{"stream info ORDERS", "", stream(nil), func(s *stage) error { return errOf(s.js().Stream(s.ctx, "ORDERS")) }},
	{"consume ORDERS pull", "", stream(chunk[:1]), func(s *stage) error {
		return with(s.js().Consumer(s.ctx, "ORDERS", "pull"))(func(c jetstream.Consumer) error { return s.consumed(c.Consume(s.ack)) })
	}},
	{"consume ORDERS push", "out.push", stream(chunk), func(s *stage) error {
		return with(s.js().PushConsumer(s.ctx, "ORDERS", "push"))(func(c jetstream.PushConsumer) error { return s.consumed(c.Consume(s.ack)) })
	}},
	{"kv get flags k1", "", bucket(nil), func(s *stage) error {
		return with(s.js().KeyValue(s.ctx, "flags"))(func(kv jetstream.KeyValue) error { return errOf(kv.Get(s.ctx, "k1")) })
	}},
	{"kv put flags k1", "", bucket(nil), func(s *stage) error {
		return with(s.js().KeyValue(s.ctx, "flags"))(func(kv jetstream.KeyValue) error { return errOf(kv.Put(s.ctx, "k1", nil)) })
	}},
	{"kv watch flags", "", bucket(chunk), func(s *stage) error {
		return with(s.js().KeyValue(s.ctx, "flags"))(func(kv jetstream.KeyValue) error {
			return with(kv.WatchAll(s.ctx))(func(w jetstream.KeyWatcher) error { return s.until(func() bool { return len(w.Updates()) > chunks }) })
		})
	}},
	{"object get files a.pdf", "", objects, func(s *stage) error {
		return with(s.js().ObjectStore(s.ctx, "files"))(func(o jetstream.ObjectStore) error { return errOf(o.GetBytes(s.ctx, "a.pdf")) })
	}},
	{"mirror ORDERS", "", stream(chunk), copyStream},
	{"source ORDERS", "", stream(chunk), copyStream},
}

func errOf[T any](_ T, err error) error { return err }

// with returns a function that passes v to the next step, or returns err if that is not nil.
func with[T any](v T, err error) func(func(T) error) error {
	return func(next func(T) error) error {
		if err != nil {
			return err
		}
		return next(v)
	}
}

// js opens JetStream with the printed option.
func (s *stage) js() jetstream.JetStream {
	if prefix := find(s.printed, `NewWithAPIPrefix\(nc, "(.*)"`); prefix != "" {
		return must.Get(jetstream.NewWithAPIPrefix(s.caller, prefix, jetstream.WithDefaultTimeout(natstest.Patience)))
	}
	if domain := find(s.printed, `NewWithDomain\(nc, "(.*)"`); domain != "" {
		return must.Get(jetstream.NewWithDomain(s.caller, domain, jetstream.WithDefaultTimeout(natstest.Patience)))
	}
	return must.Get(natstest.JetStream(s.caller))
}

func (s *stage) until(done func() bool) error {
	for tick := time.Tick(20 * time.Millisecond); !done(); <-tick {
		if err := s.ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

func (s *stage) ack(m jetstream.Msg) {
	if m.DoubleAck(s.ctx) == nil {
		s.got.Add(1)
	}
}

func (s *stage) consumed(c jetstream.ConsumeContext, err error) error {
	if err != nil {
		return err
	}
	defer c.Stop()
	return s.until(func() bool { return s.got.Load() == chunks })
}

func copyStream(s *stage) error {
	cfg := jetstream.StreamConfig{Name: "COPY", Storage: jetstream.MemoryStorage}
	must.OK(json.Unmarshal([]byte("{"+find(s.printed, `copies:\n(.*)`)+"}"), &cfg))
	return with(must.Get(natstest.JetStream(s.near)).CreateStream(s.ctx, cfg))(func(copied jetstream.Stream) error {
		return s.until(func() bool {
			info, err := copied.Info(s.ctx)
			return err == nil && info.State.Msgs == chunks
		})
	})
}

func service(s *stage) {
	must.Get(s.far.Subscribe("price.get", func(m *nats.Msg) {
		s.got.Add(1)
		_ = m.Respond(nil) // a plain publish has no reply subject
	}))
}

func stream(body []byte) func(*stage) {
	return func(s *stage) {
		js := must.Get(natstest.JetStream(s.far))
		must.Get(js.CreateStream(s.ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}, Storage: jetstream.MemoryStorage}))
		for range chunks {
			must.Get(js.Publish(s.ctx, "orders.new", body))
		}
		must.Get(js.CreateConsumer(s.ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "pull"}))
		must.Get(js.CreatePushConsumer(s.ctx, "ORDERS",
			jetstream.ConsumerConfig{Durable: "push", DeliverSubject: "out.push", FlowControl: true, IdleHeartbeat: time.Minute}))
	}
}

func bucket(value []byte) func(*stage) {
	return func(s *stage) {
		js := must.Get(natstest.JetStream(s.far))
		kv := must.Get(js.CreateKeyValue(s.ctx, jetstream.KeyValueConfig{Bucket: "flags", Storage: jetstream.MemoryStorage}))
		for i := range chunks {
			must.Get(kv.Put(s.ctx, fmt.Sprint("k", i), value))
		}
	}
}

func objects(s *stage) {
	cfg := jetstream.ObjectStoreConfig{Bucket: "files", Storage: jetstream.MemoryStorage}
	must.Get(must.Get(must.Get(natstest.JetStream(s.far)).CreateObjectStore(s.ctx, cfg)).PutBytes(s.ctx, "a.pdf", make([]byte, chunks*len(chunk))))
}
