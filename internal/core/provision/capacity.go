package provision

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Capacity is what one server with JetStream accepts. A Most… field of 0 or less is no limit.
type Capacity struct {
	Server         string
	Unreserved     map[string]int64 // bytes, by the storage of a stream
	MostDuplicates time.Duration
	MostAckPending int64
	MostBatch      int64
}

// Exceeded names a setting of a stream or consumer that is above the server's limit, or returns "".
func (c Capacity) Exceeded(config resources.Config) string {
	limits := map[string]int64{"duplicate_window": int64(c.MostDuplicates), "max_ack_pending": c.MostAckPending, "max_batch": c.MostBatch}
	for _, key := range sorted.Keys(limits) {
		if limits[key] > 0 && resources.Number(config[key]) > limits[key] {
			return fmt.Sprintf("its %s is above the limit of server %s: raise that in the limits of its jetstream block", key, c.Server)
		}
	}
	return ""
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
		store := cmp.Or(a.Store, &Store{})
		config := store.Declared
		if a.Durable != nil {
			config = a.Durable.Declared
		}
		if reasons := slice.Map(servers, func(c Capacity) string { return c.Exceeded(config) }); !slices.Contains(reasons, "") {
			a.refuse(reasons[0])
		}
		storage := fmt.Sprint(config["storage"])
		more := max(0, resources.Number(store.Declared["max_bytes"])) - max(0, resources.Number(store.Actual["max_bytes"]))
		copies := min(len(servers), int(resources.Number(config[replicas])))
		roomy := slice.Filter(servers, func(c Capacity) bool { return more+taken[storage] <= c.Unreserved[storage] })
		switch {
		case more > 0 && len(roomy) < copies:
			a.noRoom = true
			a.refuse(fmt.Sprintf("the servers have insufficient storage to reserve another %s for it: lower max_bytes, or raise max_%s_store",
				textfmt.Size(more), storage))
		case more < 0 || copies == len(servers):
			taken[storage] += more
		}
	}
}
