package shape

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// IsFormer reports whether a stream stands as an earlier edition of the contract made it.
func IsFormer(r *contract.Resource, actual Config) bool {
	return r != nil && r.FormerRetention != "" && actual["retention"] == r.FormerRetention
}

// Keeping is the declared configuration for a stream that stands: one with its former retention keeps that.
func Keeping(r *contract.Resource, declared, actual Config) Config {
	if !IsFormer(r, actual) {
		return declared
	}
	out := maps.Clone(declared)
	out["retention"] = r.FormerRetention
	return out
}

// SetReplicas gives a consumer that states its replicas so many, and no more than its stream has (0 is 1).
func SetReplicas(config Config, d *contract.Consumer, ofStream int) {
	if d.Replicas > 0 {
		config["num_replicas"] = json.Number(strconv.Itoa(min(d.Replicas, max(1, ofStream))))
	}
}

// Former reports whether a stream of the account stands with its former retention. Then the consumers of the account have as many
// replicas as their streams, whatever they state. held gives the configuration of a stream, or nil.
func (s *Space) Former(account string, held func(stream string) Config) bool {
	return s.c != nil && slices.ContainsFunc(s.Streams, func(st Stream) bool {
		return st.Account == account && IsFormer(s.c.Resources[st.ID], held(st.Name))
	})
}

// StatesReplicas reports whether a consumer's declaration has replicas, which do not hold where [Space.Former] does.
func (s *Space) StatesReplicas(c *Consumer) bool {
	return s.c != nil && s.c.Consumers[c.ID] != nil && s.c.Consumers[c.ID].Replicas > 0
}
