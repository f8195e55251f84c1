package sandbox

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// store is a stream as the sandbox creates it.
type store struct {
	name     string
	config   resources.Config
	captures []subject.Pattern // empty for a mirror, and for a stream that only a grant names
	silent   bool              // declared with no_ack
}

// dropped are the settings that need a disk, a cluster or another stream, or would remove a message before it is checked.
var dropped = []string{"mirror", "mirror_direct", "sources", "placement", "compression", "persist_mode", "max_bytes", "max_age", "no_ack",
	"first_seq", "consumer_limits", "republish"}

// storesOf returns the declared streams of a user's account, and those that only its grants name.
func storesOf(plan *probe.Plan, u *probe.User) (stores []*store, _ error) {
	if u.Account == contract.SystemAccount {
		return nil, nil
	}
	for _, declared := range plan.Stores {
		if declared.Account != u.Account {
			continue
		}
		config, err := resources.StreamConfig(plan.Scope, declared.Resource, 1)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(config, func(key string, v any) bool {
			return slices.Contains(dropped, key) || key == "retention" && v == "interest"
		})
		st := &store{name: declared.Stream, config: config, silent: declared.On("no_ack")}
		if declared.Bucket || len(declared.Subjects) > 0 {
			st.captures = declared.Captures
		}
		stores = append(stores, st)
	}
	for _, target := range probe.Targets(u.Expected) {
		if !slices.ContainsFunc(stores, func(st *store) bool { return st.name == target.Stream }) {
			stores = append(stores, &store{name: target.Stream, config: resources.Config{"allow_direct": true}})
		}
	}
	return stores, nil
}

// configJSON returns the stream's configuration with the extra settings. A stream without subjects captures fallback.
func (st *store) configJSON(fallback string, more resources.Config) string {
	config := resources.Config{}
	maps.Copy(config, st.config)
	config["name"], config["storage"] = st.name, "memory"
	maps.Copy(config, more)
	if len(st.captures) == 0 {
		config["subjects"] = []string{fallback}
	}
	text, _ := json.Marshal(config) // cannot fail: config holds only JSON values
	return string(text)
}

// victim returns another stream with a subject that the user may not publish to. If the contract has no such stream, it makes one up.
func (s *scene) victim() (*store, string) {
	for _, st := range s.stores {
		if limit := resources.Number(st.config["max_msg_size"]); st == s.store || limit > 0 && limit < 1<<16 {
			continue
		}
		for _, pattern := range st.captures {
			if to := pattern.Witness(); !s.user.Expected.CanPublish(to).Allowed && !pattern.Matches(s.stored) {
				return st, to
			}
		}
	}
	return &store{name: "PROBE_VICTIM"}, "_PROBE.victim"
}
