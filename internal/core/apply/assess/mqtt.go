package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A server queues the messages of QoS 1 and 2 in one stream, with a consumer for each subscription of a persistent session.
const (
	MQTTQueue  = "$MQTT_msgs"
	mqttPrefix = "$MQTT.msgs."
)

// topicChange is what an MQTT profile may subscribe to before and after a run.
type topicChange struct {
	profile   string
	lost, has []apply.Topic
}

// NarrowsTopics reports whether an MQTT profile of an account loses a subscribe line.
func (c Change) NarrowsTopics(account string) bool { return len(c.narrowedTopics(account)) > 0 }

func (c Change) narrowedTopics(account string) (narrowed []topicChange) {
	if !c.Edited {
		return nil
	}
	before := c.Old.topics()[account]
	after := c.Next.topics()[account]
	for _, profile := range sorted.Keys(before) {
		if lost := slice.Filter(before[profile], func(t apply.Topic) bool { return !slices.Contains(after[profile], t) }); lost != nil {
			narrowed = append(narrowed, topicChange{profile, lost, after[profile]})
		}
	}
	return narrowed
}

// ofSessions is about the messages that wait for MQTT clients. A session cannot resume a subscription that its profile has lost in part, so
// it also misses the messages that it may still get. A consumer does not tell whose session it serves, so the figures are bounds.
func (c Change) ofSessions() (items []apply.Item) {
	for _, account := range c.Next.topology.Accounts {
		for _, change := range c.narrowedTopics(account) {
			queue := slice.Find(c.Stores, func(s *Store) bool { return s.Account == account && s.Stream == MQTTQueue })
			f := finding{fate: fate{ofGrants: true, cause: fmt.Sprint(change.has)}}
			switch {
			case !c.knowsBacklog(account, queue) && slices.ContainsFunc(change.lost, change.splits):
				f.effect = c.unknown(false)
				f.text = "MQTT sessions may lose waiting messages with their subscriptions: " + c.whyUnknown()
			case queue == nil || !change.cutsOff(&f, queue.Consumers):
				continue
			}
			items = append(items, f.item(apply.KindProfile, change.profile))
		}
	}
	return items
}

// splits reports whether the profile keeps only a part of a topic.
func (t topicChange) splits(topic apply.Topic) bool {
	whole := topic.Reach()
	return !admit(t.has, whole) && subject.AnyOverlap([]subject.Pattern{whole}, slice.Map(t.has, apply.Topic.Reach))
}

func admit(topics []apply.Topic, p subject.Pattern) bool {
	return slices.ContainsFunc(topics, func(t apply.Topic) bool { return t.Admits(p) })
}

// cutsOff fills in a finding about the subscriptions that the profile loses, and reports whether messages wait for one.
func (t topicChange) cutsOff(f *finding, subscriptions []Consumer) bool {
	harm := false
	for _, c := range subscriptions {
		topic := subject.Pattern(strings.TrimPrefix(string(c.Config.Filters()[0]), mqttPrefix))
		if admit(t.lost, topic) && !admit(t.has, topic) && c.Pending+c.Unacked > 0 {
			f.amount.N += c.Pending + c.Unacked
			harm = harm || t.splits(apply.Topic(topic))
		}
	}
	f.amount.Bound = true
	f.effect = harmIf(harm)
	f.noun = waitingMessage
	f.text = "MQTT sessions lose %s with their subscriptions"
	if harm {
		f.text += ", also of topics that stay granted"
	}
	return f.amount.N > 0
}
