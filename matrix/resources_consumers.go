package matrix

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

func (l *loader) consumer(f source.Field) {
	if !id(f, l.c.Consumers, "consumer") {
		return
	}
	m := f.Value.MapRefusing(refused(consumerKeys, consumerOwn), slices.Concat(consumerOwn, writable(consumerKeys))...)
	c := &contract.Consumer{ID: f.Name, Pos: f.Key.Pos(), Resource: declared(m.Need("stream"), l.c.Resources, "resource"),
		Ephemeral: m.Get("ephemeral").Bool(), Standing: m.Get("standing").Bool(), Unique: l.stated(m, "unique").Text(),
		Cite: profiles.Cite(m.Get("cite")), Start: contract.StartAll}
	l.c.Consumers[f.Name] = c
	if t, ok := profiles.Template(m.Need("name")); ok && !notOneToken(m.Get("name"), t, samplesOf(t)) {
		c.Name = t
	}
	if t, ok := profiles.Template(m.Get("filter")); ok {
		c.Filter = &t
	}
	l.consumerFilters(c, m)
	if s := m.Get("start").OneOf(string(contract.StartAll), string(contract.StartNew), string(contract.StartAfterFrontier)); s != "" {
		c.Start = contract.Start(s)
	}
	if pull := m.Get("pull"); pull.Given() && !pull.Bool() {
		pull.Reject("push consumers are not supported; write pull: true",
			"permissions cannot limit a push consumer's deliver subject, which is in the request body")
	}
	c.Config = settings(m, consumerKeys, nil)
	c.Config["ack_policy"] = m.Need("ack").OneOf("none", "explicit", "all")
	c.Config["deliver_policy"] = map[contract.Start]string{contract.StartAll: "all", contract.StartNew: "new",
		contract.StartAfterFrontier: "by_start_sequence"}[c.Start]
	completeConsumer(c.Config)
	l.consumerReplicas(c, m)
	if c.Standing && c.Ephemeral {
		m.Get("standing").Reject("a consumer cannot be both ephemeral and standing", "")
	}
	if c.Standing {
		l.later(func() {
			l.checkName(m.Get("name"), c.Name, l.spaceEnv())
			if c.Filter != nil {
				l.checkSubject(m.Get("filter"), *c.Filter, l.spaceEnv())
			}
		})
	}
}

// consumerFilters reads "filters" of a consumer that is created with the space: the word "all", or several subjects.
func (l *loader) consumerFilters(c *contract.Consumer, m source.Map) {
	n := m.Get("filters")
	c.Unpinned = n.Given()
	switch {
	case !n.Given():
	case c.Filter != nil || !c.Standing:
		n.Reject("filters cannot be pinned to a create request; use standing: true, and leave out filter", "")
	case !n.IsList():
		n.OneOf("all")
	case n.Len() < 2:
		n.Reject("filters needs at least two subjects; write filter for one subject, or filters: all for no filter", "")
	default:
		for _, item := range n.Elements() {
			if t, ok := profiles.Template(item); ok {
				c.Filters = append(c.Filters, t)
				l.later(func() { l.checkSubject(item, t, l.spaceEnv()) })
			}
		}
	}
}

// consumerReplicas reads the maximum number of replicas of a consumer.
func (l *loader) consumerReplicas(c *contract.Consumer, m source.Map) {
	n := m.Get("replicas")
	if !n.Given() {
		return
	}
	c.Replicas = int(n.Int(1, maxReplicas))
	if m.Has("num_replicas") {
		n.Reject("replicas and num_replicas cannot be used together", "replicas also fits a space with fewer servers")
	}
	if r := l.c.Resources[c.Resource]; r != nil && r.Config["retention"] != "limits" {
		n.Reject(fmt.Sprintf("replicas needs a stream with retention limits, but stream %s has retention %v", r.ID, r.Config["retention"]),
			"on any other stream the broker gives a consumer as many replicas as the stream has")
	}
}
