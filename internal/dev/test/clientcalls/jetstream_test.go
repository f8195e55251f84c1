package clientcalls

import "github.com/nats-io/nats.go/jetstream"

var (
	streamConfig = jetstream.StreamConfig{Name: stream, Subjects: []string{"orders.>"}, Description: "new",
		Storage: jetstream.MemoryStorage}
	bucketConfig = jetstream.KeyValueConfig{Bucket: bucket, History: 5, Storage: jetstream.MemoryStorage}
	storeConfig  = jetstream.ObjectStoreConfig{Bucket: store, Storage: jetstream.MemoryStorage}
)

// jetstreamCalls use the package jetstream of nats.go.
var jetstreamCalls = actions{
	"publish":                               func(e *env) { must(e.js().Publish(e.ctx, subj, nil)) },
	"publish async":                         func(e *env) { take(e, must(e.js().PublishAsync(subj, nil)).Ok(), 1) },
	"account info":                          func(e *env) { must(e.js().AccountInfo(e.ctx)) },
	"create stream":                         func(e *env) { must(e.js().CreateStream(e.ctx, streamConfig)) },
	"create or update stream, new":          func(e *env) { must(e.js().CreateOrUpdateStream(e.ctx, streamConfig)) },
	"create or update stream, there":        func(e *env) { must(e.js().CreateOrUpdateStream(e.ctx, streamConfig)) },
	"update stream":                         func(e *env) { must(e.js().UpdateStream(e.ctx, streamConfig)) },
	"delete stream":                         func(e *env) { check(e.js().DeleteStream(e.ctx, stream)) },
	"stream handle":                         func(e *env) { e.stream() },
	"stream name by subject":                func(e *env) { same(must(e.js().StreamNameBySubject(e.ctx, subj)), stream) },
	"list streams":                          func(e *env) { take(e, e.js().ListStreams(e.ctx).Info(), 1) },
	"names of streams":                      func(e *env) { take(e, e.js().StreamNames(e.ctx).Name(), 1) },
	"stream info":                           func(e *env) { must(e.stream().Info(e.ctx)) },
	"purge stream":                          func(e *env) { check(e.stream().Purge(e.ctx)) },
	"purge a subject":                       func(e *env) { check(e.stream().Purge(e.ctx, jetstream.WithPurgeSubject(subj))) },
	"get message":                           func(e *env) { must(e.stream().GetMsg(e.ctx, 2)) },
	"get message, direct":                   func(e *env) { must(e.stream().GetMsg(e.ctx, 2)) },
	"get last message of a subject":         func(e *env) { must(e.stream().GetLastMsgForSubject(e.ctx, subj)) },
	"get last message of a subject, direct": func(e *env) { must(e.stream().GetLastMsgForSubject(e.ctx, subj)) },
	"delete message":                        func(e *env) { check(e.stream().DeleteMsg(e.ctx, 2)) },
	"secure delete message":                 func(e *env) { check(e.stream().SecureDeleteMsg(e.ctx, 2)) },

	"create consumer, durable":                    func(e *env) { e.create(consumerConfig{Durable: durable}) },
	"create consumer, durable, one filter":        func(e *env) { e.create(consumerConfig{Durable: durable, FilterSubject: subj}) },
	"create consumer, without a name":             func(e *env) { e.create(consumerConfig{}) },
	"create consumer, without a name, one filter": func(e *env) { e.create(consumerConfig{FilterSubject: subj}) },
	"create consumer and Consume":                 func(e *env) { e.consume(e.create(consumerConfig{Durable: durable})) },
	"create consumer, durable, two filters": func(e *env) {
		e.create(consumerConfig{Durable: durable, FilterSubjects: []string{subj, otherSubj}})
	},
	"update consumer": func(e *env) {
		must(e.js().UpdateConsumer(e.ctx, stream, consumerConfig{Durable: durable, Description: "new"}))
	},
	"create or update consumer": func(e *env) {
		must(e.js().CreateOrUpdateConsumer(e.ctx, stream, consumerConfig{Durable: durable, Description: "new"}))
	},
	"consumer handle":                       func(e *env) { e.consumer() },
	"delete consumer":                       func(e *env) { check(e.js().DeleteConsumer(e.ctx, stream, durable)) },
	"list consumers":                        func(e *env) { take(e, e.stream().ListConsumers(e.ctx).Info(), 1) },
	"names of consumers":                    func(e *env) { take(e, e.stream().ConsumerNames(e.ctx).Name(), 1) },
	"pull, Fetch":                           func(e *env) { take(e, must(e.consumer().Fetch(3)).Messages(), 3) },
	"pull, Messages":                        func(e *env) { e.iterate(e.consumer()) },
	"pull, Consume":                         func(e *env) { e.consume(e.consumer()) },
	"ordered consumer, Fetch":               func(e *env) { take(e, must(e.ordered().Fetch(3)).Messages(), 3) },
	"ordered consumer, Messages":            func(e *env) { e.iterate(e.ordered()) },
	"ordered consumer, Consume":             func(e *env) { e.consume(e.ordered()) },
	"ordered consumer, one filter, Consume": func(e *env) { e.consume(e.ordered(subj)) },
	"ordered consumer, Consume, made anew after a loss": func(e *env) {
		c := e.ordered()
		name := c.CachedInfo().Name
		got := e.consume(c)
		check(e.adminJS.DeleteConsumer(e.ctx, stream, name))
		must(e.adminJS.Publish(e.ctx, subj, nil))
		take(e, got, 1)
	},
	"push consumer, Consume":                     func(e *env) { e.consumePushed(3) },
	"push consumer, deliver group, Consume":      func(e *env) { e.consumePushed(3) },
	"push consumer, flow control, 8 MB, Consume": func(e *env) { e.consumePushed(3 + bulkCount) },

	"ack":                   func(e *env) { check(e.next().Ack()) },
	"double ack":            func(e *env) { check(e.next().DoubleAck(e.ctx)) },
	"nak":                   func(e *env) { check(e.next().Nak()) },
	"term":                  func(e *env) { check(e.next().Term()) },
	"in progress":           func(e *env) { check(e.next().InProgress()) },
	"in progress, then ack": func(e *env) { m := e.next(); check(m.InProgress()); check(m.Ack()) },

	"kv create bucket":                       func(e *env) { must(e.js().CreateKeyValue(e.ctx, bucketConfig)) },
	"kv create bucket that is there":         func(e *env) { must(e.js().CreateKeyValue(e.ctx, bucketConfig)) },
	"kv create or update bucket":             func(e *env) { must(e.js().CreateOrUpdateKeyValue(e.ctx, bucketConfig)) },
	"kv list buckets":                        func(e *env) { take(e, e.js().KeyValueStores(e.ctx).Status(), 1) },
	"kv names of buckets":                    func(e *env) { take(e, e.js().KeyValueStoreNames(e.ctx).Name(), 1) },
	"kv open":                                func(e *env) { e.kv() },
	"kv get":                                 func(e *env) { must(e.kv().Get(e.ctx, key)) },
	"kv get, direct get off":                 func(e *env) { must(e.kv().Get(e.ctx, key)) },
	"kv get revision":                        func(e *env) { must(e.kv().GetRevision(e.ctx, key, 1)) },
	"kv get revision, direct get off":        func(e *env) { must(e.kv().GetRevision(e.ctx, key, 1)) },
	"kv put":                                 func(e *env) { must(e.kv().PutString(e.ctx, key, "new")) },
	"kv create, new key":                     func(e *env) { must(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv create, deleted key":                 func(e *env) { must(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv create, deleted key, direct get off": func(e *env) { must(e.kv().Create(e.ctx, key, []byte("new"))) },
	"kv update":                              func(e *env) { must(e.kv().Update(e.ctx, key, []byte("new"), 2)) },
	"kv delete":                              func(e *env) { check(e.kv().Delete(e.ctx, key)) },
	"kv purge":                               func(e *env) { check(e.kv().Purge(e.ctx, key)) },
	"kv watch one key":                       func(e *env) { watch(e, must(e.kv().Watch(e.ctx, key)), 1) },
	"kv watch all":                           func(e *env) { watch(e, must(e.kv().WatchAll(e.ctx)), 2) },
	"kv watch all, 8 MB":                     func(e *env) { watch(e, must(e.kv().WatchAll(e.ctx)), bulkCount) },
	"kv keys":                                func(e *env) { same(len(must(e.kv().Keys(e.ctx))), 2) },
	"kv list keys":                           func(e *env) { take(e, must(e.kv().ListKeys(e.ctx)).Keys(), 2) },
	"kv history":                             func(e *env) { same(len(must(e.kv().History(e.ctx, key))), 2) },
	"kv status":                              func(e *env) { must(e.kv().Status(e.ctx)) },
	"kv delete bucket":                       func(e *env) { check(e.js().DeleteKeyValue(e.ctx, bucket)) },
	"kv purge deletes":                       func(e *env) { check(e.kv().PurgeDeletes(e.ctx, jetstream.DeleteMarkersOlderThan(-1))) },

	"object open":              func(e *env) { e.store() },
	"object put, new":          func(e *env) { must(e.store().PutString(e.ctx, object, "new")) },
	"object put, over another": func(e *env) { must(e.store().PutString(e.ctx, object, "new")) },
	"object get":               func(e *env) { same(must(e.store().GetString(e.ctx, object)), "old") },
	"object get by a link":     func(e *env) { same(must(e.store().GetString(e.ctx, link)), "old") },
	"object get, 8 MB": abandonable(func(e *env) {
		same(len(must(e.store().GetBytes(e.ctx, object))), bulkCount*bulkSize)
	}),
	"object info":         func(e *env) { must(e.store().GetInfo(e.ctx, object)) },
	"object list":         func(e *env) { same(len(must(e.store().List(e.ctx))), 1) },
	"object watch":        func(e *env) { watch(e, must(e.store().Watch(e.ctx)), 1) },
	"object delete":       func(e *env) { check(e.store().Delete(e.ctx, object)) },
	"object status":       func(e *env) { must(e.store().Status(e.ctx)) },
	"object seal":         func(e *env) { check(e.store().Seal(e.ctx)) },
	"object delete store": func(e *env) { check(e.js().DeleteObjectStore(e.ctx, store)) },
	"object add link": func(e *env) {
		s := e.store()
		must(s.AddLink(e.ctx, link, must(s.GetInfo(e.ctx, object))))
	},
	"object rename": func(e *env) {
		check(e.store().UpdateMeta(e.ctx, object, jetstream.ObjectMeta{Name: link}))
	},
	"object create store": func(e *env) { must(e.js().CreateObjectStore(e.ctx, storeConfig)) },
	"object list stores":  func(e *env) { take(e, e.js().ObjectStores(e.ctx).Status(), 1) },
}

func (e *env) js() jetstream.JetStream      { return must(jetstream.New(e.conn())) }
func (e *env) stream() jetstream.Stream     { return must(e.js().Stream(e.ctx, stream)) }
func (e *env) consumer() jetstream.Consumer { return must(e.js().Consumer(e.ctx, stream, durable)) }
func (e *env) next() jetstream.Msg          { return take(e, must(e.consumer().Fetch(1)).Messages(), 1) }
func (e *env) kv() jetstream.KeyValue       { return must(e.js().KeyValue(e.ctx, bucket)) }
func (e *env) store() jetstream.ObjectStore { return must(e.js().ObjectStore(e.ctx, store)) }

func (e *env) create(config consumerConfig) jetstream.Consumer {
	return must(e.js().CreateConsumer(e.ctx, stream, config))
}

func (e *env) ordered(filters ...string) jetstream.Consumer {
	return must(e.js().OrderedConsumer(e.ctx, stream, jetstream.OrderedConsumerConfig{FilterSubjects: filters, MaxResetAttempts: 1}))
}

func (e *env) iterate(c jetstream.Consumer) {
	messages := must(c.Messages())
	defer messages.Stop()
	for range 3 {
		must(messages.Next(jetstream.NextContext(e.ctx)))
	}
}

// consume takes the three stored messages and returns the channel of later ones.
func (e *env) consume(c jetstream.Consumer) <-chan jetstream.Msg {
	got := make(chan jetstream.Msg, 8)
	must(c.Consume(func(m jetstream.Msg) { got <- m }))
	take(e, got, 3)
	return got
}

func (e *env) consumePushed(n int) {
	got := make(chan jetstream.Msg, n)
	must(must(e.js().PushConsumer(e.ctx, stream, durable)).Consume(func(m jetstream.Msg) { got <- m }))
	take(e, got, n)
}

type watcher[T any] interface {
	Updates() <-chan T
	Stop() error
}

// watch takes n initial values and the marker that follows them.
func watch[T any](e *env, w watcher[T], n int) {
	take(e, w.Updates(), n+1)
	check(w.Stop())
}
