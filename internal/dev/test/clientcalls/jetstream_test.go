package clientcalls

import (
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	streamConfig = jetstream.StreamConfig{Name: stream, Subjects: []string{"orders.>"}, Description: "new",
		Storage: jetstream.MemoryStorage}
	bucketConfig = jetstream.KeyValueConfig{Bucket: bucket, History: 5, Storage: jetstream.MemoryStorage}
	storeConfig  = jetstream.ObjectStoreConfig{Bucket: store, Storage: jetstream.MemoryStorage}
)

// jetstreamCalls use the package jetstream of nats.go.
var jetstreamCalls = actions{
	"publish":                               func(e *env) { must.Get(e.js().Publish(e.ctx, subj, nil)) },
	"publish async":                         func(e *env) { take(e, must.Get(e.js().PublishAsync(subj, nil)).Ok(), 1) },
	"account info":                          func(e *env) { must.Get(e.js().AccountInfo(e.ctx)) },
	"create stream":                         func(e *env) { must.Get(e.js().CreateStream(e.ctx, streamConfig)) },
	"create or update stream, new":          func(e *env) { must.Get(e.js().CreateOrUpdateStream(e.ctx, streamConfig)) },
	"create or update stream, there":        func(e *env) { must.Get(e.js().CreateOrUpdateStream(e.ctx, streamConfig)) },
	"update stream":                         func(e *env) { must.Get(e.js().UpdateStream(e.ctx, streamConfig)) },
	"delete stream":                         func(e *env) { must.OK(e.js().DeleteStream(e.ctx, stream)) },
	"stream handle":                         func(e *env) { e.stream() },
	"stream name by subject":                func(e *env) { same(must.Get(e.js().StreamNameBySubject(e.ctx, subj)), stream) },
	"list streams":                          func(e *env) { take(e, e.js().ListStreams(e.ctx).Info(), 1) },
	"names of streams":                      func(e *env) { take(e, e.js().StreamNames(e.ctx).Name(), 1) },
	"stream info":                           func(e *env) { must.Get(e.stream().Info(e.ctx)) },
	"purge stream":                          func(e *env) { must.OK(e.stream().Purge(e.ctx)) },
	"purge a subject":                       func(e *env) { must.OK(e.stream().Purge(e.ctx, jetstream.WithPurgeSubject(subj))) },
	"get message":                           func(e *env) { must.Get(e.stream().GetMsg(e.ctx, 2)) },
	"get message, direct":                   func(e *env) { must.Get(e.stream().GetMsg(e.ctx, 2)) },
	"get last message of a subject":         func(e *env) { must.Get(e.stream().GetLastMsgForSubject(e.ctx, subj)) },
	"get last message of a subject, direct": func(e *env) { must.Get(e.stream().GetLastMsgForSubject(e.ctx, subj)) },
	"delete message":                        func(e *env) { must.OK(e.stream().DeleteMsg(e.ctx, 2)) },
	"secure delete message":                 func(e *env) { must.OK(e.stream().SecureDeleteMsg(e.ctx, 2)) },

	"create consumer, durable":                    func(e *env) { e.create(consumerConfig{Durable: durable}) },
	"create consumer, durable, one filter":        func(e *env) { e.create(consumerConfig{Durable: durable, FilterSubject: subj}) },
	"create consumer, without a name":             func(e *env) { e.create(consumerConfig{}) },
	"create consumer, without a name, one filter": func(e *env) { e.create(consumerConfig{FilterSubject: subj}) },
	"create consumer and Consume":                 func(e *env) { e.consume(e.create(consumerConfig{Durable: durable})) },
	"create consumer, durable, two filters": func(e *env) {
		e.create(consumerConfig{Durable: durable, FilterSubjects: []string{subj, otherSubj}})
	},
	"update consumer": func(e *env) {
		must.Get(e.js().UpdateConsumer(e.ctx, stream, consumerConfig{Durable: durable, Description: "new"}))
	},
	"create or update consumer": func(e *env) {
		must.Get(e.js().CreateOrUpdateConsumer(e.ctx, stream, consumerConfig{Durable: durable, Description: "new"}))
	},
	"consumer handle":                       func(e *env) { e.consumer() },
	"delete consumer":                       func(e *env) { must.OK(e.js().DeleteConsumer(e.ctx, stream, durable)) },
	"reset consumer":                        func(e *env) { must.Get(e.js().ResetConsumer(e.ctx, stream, durable)) },
	"list consumers":                        func(e *env) { take(e, e.stream().ListConsumers(e.ctx).Info(), 1) },
	"names of consumers":                    func(e *env) { take(e, e.stream().ConsumerNames(e.ctx).Name(), 1) },
	"pull, Fetch":                           func(e *env) { take(e, must.Get(e.consumer().Fetch(3)).Messages(), 3) },
	"pull, Messages":                        func(e *env) { e.iterate(e.consumer()) },
	"pull, Consume":                         func(e *env) { e.consume(e.consumer()) },
	"ordered consumer, Fetch":               func(e *env) { take(e, must.Get(e.ordered().Fetch(3)).Messages(), 3) },
	"ordered consumer, Messages":            func(e *env) { e.iterate(e.ordered()) },
	"ordered consumer, Consume":             func(e *env) { e.consume(e.ordered()) },
	"ordered consumer, one filter, Consume": func(e *env) { e.consume(e.ordered(subj)) },
	"ordered consumer, Consume, made anew after a loss": func(e *env) {
		c := e.ordered()
		name := c.CachedInfo().Name
		got := e.consume(c)
		must.OK(e.adminJS.DeleteConsumer(e.ctx, stream, name))
		must.Get(e.adminJS.Publish(e.ctx, subj, nil))
		take(e, got, 1)
	},
	"push consumer, Consume":                     func(e *env) { e.consumePushed(3) },
	"push consumer, deliver group, Consume":      func(e *env) { e.consumePushed(3) },
	"push consumer, flow control, 8 MB, Consume": func(e *env) { e.consumePushed(3 + bulkCount) },
	"open and reset consumer": func(e *env) {
		must.Get(e.js().Consumer(e.ctx, stream, durable))
		must.Get(e.js().ResetConsumerToSequence(e.ctx, stream, durable, 2))
	},

	"ack":                   func(e *env) { must.OK(e.next().Ack()) },
	"double ack":            func(e *env) { must.OK(e.next().DoubleAck(e.ctx)) },
	"nak":                   func(e *env) { must.OK(e.next().Nak()) },
	"term":                  func(e *env) { must.OK(e.next().Term()) },
	"in progress":           func(e *env) { must.OK(e.next().InProgress()) },
	"in progress, then ack": func(e *env) { m := e.next(); must.OK(m.InProgress()); must.OK(m.Ack()) },

	"kv create bucket":                       func(e *env) { must.Get(e.js().CreateKeyValue(e.ctx, bucketConfig)) },
	"kv create bucket that is there":         func(e *env) { must.Get(e.js().CreateKeyValue(e.ctx, bucketConfig)) },
	"kv create or update bucket":             func(e *env) { must.Get(e.js().CreateOrUpdateKeyValue(e.ctx, bucketConfig)) },
	"kv list buckets":                        func(e *env) { take(e, e.js().KeyValueStores(e.ctx).Status(), 1) },
	"kv names of buckets":                    func(e *env) { take(e, e.js().KeyValueStoreNames(e.ctx).Name(), 1) },
	"kv open":                                func(e *env) { e.kv() },
	"kv get":                                 func(e *env) { must.Get(e.kv().Get(e.ctx, key)) },
	"kv get, direct get off":                 func(e *env) { must.Get(e.kv().Get(e.ctx, key)) },
	"kv get revision":                        func(e *env) { must.Get(e.kv().GetRevision(e.ctx, key, 1)) },
	"kv get revision, direct get off":        func(e *env) { must.Get(e.kv().GetRevision(e.ctx, key, 1)) },
	"kv put":                                 func(e *env) { must.Get(e.kv().PutString(e.ctx, key, "new")) },
	"kv create, new key":                     func(e *env) { must.Get(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv create, deleted key":                 func(e *env) { must.Get(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv create, deleted key, direct get off": func(e *env) { must.Get(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv update":                              func(e *env) { must.Get(e.kv().Update(e.ctx, key, []byte("new"), 2)) },
	"kv delete":                              func(e *env) { must.OK(e.kv().Delete(e.ctx, key)) },
	"kv purge":                               func(e *env) { must.OK(e.kv().Purge(e.ctx, key)) },
	"kv watch one key":                       func(e *env) { watch(e, must.Get(e.kv().Watch(e.ctx, key)), 1) },
	"kv watch all":                           func(e *env) { watch(e, must.Get(e.kv().WatchAll(e.ctx)), 2) },
	"kv watch all, 8 MB":                     func(e *env) { watch(e, must.Get(e.kv().WatchAll(e.ctx)), bulkCount) },
	"kv keys":                                func(e *env) { same(len(must.Get(e.kv().Keys(e.ctx))), 2) },
	"kv list keys":                           func(e *env) { take(e, must.Get(e.kv().ListKeys(e.ctx)).Keys(), 2) },
	"kv history":                             func(e *env) { same(len(must.Get(e.kv().History(e.ctx, key))), 2) },
	"kv status":                              func(e *env) { must.Get(e.kv().Status(e.ctx)) },
	"kv delete bucket":                       func(e *env) { must.OK(e.js().DeleteKeyValue(e.ctx, bucket)) },
	"kv purge deletes":                       func(e *env) { must.OK(e.kv().PurgeDeletes(e.ctx, jetstream.DeleteMarkersOlderThan(-1))) },

	"object open":              func(e *env) { e.store() },
	"object put, new":          func(e *env) { must.Get(e.store().PutString(e.ctx, object, "new")) },
	"object put, over another": func(e *env) { must.Get(e.store().PutString(e.ctx, object, "new")) },
	"object get":               func(e *env) { same(must.Get(e.store().GetString(e.ctx, object)), "old") },
	"object get by a link":     func(e *env) { same(must.Get(e.store().GetString(e.ctx, link)), "old") },
	"object get, 8 MB": abandonable(func(e *env) {
		same(len(must.Get(e.store().GetBytes(e.ctx, object))), bulkCount*bulkSize)
	}),
	"object info":         func(e *env) { must.Get(e.store().GetInfo(e.ctx, object)) },
	"object list":         func(e *env) { same(len(must.Get(e.store().List(e.ctx))), 1) },
	"object watch":        func(e *env) { watch(e, must.Get(e.store().Watch(e.ctx)), 1) },
	"object delete":       func(e *env) { must.OK(e.store().Delete(e.ctx, object)) },
	"object status":       func(e *env) { must.Get(e.store().Status(e.ctx)) },
	"object seal":         func(e *env) { must.OK(e.store().Seal(e.ctx)) },
	"object delete store": func(e *env) { must.OK(e.js().DeleteObjectStore(e.ctx, store)) },
	"object add link": func(e *env) {
		s := e.store()
		must.Get(s.AddLink(e.ctx, link, must.Get(s.GetInfo(e.ctx, object))))
	},
	"object rename": func(e *env) {
		must.OK(e.store().UpdateMeta(e.ctx, object, jetstream.ObjectMeta{Name: link}))
	},
	"object create store": func(e *env) { must.Get(e.js().CreateObjectStore(e.ctx, storeConfig)) },
	"object list stores":  func(e *env) { take(e, e.js().ObjectStores(e.ctx).Status(), 1) },
}

func (e *env) js() jetstream.JetStream      { return must.Get(natstest.JetStream(e.conn())) }
func (e *env) stream() jetstream.Stream     { return must.Get(e.js().Stream(e.ctx, stream)) }
func (e *env) consumer() jetstream.Consumer { return must.Get(e.js().Consumer(e.ctx, stream, durable)) }
func (e *env) next() jetstream.Msg          { return take(e, must.Get(e.consumer().Fetch(1)).Messages(), 1) }
func (e *env) kv() jetstream.KeyValue       { return must.Get(e.js().KeyValue(e.ctx, bucket)) }
func (e *env) store() jetstream.ObjectStore { return must.Get(e.js().ObjectStore(e.ctx, store)) }

func (e *env) create(config consumerConfig) jetstream.Consumer {
	return must.Get(e.js().CreateConsumer(e.ctx, stream, config))
}

func (e *env) ordered(filters ...string) jetstream.Consumer {
	return must.Get(e.js().OrderedConsumer(e.ctx, stream, jetstream.OrderedConsumerConfig{FilterSubjects: filters, MaxResetAttempts: 1}))
}

func (e *env) iterate(c jetstream.Consumer) {
	messages := must.Get(c.Messages())
	defer messages.Stop()
	for range 3 {
		must.Get(messages.Next(jetstream.NextContext(e.ctx)))
	}
}

// consume takes the three stored messages and returns the channel of later ones.
func (e *env) consume(c jetstream.Consumer) <-chan jetstream.Msg {
	got := make(chan jetstream.Msg, 8)
	must.Get(c.Consume(func(m jetstream.Msg) { got <- m }))
	take(e, got, 3)
	return got
}

func (e *env) consumePushed(n int) {
	got := make(chan jetstream.Msg, n)
	must.Get(must.Get(e.js().PushConsumer(e.ctx, stream, durable)).Consume(func(m jetstream.Msg) { got <- m }))
	take(e, got, n)
}

type watcher[T any] interface {
	Updates() <-chan T
	Stop() error
}

// watch takes n initial values and the marker that follows them.
func watch[T any](e *env, w watcher[T], n int) {
	take(e, w.Updates(), n+1)
	must.OK(w.Stop())
}
