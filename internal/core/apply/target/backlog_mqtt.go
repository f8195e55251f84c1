package target

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A server queues the messages of QoS 1 and 2 in one stream, with a consumer for each subscription of a persistent session.
const (
	mqttQueue  = ofMQTT + "msgs"
	mqttPrefix = "$MQTT.msgs."
)

// topicChange is what an MQTT profile may subscribe to before and after a run.
type topicChange struct {
	profile  string
	had, has []apply.Topic
}

// narrowedTopics returns the MQTT profiles of an account that lose a subscribe line.
func (s *Stores) narrowedTopics(account string) (narrowed []topicChange) {
	if !s.edited() {
		return nil
	}
	before := apply.Topics(s.applied, account)
	after := apply.Topics(s.req.Policy, account)
	for _, profile := range sorted.Keys(before) {
		removed := func(t apply.Topic) bool { return !slices.Contains(after[profile], t) }
		if slices.ContainsFunc(before[profile], removed) {
			narrowed = append(narrowed, topicChange{profile, before[profile], after[profile]})
		}
	}
	return narrowed
}

// ofSessions is about the messages that wait for MQTT clients. A session cannot resume a subscription that its profile has lost in part, so
// it also misses the messages that it may still get. A consumer does not tell whose session it serves, so the figures are bounds.
func (b backlog) ofSessions(ctx context.Context) (items []apply.Item) {
	if b.stream != mqttQueue || b.store.Messages == 0 || b.Plan.Applied {
		return nil
	}
	narrowed := b.narrowedTopics(b.account)
	if len(narrowed) == 0 {
		return nil
	}
	subscriptions, err := b.session.ConsumerInfos(ctx, b.account, mqttQueue)
	if err != nil { // that must not block the removal of grants
		return []apply.Item{{Mark: apply.Look, Kind: apply.KindPolicy, Name: b.Plan.Policy, Effect: apply.Note,
			Text: "the messages that wait for MQTT sessions cannot be counted: " + err.Error()}}
	}
	for _, change := range narrowed {
		items = append(items, b.cutOff(change, subscriptions)...)
	}
	return items
}

// cutOff is about the subscriptions that a profile had, and no longer has. It is a harm if the profile may still get some of their messages.
func (b backlog) cutOff(change topicChange, subscriptions []provision.ConsumerInfo) []apply.Item {
	waiting := provision.Amount{Bound: true}
	effect := apply.Note
	for _, c := range subscriptions {
		filter := c.Config.Filters()[0]
		topic := subject.Pattern(strings.TrimPrefix(string(filter), mqttPrefix))
		admits := func(t apply.Topic) bool { return t.Admits(topic) }
		lost := slices.ContainsFunc(change.had, admits) && !slices.ContainsFunc(change.has, admits)
		if !lost || c.Pending+c.Unacked == 0 {
			continue
		}
		waiting.N += c.Pending + c.Unacked
		if subject.AnyOverlap([]subject.Pattern{topic}, slice.Map(change.has, apply.Topic.Reach)) {
			effect = apply.Deletes
		}
	}
	format := "MQTT sessions lose %s with their subscriptions"
	if effect == apply.Deletes {
		format += ", also of topics that stay granted"
	}
	items := ofGrants(b.item("", effect, waiting, waitingMessage, format)...)
	for i := range items {
		items[i].Kind = apply.KindProfile
		items[i].Name = change.profile
	}
	return items
}
