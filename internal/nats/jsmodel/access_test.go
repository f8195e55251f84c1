package jsmodel_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// accessTrial is something that one client tries with a setting off and on.
type accessTrial struct {
	off, on string // further fields; for a stream, on is its first sample unless it is given
	can     func(c client) bool
}

func accepts(to, body string, headers ...string) func(client) bool {
	return func(c client) bool { return c.ask(to, body, headers...).Error == nil }
}

// erases reports whether an action removes a message that was stored before.
func erases(action func(client) bool) func(client) bool {
	return func(c client) bool {
		c.do("s.a", unlisted)
		action(c)
		return c.ask("$JS.API.STREAM.MSG.GET.S", `{"seq": 1}`).Error != nil
	}
}

var streamAccess = map[string]accessTrial{
	"allow_atomic":      {can: accepts("s.a", "", "Nats-Batch-Id: b", "Nats-Batch-Sequence: 1", "Nats-Batch-Commit: 1")},
	"allow_batched":     {can: client.startsBatch},
	"allow_direct":      {can: client.getsDirectly},
	"allow_msg_counter": {can: accepts("s.a", "", "Nats-Incr: +5")},
	"allow_msg_schedules": {
		can: accepts("s.a", "", "Nats-Schedule: @at 2200-01-01T00:00:00Z", "Nats-Schedule-Target: s.b")},
	"allow_msg_ttl":           {can: accepts("s.a", "", "Nats-TTL: 1h")},
	"allow_rollup_hdrs":       {can: erases(accepts("s.b", "", "Nats-Rollup: all"))},
	"deny_delete":             {can: erases(accepts("$JS.API.STREAM.MSG.DELETE.S", `{"seq": 1}`))},
	"deny_purge":              {can: erases(accepts("$JS.API.STREAM.PURGE.S", ""))},
	"discard":                 {off: `"max_msgs": 1`, can: erases(accepts("s.b", ""))},
	"discard_new_per_subject": {off: needs["discard_new_per_subject"], can: erases(accepts("s.a", ""))},
	"mirror_direct":           {off: needs["mirror_direct"], can: client.getsFromMirror},
	"no_ack":                  {can: client.getsAcknowledgement},
	"retention":               {can: erases(client.acknowledges)},
	"sealed":                  {can: accepts("s.a", "")},
}

var consumerAccess = map[string]accessTrial{
	"deliver_policy": {on: `"deliver_policy": "last"`, can: client.pullsFirst},
	"headers_only":   {on: `"headers_only": true`, can: client.pullsFirst},
	"opt_start_seq":  {on: `"deliver_policy": "by_start_sequence", "opt_start_seq": 2`, can: client.pullsFirst},
	"opt_start_time": {on: `"deliver_policy": "by_start_time", "opt_start_time": "2200-01-01T00:00:00Z"`, can: client.pullsFirst},
}

func TestStreamAccess(t *testing.T) {
	tryAccess(t, jsmodel.Stream, streamAccess, func(c client, fields ...string) { c.create(stream(fields...)) })
}

func TestConsumerAccess(t *testing.T) {
	tryAccess(t, jsmodel.Consumer, consumerAccess, func(c client, fields ...string) {
		c.create(stream())
		c.do("s.a", unlisted)
		c.do("s.c", queued)
		c.do("$JS.API.CONSUMER.CREATE.S.C", consumer(fields...))
	})
}

// tryAccess shows for each setting that opens or closes that the same client can do more, or less, while it is on.
func tryAccess(t *testing.T, table jsmodel.Settings, trials map[string]accessTrial, create func(client, ...string)) {
	c := connect(t, natstest.Start(t))
	type can struct{ Off, On bool }
	seen := map[string]can{}
	for _, key := range sorted.Keys(trials) {
		trial := trials[key]
		if trial.on == "" {
			trial.on = fieldsOf(t, table.Of(key))[0]
		}
		create(c, trial.off)
		off := trial.can(c)
		create(c, trial.off, trial.on)
		seen[key] = can{Off: off, On: trial.can(c)}
	}
	listed := map[string]can{}
	for _, s := range table {
		if s.Access == jsmodel.Opens || s.Access == jsmodel.Closes {
			listed[s.Key] = can{Off: s.Access == jsmodel.Closes, On: s.Access == jsmodel.Opens}
		}
	}
	agree(t, "what a client can do; a new row needs a trial", seen, listed)
	count(t, "settings", len(seen))
}

func (c client) pullsFirst() bool {
	return string(c.do("$JS.API.CONSUMER.MSG.NEXT.S.C", `{"batch": 1, "no_wait": true}`).msg.Data) == unlisted
}

func (c client) acknowledges() bool {
	c.do("$JS.API.CONSUMER.CREATE.S.C", consumer())
	ack := c.do("$JS.API.CONSUMER.MSG.NEXT.S.C", "").msg.Reply
	return c.ask(ack, "").Error == nil
}

func (c client) startsBatch() bool {
	reply := nats.NewInbox() + ".batch.10.ok.1.0" + server.FastBatchSuffix
	sub := must.Get(c.SubscribeSync(reply))
	must.OK(c.PublishRequest("s.a", reply, nil))
	return !bytes.Contains(c.next(sub).Data, []byte(`"error"`))
}

func (c client) getsDirectly() bool {
	c.do("s.a", unlisted)
	return string(c.ask("$JS.API.DIRECT.GET.S.s.a", "").msg.Data) == unlisted
}

// getsFromMirror asks in the name of the origin, which is gone by then.
func (c client) getsFromMirror() bool {
	config := c.info().Config
	c.do("$JS.API.STREAM.CREATE.O", encode(stream(`"name": "O", "subjects": ["o"]`, fmt.Sprintf(`"allow_direct": %v`, config["mirror_direct"]))))
	c.do("o", unlisted)
	c.create(config) // a mirror takes the setting from an origin that exists
	natstest.Until(c.t, "the mirror has the message", func() bool { return c.info().State.Msgs == 1 })
	c.do("$JS.API.STREAM.DELETE.O", "")
	return string(c.ask("$JS.API.DIRECT.GET.O.o", "").msg.Data) == unlisted
}

// getsAcknowledgement has the server publish on a subject of the client's choice. A stream sends in order, so an acknowledgement of the
// first message arrives before the delivery of the second.
func (c client) getsAcknowledgement() bool {
	chosen := nats.NewInbox()
	sub := must.Get(c.SubscribeSync(chosen))
	c.do("$JS.API.CONSUMER.CREATE.S.C", consumer(`"filter_subject": "s.c"`, fmt.Sprintf(`"deliver_subject": %q`, chosen)))
	must.OK(c.PublishRequest("s.a", chosen, nil))
	must.OK(c.Publish("s.c", []byte(queued)))
	return string(c.next(sub).Data) != queued
}
