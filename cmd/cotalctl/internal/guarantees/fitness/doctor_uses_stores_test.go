//go:build integration

package fitness

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// borrowedStore is a store with manage: false, as the policy declares it and as its owner usually makes it.
type borrowedStore struct{ declared, name, subject string }

var (
	borrowedStream  = borrowedStore{`streams: {S: {subjects: "s.>", manage: false}}`, "S", "s.>"}
	borrowedBucket  = borrowedStore{"buckets: {b: {manage: false}}", "KV_b", "$KV.b.>"}
	borrowedObjects = borrowedStore{"objects: {o: {manage: false}}", "OBJ_o", "$O.o.>"}
)

// replace makes the store anew. settings are members of a JSON object.
func (b borrowedStore) replace(t *testing.T, js jetstream.JetStream, settings string) {
	t.Helper()
	_ = js.DeleteStream(t.Context(), b.name) // at first there is none
	config := jetstream.StreamConfig{Name: b.name, Subjects: []string{b.subject}, MaxMsgsPerSubject: 9, AllowDirect: true, AllowRollup: b == borrowedObjects}
	natstest.OK(t, json.Unmarshal([]byte("{"+settings+"}"), &config))
	open := config
	open.Sealed = false // only an update can seal
	natstest.Must(js.CreateStream(t.Context(), open))(t)
	natstest.Must(js.UpdateStream(t.Context(), config))(t)
}

func callPutKey(ctx context.Context, js jetstream.JetStream) error {
	bucket, err := js.KeyValue(ctx, "b")
	if err != nil {
		return err
	}
	_, err = bucket.Put(ctx, "one.cart", nil)
	return err
}

func callGetKey(ctx context.Context, js jetstream.JetStream) error {
	bucket, err := js.KeyValue(ctx, "b")
	if err != nil {
		return err
	}
	_, err = bucket.Get(ctx, "one.cart")
	if errors.Is(err, jetstream.ErrKeyNotFound) {
		return nil
	}
	return err
}

func callWatchKeys(ctx context.Context, js jetstream.JetStream) error {
	bucket, err := js.KeyValue(ctx, "b")
	if err != nil {
		return err
	}
	_, err = bucket.WatchAll(ctx)
	return err
}

func callPutAndDeleteObject(ctx context.Context, js jetstream.JetStream) error {
	store, err := js.ObjectStore(ctx, "o")
	if err != nil {
		return err
	}
	if _, err := store.PutString(ctx, "logo", "round"); err != nil {
		return err
	}
	return store.Delete(ctx, "logo")
}

func callPurge(ctx context.Context, js jetstream.JetStream) error {
	stream, err := js.Stream(ctx, "S")
	if err != nil {
		return err
	}
	return stream.Purge(ctx)
}

func callGetLast(ctx context.Context, js jetstream.JetStream) error {
	stream, err := js.Stream(ctx, "S")
	if err != nil {
		return err
	}
	_, err = stream.GetLastMsgForSubject(ctx, "s.new")
	return err
}

func callDeleteFirst(ctx context.Context, js jetstream.JetStream) error {
	stream, err := js.Stream(ctx, "S")
	if err != nil {
		return err
	}
	return stream.DeleteMsg(ctx, 1)
}

func callReplay(ctx context.Context, js jetstream.JetStream) error {
	_, err := js.OrderedConsumer(ctx, "S", jetstream.OrderedConsumerConfig{MaxResetAttempts: 1})
	return err
}

// TestDoctorComparesTheSettingsOfStores ends each line with settings that stop only other lines.
func TestDoctorComparesTheSettingsOfStores(t *testing.T) {
	t.Parallel()
	type row struct{ settings, failure, says string }
	sealed := row{`"sealed": true`, "sealed", "FAIL D074 .*it is sealed(?s:.*)otherwise lost, and replace it"}
	noAck := row{`"no_ack": true`, getsNothing, "FAIL D074 .*a write gets no answer"}
	counter := row{`"allow_msg_counter": true`, "counter", "note D074 .*it is a counter"}
	queue := row{`"retention": "workqueue"`, "workqueue", "FAIL D074 .*it is a work queue"}
	stated := borrowedStore{`streams: {S: {subjects: "s.>", manage: false, no_ack: true, max_msg_size: 99}}`, "S", "s.>"}
	for _, tt := range []struct {
		name  string
		store borrowedStore
		lines string
		call  profileCall
		rows  []row
	}{
		{"publish", borrowedStream, "publish: s.new", callStore("s.new", 100), []row{sealed, counter,
			{noAck.settings, getsNothing, "note D074 .*a JetStream publish gets no answer"},
			{`"subjects": ["s.old"]`, "no response", "FAIL D074 .*no stream stores what is published"},
			{`"max_msg_size": 99`, "exceeds maximum", "note D074 .*more than 99 bytes"},
			{`"retention": "workqueue", "deny_purge": true, "allow_direct": false`, "", ""}}},
		{"publish twice", borrowedStream, "publish: s.new", callAll(callStore("s.new", 1), callStore("s.new", 1)), []row{
			{`"discard": "new", "discard_new_per_subject": true, "max_msgs_per_subject": 1`, "per subject", "note D074 .*its max_msgs_per_subject"},
			{`"discard": "new", "max_msgs_per_subject": 1`, "", ""}}},
		{"consume", borrowedStream, "publish: s.new, consume: {stream: S, filter: s.new}", callAll(callStore("s.new", 1), callConsume("S", "web", "s.new")), []row{
			{`"subject_transform": {"src": "s.*", "dest": "t.$1"}`, getsNothing, "FAIL D074 .*subjects that the filter misses"},
			{`"subject_transform": {"src": "s.old", "dest": "t.old"}`, "", ""}}},
		{"get", borrowedStream, "publish: s.new, read: {stream: S, filter: s.new}", callAll(callStore("s.new", 1), callGetLast), []row{
			{`"allow_direct": false`, "Permissions Violation", "note D074 .*gets no single message"},
			{`"retention": "interest"`, "not found", "note D074 .*only while a consumer waits"},
			{`"deny_delete": true`, "", ""}}},
		{"delete", borrowedStream, "publish: s.new, manage: {stream: S, do: purge}", callAll(callStore("s.new", 1), callDeleteFirst), []row{
			{`"deny_delete": true`, "not permitted", "note D074 .*to delete a single message"},
			{`"allow_direct": false`, "", ""}}},
		{"publish with max_payload", borrowedStream, "publish: s.new, max_payload: 1KiB", callStore("s.new", 1024), []row{
			{`"max_msg_size": 1023`, "exceeds maximum", "FAIL D074 .*more than 1023 bytes"},
			{`"max_msg_size": 1024`, "", ""}}},
		{"publish as stated", stated, "publish: s.new", callPublish("s.new", 99), []row{
			{`"no_ack": true, "max_msg_size": 99`, "", ""}}},
		{"write keys", borrowedBucket, "kv: {bucket: b, do: write}", callPutKey, []row{sealed, noAck, counter,
			{`"deny_purge": true, "allow_direct": false`, "", ""}}},
		{"read some keys", borrowedBucket, `kv: {bucket: b, keys: "{user}.>"}`, callGetKey, []row{
			{`"allow_direct": false`, "Permissions Violation", "FAIL D074 .*it has no direct get"},
			{`"sealed": true, "no_ack": true`, "", ""}}},
		{"read all keys", borrowedBucket, "kv: b", callAll(callGetKey, callWatchKeys), []row{
			queue,
			{`"allow_direct": false`, "", ""}}},
		{"write objects", borrowedObjects, "object: {bucket: o, do: write}", callPutAndDeleteObject, []row{sealed, noAck,
			{`"allow_rollup_hdrs": false`, "rollup not permitted", "FAIL D074 .*it refuses the rollup"},
			{`"allow_rollup_hdrs": false, "deny_purge": true`, "rollup not permitted", "FAIL D074 .*it refuses every purge"},
			{`"deny_delete": true, "allow_direct": false`, "", ""}}},
		{"purge", borrowedStream, "manage: {stream: S, do: purge}", callPurge, []row{
			{`"deny_purge": true`, "purge not permitted", "FAIL D074 .*it refuses every purge"},
			{`"no_ack": true, "max_msg_size": 99`, "", ""}}},
		{"read", borrowedStream, "read: S", callReplay, []row{
			{queue.settings, "consumer", queue.says},
			{`"consumer_limits": {"inactive_threshold": 299000000000}`, "inactive threshold", "FAIL D074 .*refuse an ordered consumer"},
			{`"consumer_limits": {"inactive_threshold": 300000000000}`, "", ""},
			{`"sealed": true, "max_msg_size": 99`, "", ""}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			policy := webPolicy(tt.store.declared, tt.lines)
			var p appliedPolicy
			if strings.Contains(tt.lines, "max_payload") { // a configuration has no such limit for a user
				p = appliedToNsc(rig.NewNscSite(t), policy)
			} else {
				p = appliedToConf(rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled").WithPolicy(policy))
			}
			for _, r := range tt.rows {
				t.Log(r.settings)
				tt.store.replace(t, p.js, r.settings)
				wantCall(t, p.web(t), tt.call, r.failure)
				p.says(r.says)
			}
		})
	}
}

func TestDoctorSeesWhatStopsAConsumer(t *testing.T) {
	t.Parallel()
	policy := webPolicy(`streams: {JOBS: {subjects: "jobs.>", retention: workqueue}}`, `publish: "jobs.>", consume: {stream: JOBS, filter: "jobs.new.{user}"}`)
	work := callAll(callStore("jobs.new.one", 1), callConsume("JOBS", "web__one", "jobs.new.one"))
	onConfAndNsc(t, policy, -1, func(t *testing.T, p appliedPolicy) {
		for _, tt := range []struct{ filter, failure, says string }{
			{"", "not unique", "FAIL D074 .*other.*it has subjects of the work queue(?s:.*)nats consumer rm JOBS other"},
			{"jobs.new.*", "not unique", "FAIL D074 .*other.*it has subjects of the work queue"},
			{"jobs.new.two", "", "note D074 .*other.*it has subjects of the work queue"},
			{"jobs.old.*", "", ""},
		} {
			_ = p.js.DeleteConsumer(t.Context(), "JOBS", "other") // at first there is none
			natstest.Must(p.js.CreateConsumer(t.Context(), "JOBS", jetstream.ConsumerConfig{Durable: "other", FilterSubject: tt.filter}))(t)
			wantCall(t, p.web(t), work, tt.failure)
			p.says(tt.says)
		}
		for _, tt := range []struct{ paused, failure, says string }{
			{"web__one", getsNothing, "FAIL D037 .*paused until(?s:.*)nats consumer resume JOBS web__one"},
			{"other", "", "note D037 .*other.*paused until"},
		} {
			natstest.Must(p.js.PauseConsumer(t.Context(), "JOBS", tt.paused, time.Now().Add(time.Hour)))(t)
			wantCall(t, p.web(t), work, tt.failure)
			p.says(tt.says)
			natstest.Must(p.js.ResumeConsumer(t.Context(), "JOBS", tt.paused))(t)
		}
	})
}

func TestDoctorDeletesNoConsumerOfThePolicy(t *testing.T) {
	t.Parallel()
	policy := webPolicy(`streams: {JOBS: {subjects: "jobs.>", retention: workqueue}}`,
		`consume: [{stream: JOBS, filter: "jobs.{user}"}, {stream: JOBS, filter: jobs.audit, consumer: audit, create: false}]`)
	p := appliedToConf(rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled").WithPolicy(policy))
	p.doctor(0, "^note D074 .*JOBS/audit", "another line of the policy names it", "!consumer rm")
}

func TestDoctorBesideTheStoresOfOtherPrograms(t *testing.T) {
	t.Parallel()
	policy := webPolicy(`streams: {S: {subjects: "s.>"}}`, `publish: ["s.>", aside], request: ask, serve: ask, consume: {stream: S, filter: s.new}`)
	work := callAll(callStore("s.new", 1), callConsume("S", "web", "s.new"))
	withSettings(t, policy, func(t *testing.T, p appliedPolicy, set func(accountSetting)) {
		set(mappingOf("s.new", "s.v2"))
		wantCall(t, p.web(t), work, getsNothing)
		p.says("FAIL D073 .*it maps s.new to s.v2, so a subscriber or consumer gets nothing")
		set(mappingOf("s.old", "aside"))
		wantCall(t, p.web(t), callStore("s.old", 1), "no response")
		p.says("FAIL D073 .*to aside, which no stream of the policy stores")
		set(mappingOf("s.old", "s.new"))

		audit := jetstream.StreamConfig{Name: "AUDIT", Subjects: []string{"ask"}}
		natstest.Must(p.js.CreateStream(t.Context(), audit))(t)
		rig.WantMatch(t, string(natstest.Must(p.web(t).Request("ask", nil, rig.Patience))(t).Data), "AUDIT", true)
		p.says("FAIL D073 .*AUDIT.*it stores ask, and so answers before the service does")
		audit.NoAck = true
		natstest.Must(p.js.UpdateStream(t.Context(), audit))(t)

		natstest.OK(t, p.js.DeleteConsumer(t.Context(), "S", "web"))
		pushing := jetstream.ConsumerConfig{Durable: "web", FilterSubject: "s.new", DeliverSubject: "legacy"}
		natstest.Must(p.js.CreatePushConsumer(t.Context(), "S", pushing))(t)
		wantCall(t, p.web(t), work, "push consumer")
		p.says("FAIL D074 .*it pushes to legacy")
		natstest.OK(t, p.js.DeleteConsumer(t.Context(), "S", "web"))

		fillQueue(t, p.js)
		wantCall(t, p.web(t), work, "")
		p.doctor(0, "^note D062 .*QUEUE", "!D07[34]")
	})
}

func TestDoctorComparesTheClaimsOfAnAccountWithTheLines(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	p := appliedToNsc(s, webPolicy(`streams: {S: {subjects: s}}`, "publish: s, request: ask"))
	acme := s.NewAccount(t, "ACME")
	s.Push(acme.JWT(t))
	for _, tt := range []struct{ local, says string }{{"ask", "FAIL D063 .*not in force"}, {"other", "note D063 .*not in force"}} {
		s.Change(func(c *jwt.AccountClaims) {
			c.Imports = jwt.Imports{{Type: jwt.Service, Account: acme.PublicKey(), Subject: "gone", LocalSubject: jwt.RenamingSubject(tt.local)}}
		})
		p.says(tt.says)
	}
	wantCall(t, p.web(t), callStore("s", 1), "")

	s.Change(func(c *jwt.AccountClaims) {
		c.Limits.JetStreamTieredLimits = jwt.JetStreamTieredLimits{"R3": c.Limits.JetStreamLimits}
		c.Limits.JetStreamLimits = jwt.JetStreamLimits{}
	})
	wantCall(t, p.web(t), callStore("s", 1), "tiered limit")
	p.says("FAIL D074 .*no disk storage for a stream of tier R1")
}

func TestDoctorAdvisesOnASmallBatch(t *testing.T) {
	t.Parallel()
	for most, says := range map[string]string{"499": "note D074 .*a pull of more than 499", "500": ""} {
		s := rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled", "jetstream {", "jetstream {limits {max_request_batch: "+most+"}, ")
		appliedToConf(s.WithPolicy(webPolicy("streams: {S: {subjects: s}}", "consume: S"))).says(says)
	}
}
