package space

import (
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

func capacitiesOf(snapshot *doctor.Snapshot) (all []provision.Capacity) {
	for _, a := range snapshot.Varz.Answers {
		if a.Data == nil || a.Data.JetStream == nil {
			continue
		}
		js := a.Data.JetStream
		unreserved := map[string]int64{"file": room(js.MaxStore, 0, js.ReservedStore), "memory": room(js.MaxMemory, 0, js.ReservedMemory)}
		all = append(all, provision.Capacity{Server: a.Server.Name, Clustered: js.Meta != nil, Cluster: a.Server.Cluster, Tags: a.Data.Tags,
			Unreserved: unreserved, MostDuplicates: js.MostDuplicates, MostAckPending: int64(js.MostAckPending), MostBatch: int64(js.MostBatch)})
	}
	return all
}

// capacities returns those of the servers that the doctor has asked for this change, or nil. The figures of a batch are out of date.
func (v *servers) capacities() []provision.Capacity {
	if v.fitness == nil || v.fitness.survey == nil || v.env.batch != nil {
		return nil
	}
	return v.fitness.survey.capacities
}

// capacityOf returns nil if the broker does not tell.
func capacityOf(broker *embedded.Server) []provision.Capacity {
	disk, memory, err := broker.Rooms()
	if err != nil {
		return nil
	}
	return []provision.Capacity{{Unreserved: map[string]int64{"file": disk.Max - disk.Reserved, "memory": memory.Max - memory.Reserved}}}
}
