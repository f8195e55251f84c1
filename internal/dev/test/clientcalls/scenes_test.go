package clientcalls

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// steps maps call names to the administrator's actions, for all clients. The first match applies.
type steps []struct {
	names *regexp.Regexp
	do    func(*env)
}

func (s steps) apply(e *env, name string) {
	for _, step := range s {
		if step.names.MatchString(name) {
			step.do(e)
			return
		}
	}
}

func named(pattern string) *regexp.Regexp { return regexp.MustCompile("^(" + pattern + ")$") }

// The "8 MB" calls move enough data to need flow control.
const bulkCount, bulkSize = 128, 64 << 10

type consumerConfig = jetstream.ConsumerConfig

var (
	createsStream = named("create stream|create or update stream, new|stream add")
	createsBucket = named("kv create bucket|kv add")
	createsStore  = named("object create store|object add")
	answers       = named("respond|reply|serve an endpoint")
)

var before = steps{
	{createsStream, func(*env) {}},
	{createsBucket, func(*env) {}},
	{createsStore, func(*env) {}},
	{named("(queue )?subscribe.*|sub|sub --queue"), func(e *env) {
		go e.until(func() bool { return e.admin.Publish(subj, []byte("hello")) != nil })
	}},
	{named("request.*|ask .*|service .*"), func(e *env) { serve(e.admin) }},
	{answers, func(e *env) { go e.until(e.ask) }},

	{named("kv create(, new key)?"), func(e *env) { e.makeBucket() }},
	{named("kv create, deleted key|kv purge deletes"), func(e *env) { must.OK(e.fillBucket().Delete(e.ctx, key)) }},
	{named("kv create, deleted key, direct get off"), func(e *env) { must.OK(e.fillBucket().Delete(e.ctx, key)); e.directOff() }},
	{named("kv .*direct get off"), func(e *env) { e.fillBucket(); e.directOff() }},
	{named("kv .*8 MB"), func(e *env) {
		kv := e.makeBucket()
		for i := range bulkCount {
			must.Get(kv.Put(e.ctx, fmt.Sprint("k", i), make([]byte, bulkSize)))
		}
	}},
	{named("kv .*"), func(e *env) { e.fillBucket() }},

	{named("object put(, new)?"), func(e *env) { e.makeStore() }},
	{named("object .*8 MB"), func(e *env) { must.Get(e.makeStore().PutBytes(e.ctx, object, make([]byte, bulkCount*bulkSize))) }},
	{named("object get by a link"), func(e *env) {
		s := e.makeStore()
		must.Get(s.AddLink(e.ctx, link, must.Get(s.PutString(e.ctx, object, "old"))))
	}},
	{named("object .*"), func(e *env) { must.Get(e.makeStore().PutString(e.ctx, object, "old")) }},

	{named(".*direct"), func(e *env) { e.makeStream(true) }},
	{named("ordered consumer, 8 MB"), func(e *env) { e.makeLargeStream() }},
	{named("push consumer, flow control.*"), func(e *env) {
		must.Get(e.makeLargeStream().CreatePushConsumer(e.ctx, consumerConfig{Durable: durable, DeliverSubject: deliver,
			FlowControl: true, IdleHeartbeat: patience, AckPolicy: jetstream.AckNonePolicy}))
	}},
	{named("create consumer.*|consumer add.*|.*new durable.*|ordered .*"), func(e *env) { e.makeStream(false) }},
	{named("push consumer, deliver group.*"), func(e *env) { e.makePushConsumer(queue) }},
	{named("push consumer.*|push subscribe, Bind"), func(e *env) { e.makePushConsumer("") }},
	{named(".*"), func(e *env) {
		must.Get(e.makeStream(false).CreateConsumer(e.ctx, consumerConfig{Durable: durable}))
		must.Get(e.admin.ChanSubscribe("$JS.ACK.>", e.heard))
	}},
}

// after checks the effect of the calls that change something.
var after = steps{
	{answers, func(e *env) { same(string(take(e, e.heard, 1).Data), "answer") }},
	{named("pub.*|jetstream publish"), func(e *env) { must.OK(e.until(func() bool { return e.info(stream).State.Msgs == 4 })) }},
	{createsStream, func(e *env) { e.info(stream) }},
	{createsBucket, func(e *env) { e.info("KV_" + bucket) }},
	{createsStore, func(e *env) { e.info("OBJ_" + store) }},
	{named("delete stream|stream rm|kv delete bucket|kv rm|object delete store"), func(e *env) {
		same(must.Get(e.adminJS.AccountInfo(e.ctx)).Streams, 0)
	}},
	{named("update stream|create or update stream, there|stream edit"), func(e *env) { same(e.info(stream).Config.Description, "new") }},
	{named("purge .*|stream purge"), func(e *env) { same(e.info(stream).State.Msgs, 0) }},
	{named(".*delete message|stream rmm"), func(e *env) { same(e.info(stream).State.Msgs, 2) }},
	{named("create consumer.*|consumer add.*"), func(e *env) { same(e.info(stream).State.Consumers, 1) }},
	{named("delete consumer|consumer rm"), func(e *env) { same(e.info(stream).State.Consumers, 0) }},
	{named("(.* )?ack( sync)?|term|consumer next|consumer sub, pull"), func(e *env) {
		js := must.Get(natstest.LegacyJetStream(e.admin)) // reads push and pull consumers alike
		must.OK(e.until(func() bool { return must.Get(js.ConsumerInfo(stream, durable)).AckFloor.Stream > 0 }))
	}},
	{named("nak"), func(e *env) { same(string(take(e, e.heard, 1).Data), "-NAK") }},
	{named("in progress"), func(e *env) { same(string(take(e, e.heard, 1).Data), "+WPI") }},
	{named("kv (put|update|create(, .*)?)"), func(e *env) {
		same(string(must.Get(must.Get(e.adminJS.KeyValue(e.ctx, bucket)).Get(e.ctx, key)).Value()), "new")
	}},
	{named("kv (del|delete|purge)"), func(e *env) {
		_, err := must.Get(e.adminJS.KeyValue(e.ctx, bucket)).Get(e.ctx, key)
		same(errors.Is(err, jetstream.ErrKeyNotFound), true)
	}},
	{named("kv purge deletes"), func(e *env) { same(e.info("KV_"+bucket).State.Msgs, 1) }},
	{named("object put.*"), func(e *env) {
		same(must.Get(must.Get(e.adminJS.ObjectStore(e.ctx, store)).GetString(e.ctx, object)), "new")
	}},
	{named("object (add link|rename)"), func(e *env) { must.Get(must.Get(e.adminJS.ObjectStore(e.ctx, store)).GetInfo(e.ctx, link)) }},
	{named("object (del|delete)"), func(e *env) { same(e.info("OBJ_"+store).State.Msgs, 1) }}, // only the delete marker
	{named("object seal"), func(e *env) { same(e.info("OBJ_"+store).Config.Sealed, true) }},
}

// ask sends one request and reports whether it was answered.
func (e *env) ask() bool {
	m, err := e.admin.RequestWithContext(e.ctx, subj, nil)
	if err == nil {
		e.heard <- m
	}
	return !errors.Is(err, nats.ErrNoResponders)
}

func (e *env) info(name string) *jetstream.StreamInfo {
	return must.Get(e.adminJS.Stream(e.ctx, name)).CachedInfo()
}

// makeStream creates the stream with the messages m1, m2 and m3.
func (e *env) makeStream(direct bool) jetstream.Stream {
	config := streamConfig
	config.Description, config.AllowDirect = "old", direct
	s := must.Get(e.adminJS.CreateStream(e.ctx, config))
	for _, text := range []string{"m1", "m2", "m3"} {
		must.Get(e.adminJS.Publish(e.ctx, subj, []byte(text)))
	}
	return s
}

func (e *env) makeLargeStream() jetstream.Stream {
	s := e.makeStream(false)
	for range bulkCount {
		must.Get(e.adminJS.Publish(e.ctx, subj, make([]byte, bulkSize)))
	}
	return s
}

func (e *env) makePushConsumer(group string) {
	must.Get(e.makeStream(false).CreatePushConsumer(e.ctx, consumerConfig{Durable: durable, DeliverSubject: deliver, DeliverGroup: group}))
}

func (e *env) makeBucket() jetstream.KeyValue {
	return must.Get(e.adminJS.CreateKeyValue(e.ctx, bucketConfig))
}

// fillBucket creates the bucket with two revisions of the key and one other key.
func (e *env) fillBucket() jetstream.KeyValue {
	kv := e.makeBucket()
	for _, k := range []string{key, key, "bob.theme"} {
		must.Get(kv.PutString(e.ctx, k, "old"))
	}
	return kv
}

func (e *env) directOff() {
	config := e.info("KV_" + bucket).Config
	config.AllowDirect = false
	must.Get(e.adminJS.UpdateStream(e.ctx, config))
}

func (e *env) makeStore() jetstream.ObjectStore {
	return must.Get(e.adminJS.CreateObjectStore(e.ctx, storeConfig))
}
