package resources

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// IsFormer reports whether a stream still has the retention of an earlier edition of the contract.
func IsFormer(r *contract.Resource, actual Config) bool {
	return r != nil && r.FormerRetention != "" && actual["retention"] == r.FormerRetention
}

// Keeping returns the configuration to declare for an existing stream. A stream with the former retention keeps it.
func Keeping(r *contract.Resource, declared, actual Config) Config {
	if !IsFormer(r, actual) {
		return declared
	}
	out := maps.Clone(declared)
	out["retention"] = r.FormerRetention
	return out
}

// Outdated reports whether a change replaces a setting of an earlier edition of the contract. formerly is [contract.Resource.Formerly].
func Outdated(formerly map[string]any, c Change) bool {
	was, known := formerly[c.Field]
	normal, err := normalize(Config{c.Field: was})
	return known && err == nil && reflect.DeepEqual(significant(c.Field, normal[c.Field]), c.Old)
}

// Outdated is the function of that name, for a stream of the space.
func (s *Space) Outdated(st Stream, c Change) bool {
	return s.c != nil && s.c.Resources[st.ID] != nil && Outdated(s.c.Resources[st.ID].Formerly, c)
}

// SetReplicas sets the replicas that a consumer declares, capped at its stream's (0 means 1).
func SetReplicas(config Config, d *contract.Consumer, ofStream int) {
	if d.Replicas > 0 {
		config["num_replicas"] = json.Number(strconv.Itoa(min(d.Replicas, max(1, ofStream))))
	}
}

// Former reports whether a stream of the account still has its former retention. If so, the account's consumers inherit their stream's
// replicas, whatever they declare. held returns a stream's configuration, or nil.
func (s *Space) Former(account string, held func(stream string) Config) bool {
	return slices.ContainsFunc(s.streamsIn[account], func(st Stream) bool { return IsFormer(s.c.Resources[st.ID], held(st.Name)) })
}

// InheritsReplicas reports whether a consumer is a durable of a lifecycle that declares no replicas. An earlier contract may have.
func (s *Space) InheritsReplicas(c Consumer) bool {
	if s.c == nil || s.StatesReplicas(&c) {
		return false
	}
	isIt := func(own contract.LifecycleDurable) bool { return own.Consumer == c.ID }
	for _, l := range s.c.Lifecycles {
		if slices.ContainsFunc(l.Durables, isIt) {
			return true
		}
	}
	return false
}

// StatesReplicas reports whether a consumer declares its number of replicas. See also [Space.Former].
func (s *Space) StatesReplicas(c *Consumer) bool {
	return s.c != nil && s.c.Consumers[c.ID] != nil && s.c.Consumers[c.ID].Replicas > 0
}
