package jsmodel_test

import (
	"bytes"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// The messages of a scene. The consumer C gets only the queued ones.
const (
	unlisted = "unlisted message"
	queued   = "queued message"
)

var effectNames = map[jsmodel.Effect]string{
	jsmodel.Reads: "Reads", jsmodel.Pulls: "Pulls", jsmodel.Acknowledges: "Acknowledges", jsmodel.Delivers: "Delivers",
	jsmodel.Configures: "Configures", jsmodel.Deletes: "Deletes", jsmodel.Steers: "Steers", jsmodel.Moves: "Moves",
	jsmodel.Inspects: "Inspects", jsmodel.Paces: "Paces",
}

func names(effects jsmodel.Effect) (list []string) {
	for bit := jsmodel.Effect(1); bit != 0; bit <<= 1 {
		if effects&bit != 0 {
			list = append(list, effectNames[bit])
		}
	}
	return list
}

// trial is the body of a request, and the scene that it needs.
type trial struct {
	body     string
	consumer string // the name in the subject, if not C
	pinned   bool   // a client is pinned to C
	noStream bool
}

// Every row gets every trial, so an effect that it lacks is asked for too.
var trials = []trial{
	{body: ""},
	{body: "+NXT"},
	{body: `{"seq": 1}`},
	{body: `{"deliver_subject": "out"}`},
	{body: `{"pause_until": "2200-01-01T00:00:00Z"}`},
	{body: `{"group": "g"}`, pinned: true},
	{body: consumer(`"filter_subject": "s.a"`)},
	{body: consumer(`"filter_subject": "s.a", "durable_name": "", "name": "C"`)},
	{body: consumer(`"filter_subject": "s.a", "durable_name": "N", "deliver_subject": "out"`), consumer: "N"},
	{body: consumer(`"filter_subject": "s.a", "durable_name": "", "deliver_subject": "out"`), consumer: "N"},
	{body: encode(stream(`"subjects": ["other"], "max_msgs": 1`))},
	{body: encode(stream(`"subjects": ["other"]`)), noStream: true},
	{body: encode(object{"config": stream(`"allow_direct": true`)}), noStream: true},
}

func needsCluster(r *jsmodel.Request) bool {
	return r.Does(jsmodel.Moves) || strings.HasPrefix(r.API, "ACCOUNT.")
}

// TestEffects compares each row with what a server does. TestEffectsInCluster has the other rows.
func TestEffects(t *testing.T) {
	short := natstest.Start(t, longForms(false))
	long := natstest.Start(t, longForms(true))
	backup := connect(t, long).backup()
	tried := 0
	for _, r := range jsmodel.Requests {
		if needsCluster(r) {
			continue
		}
		tried++
		t.Run(r.Form, func(t *testing.T) {
			var seen jsmodel.Effect
			if strings.HasPrefix(r.Form, "$JS.FC.") {
				seen = connect(t, short).tryFlowControl(r) | connect(t, long).tryFlowControl(r)
			} else {
				c := connect(t, long)
				for _, trial := range trials {
					seen |= c.try(r, trial, backup)
				}
			}
			if seen != jsmodel.Inspects { // most answers describe what was changed
				seen &^= jsmodel.Inspects
			}
			agree(t, "effects; a new row may need a trial", names(seen), names(r.Effects))
		})
	}
	count(t, "rows", tried)
}

func longForms(on bool) func(*server.Options) {
	return func(o *server.Options) { o.FeatureFlags = map[string]bool{server.FeatureFlagJsAckFormatV2: on} }
}

// setScene fills the stream S, and takes one message from its consumer C. It returns the subject that acknowledges the message.
func (c client) setScene(streamFields, consumerFields, pull string) string {
	c.create(stream(`"allow_direct": true`, streamFields))
	c.do("s.a", unlisted)
	c.do("s.c", queued)
	c.do("s.c", queued)
	c.do("$JS.API.CONSUMER.CREATE.S.C", consumer(`"filter_subject": "s.c"`, consumerFields))
	return c.do("$JS.API.CONSUMER.MSG.NEXT.S.C", pull).msg.Reply
}

func (c client) try(r *jsmodel.Request, trial trial, backup []byte) (seen jsmodel.Effect) {
	noConsumer := trial.noStream || trial.consumer != ""
	if trial.pinned && r == jsmodel.Next || noConsumer && r.API == "CONSUMER.RESET" {
		return 0 // no answer would come
	}
	var ack string
	if trial.pinned {
		ack = c.setScene("", `"priority_policy": "pinned_client", "priority_groups": ["g"]`, trial.body)
	} else {
		ack = c.setScene("", "", "")
	}
	if trial.noStream {
		c.do("$JS.API.STREAM.DELETE.S", "")
	}
	out := must.Get(c.SubscribeSync("out"))
	defer out.Unsubscribe()
	before := c.look()
	a := c.ask(subjectFor(r, trial, ack), trial.body)
	if a.DeliverSubject != "" {
		c.do(a.DeliverSubject, string(backup))
		c.do(a.DeliverSubject, "")
	}
	var delivered []byte
	switch {
	case a.Error != nil:
	case bytes.Contains(a.msg.Data, []byte(server.JSApiStreamSnapshotResponseType)):
		delivered = must.Get(io.ReadAll(s2.NewReader(bytes.NewReader(c.chunks(out)))))
	case a.Config["deliver_subject"] != nil:
		delivered = c.next(out).Data
	}
	after := c.look()
	stray, _, _ := out.Pending()
	seen = when(shown(delivered) != 0 || stray > 0, jsmodel.Delivers)
	seen |= when(a.Error == nil && describes.Match(a.msg.Data), jsmodel.Inspects)
	return seen | shown(delivered) | shown(a.msg.Data) | changes(before, after)
}

var describes = regexp.MustCompile(`"[SC]"|"streams":1`)

// subjectFor fills a row's form. The open tokens of an acknowledgement come from the end of the long one that the server gave.
func subjectFor(r *jsmodel.Request, trial trial, ack string) string {
	values := []string{"S", "s.a"}
	switch {
	case !r.NamesConsumer():
	case trial.consumer != "":
		values = []string{"S", trial.consumer, "s.a"}
	default:
		values = []string{"S", "C", "s.a"}
	}
	tokens := r.On(values...).Tokens()
	given := strings.Split(ack, ".")
	for i, token := range tokens {
		if token == "*" || token == ">" {
			tokens[i] = given[len(given)-len(tokens)+i]
		}
	}
	return strings.Join(tokens, ".")
}

func when(seen bool, effect jsmodel.Effect) jsmodel.Effect {
	if seen {
		return effect
	}
	return 0
}

// shown tells from the messages in some data how they were got.
func shown(data []byte) jsmodel.Effect {
	has := func(text string) bool {
		return strings.Contains(string(data), text) || strings.Contains(string(data), encode([]byte(text)))
	}
	if has(unlisted) {
		return jsmodel.Reads
	}
	return when(has(queued), jsmodel.Pulls)
}

type scene struct{ stream, consumer answer }

func (c client) look() scene { return scene{c.info(), c.consumerInfo()} }

func changes(before, after scene) jsmodel.Effect {
	seen := when(after.stream.Config != nil && !cmp.Equal(before.stream.Config, after.stream.Config), jsmodel.Configures)
	seen |= when(after.stream.State.Msgs < before.stream.State.Msgs, jsmodel.Deletes)
	if before.stream.Config == nil || after.stream.Config == nil {
		return seen // consumers come and go with their stream
	}
	was := before.consumer
	is := after.consumer
	seen |= when(!cmp.Equal(was.Config, is.Config) || !cmp.Equal(was.Groups, is.Groups), jsmodel.Steers)
	if seen&jsmodel.Deletes != 0 {
		return seen // a consumer's position follows the stream
	}
	seen |= when(is.Delivered.Consumer < was.Delivered.Consumer, jsmodel.Steers)
	return seen | when(is.AckFloor.Consumer > was.AckFloor.Consumer, jsmodel.Acknowledges)
}

// backup returns a snapshot of a scene.
func (c client) backup() []byte {
	c.setScene("", "", "")
	sub := must.Get(c.SubscribeSync("backup"))
	c.do("$JS.API.STREAM.SNAPSHOT.S", `{"deliver_subject": "backup"}`)
	return c.chunks(sub)
}

func (c client) chunks(sub *nats.Subscription) (data []byte) {
	for {
		msg := c.next(sub)
		if len(msg.Data) == 0 {
			return data
		}
		data = append(data, msg.Data...)
		if msg.Reply != "" {
			must.OK(msg.Respond(nil))
		}
	}
}

// tryFlowControl stalls a push consumer, and answers it if the row has the subject that the server asks for.
func (c client) tryFlowControl(r *jsmodel.Request) jsmodel.Effect {
	c.create(stream())
	for range 8 {
		c.do("s.a", strings.Repeat("x", 512<<10))
	}
	sub := must.Get(c.SubscribeSync("paced"))
	c.do("$JS.API.CONSUMER.CREATE.S.C", consumer(`"deliver_subject": "paced", "flow_control": true, "idle_heartbeat": 1e8`))
	stalled := ""
	for stalled == "" {
		stalled = c.next(sub).Header.Get(server.JSConsumerStalled)
	}
	if !r.On("S", "C").Matches(stalled) {
		return 0
	}
	before := c.look()
	must.OK(c.Publish(stalled, nil))
	natstest.Until(c.t, "the consumer goes on", func() bool {
		return c.consumerInfo().Delivered.Consumer > before.consumer.Delivered.Consumer
	})
	return jsmodel.Paces | changes(before, c.look())
}
