package provision

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Capacity is what one server with JetStream accepts. A Most… field of 0 or less is no limit.
type Capacity struct {
	Server         string
	Clustered      bool // otherwise it ignores placements
	Cluster        string
	Tags           []string
	Unreserved     map[string]int64 // bytes, by the storage of a stream
	MostDuplicates time.Duration
	MostAckPending int64
	MostBatch      int64
}

// SetCapacities makes the plans of a space refuse what its servers cannot take. As a member of Space, it would make Capacity public API.
func SetCapacities(s *Space, servers []Capacity) { s.capacities = servers }

// exceeded names a setting of a stream or consumer that is above the server's limit, or returns "".
func (c Capacity) exceeded(config resources.Config) string {
	limits := map[string]int64{"duplicate_window": int64(c.MostDuplicates), "max_ack_pending": c.MostAckPending, "max_batch": c.MostBatch}
	for _, key := range sorted.Keys(limits) {
		if limits[key] > 0 && resources.Number(config[key]) > limits[key] {
			return fmt.Sprintf("its %s is above the limit of server %s: raise that in the limits of its jetstream block", key, c.Server)
		}
	}
	return ""
}

// fits reports whether a cluster may place a stream on the server.
func (c Capacity) fits(placement resources.Config) bool {
	unmet := func(tag subject.Pattern) bool {
		name, excluded := strings.CutPrefix(string(tag), "!")
		return excluded == slices.ContainsFunc(c.Tags, func(own string) bool { return strings.EqualFold(own, name) })
	}
	cluster, _ := placement["cluster"].(string)
	return !c.Clustered || cmp.Or(cluster, c.Cluster) == c.Cluster && !slices.ContainsFunc(placement.Patterns("tags"), unmet)
}

// WhyUnfit says why the servers are sure to refuse a stream or consumer, whatever room they have, or returns "".
func WhyUnfit(config resources.Config, servers []Capacity) string {
	placement, _ := config["placement"].(map[string]any)
	fitting := slice.Filter(servers, func(c Capacity) bool { return c.fits(placement) })
	if needed := int(resources.Number(config[replicas])); len(fitting) < min(max(1, needed), len(servers)) {
		return fmt.Sprintf("its placement fits %s, but it needs %d", textfmt.Count(len(fitting), "server"), max(1, needed))
	}
	reasons := slice.Map(fitting, func(c Capacity) string { return c.exceeded(config) })
	if slices.Contains(reasons, "") {
		return ""
	}
	return cmp.Or(reasons...)
}

// refuseExcess refuses the steps that too few of the servers could take. It cannot know where a cluster places a stream, so it adds up
// only the sizes of those that every server has.
func refuseExcess(plan *Plan, servers []Capacity) {
	taken := map[string]int64{}
	for i := range plan.Actions {
		a := &plan.Actions[i]
		if a.Action != Create && a.Action != Update || len(servers) == 0 {
			continue
		}
		store := cmp.Or(a.Store, &jsplan.Store{})
		config := maps.Clone(store.Declared)
		if store.Actual != nil && !store.Alters("placement") { // it stays where it is
			delete(config, "placement")
		}
		if a.Durable != nil {
			config = a.Durable.Declared
		}
		if a.Durable != nil && a.Durable.Next != nil {
			config = a.Durable.Next
		}
		if why := WhyUnfit(config, servers); why != "" {
			a.refuse(why)
		}
		storage := fmt.Sprint(config["storage"])
		more := max(0, resources.Number(store.Declared["max_bytes"])) - max(0, resources.Number(store.Actual["max_bytes"]))
		copies := min(len(servers), int(resources.Number(config[replicas])))
		roomy := slice.Filter(servers, func(c Capacity) bool { return more+taken[storage] <= c.Unreserved[storage] })
		switch {
		case more > 0 && len(roomy) < copies:
			a.noRoom = true
			a.refuse(fmt.Sprintf("the servers have insufficient storage to reserve another %s for it: lower its max_bytes or --max-bytes, or raise max_%s_store",
				textfmt.Size(more), storage))
		case more < 0 || copies == len(servers):
			taken[storage] += more
		}
	}
}
