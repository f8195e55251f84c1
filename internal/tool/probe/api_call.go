package probe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Ack is the verb of a [Call] that acknowledges a message.
const Ack = "ACK"

// Call is a JetStream API request, with a valid body so that the server executes it. Each verb uses only the fields that it needs.
type Call struct {
	Verb             string // an API verb such as STREAM.PURGE, or Ack
	Stream, Consumer string
	Filter           string // filter of a new consumer, or the subject of a direct get
	Deliver          string // deliver subject of a push consumer or a snapshot
	Seq              int
	Config           string // stream configuration, as JSON
}

// OnConsumer reports whether the subject of the verb names a consumer.
func (c Call) OnConsumer() bool {
	return c.Verb == Ack || slices.ContainsFunc(jsmodel.Forms(c.Verb), (*jsmodel.Request).NamesConsumer)
}

// Subject is where the request is published.
func (c Call) Subject() string {
	if c.Verb == Ack {
		return fmt.Sprintf("%s%s.%s.1.%d.1.1.1", subject.Ack, c.Stream, c.Consumer, c.Seq)
	}
	tokens := []string{subject.API + c.Verb, c.Stream}
	if c.OnConsumer() {
		tokens = append(tokens, c.Consumer)
	}
	unnamed := c.OnConsumer() && c.Consumer == ""
	if slices.ContainsFunc(jsmodel.Forms(c.Verb), (*jsmodel.Request).NamesFilter) && !unnamed {
		tokens = append(tokens, c.Filter)
	}
	return strings.Join(slices.DeleteFunc(tokens, func(t string) bool { return t == "" }), ".")
}

// Body is the payload of the request.
func (c Call) Body() string {
	if c.Verb == "DIRECT.GET" && c.Filter != "" {
		return ""
	}
	switch c.Verb {
	case "STREAM.CREATE", "STREAM.UPDATE":
		return c.Config
	case "STREAM.RESTORE":
		return `{"config":` + c.Config + `,"state":{}}`
	case "STREAM.SNAPSHOT":
		return fmt.Sprintf(`{"deliver_subject":%q}`, c.Deliver)
	case "STREAM.MSG.GET", "STREAM.MSG.DELETE", "DIRECT.GET", "CONSUMER.RESET":
		return fmt.Sprintf(`{"seq":%d}`, c.Seq)
	case "CONSUMER.CREATE", "CONSUMER.DURABLE.CREATE":
		return fmt.Sprintf(`{"stream_name":%q,"config":{"name":%q,"durable_name":%[2]q,"filter_subject":%q,"deliver_subject":%q,`+
			`"ack_policy":"explicit","ack_wait":%d,"inactive_threshold":%[5]d}}`, c.Stream, c.Consumer, c.Filter, c.Deliver, time.Hour)
	case "CONSUMER.MSG.NEXT":
		return `{"batch":1}`
	case "CONSUMER.PAUSE":
		return `{"pause_until":"2099-01-01T00:00:00Z"}`
	case "CONSUMER.UNPIN":
		return `{"group":"g"}`
	case "META.RESCUE":
		return `{}`
	}
	if strings.HasSuffix(c.Verb, ".REMOVE") || strings.HasSuffix(c.Verb, ".EVACUATE") {
		return `{"peer":"nobody"}`
	}
	return ""
}

// Targets returns the streams and consumers that are named in a user's JetStream API grants. Each is a Call without a verb.
func Targets(may subject.Permissions) (targets []Call) {
	for _, verb := range contract.APIVerbs() {
		for _, e := range may.Pub.Allow {
			rest, ok := strings.CutPrefix(string(e.Pattern), subject.API+verb.API+".")
			if !ok || verb.Account {
				continue
			}
			names := strings.Split(Fill(rest, anyName), ".")
			target := Call{Stream: names[0], Consumer: anyName}
			if len(names) > 1 && (Call{Verb: verb.API}).OnConsumer() {
				target.Consumer = names[1]
			}
			targets = slice.AppendNew(targets, target)
		}
	}
	return targets
}

// anyName stands for a stream or consumer that no grant names.
const anyName = "any"

// verbsOn returns every API request on a stream and its consumer. Without a stream it returns the account-wide requests.
func verbsOn(target Call) (ops []Op) {
	for _, verb := range append(contract.APIVerbs(), contract.Verb{API: Ack}) {
		if target.Verb = verb.API; verb.Account == (target.Stream == "") {
			ops = append(ops, Pub(target.Subject()))
		}
	}
	if target.Stream != "" {
		ops = append(ops, Pub(Call{Verb: "CONSUMER.CREATE", Stream: target.Stream}.Subject()),
			Pub(Fill(subject.LongAck+target.Stream+"."+target.Consumer, anyName)+".1.1.1.1.1"))
	}
	return ops
}
