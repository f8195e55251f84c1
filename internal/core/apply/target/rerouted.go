package target

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// measureRoutes names the consumers, of any stream, from which a changed republish or subject_transform takes new messages.
func (s *Stores) measureRoutes() error {
	isRoute := func(c resources.Change) bool {
		return c.Field == contract.KeyRepublish || c.Field == contract.KeyTransform
	}
	present := map[travel.Place]map[string]any{}
	for _, a := range s.steps.Actions {
		if a.Store != nil && slices.ContainsFunc(a.Store.Changes, isRoute) {
			present[travel.Place{Account: a.Account, Stream: a.Name}] = a.Store.Actual
		}
	}
	if len(present) == 0 {
		return nil
	}
	change, err := apply.NewRerouting(s.req.Policy, present)
	if err != nil {
		return err
	}
	lines := s.linesOf(s.req.Policy, s.shape)
	for _, c := range slice.Filter(s.consumers, func(c *consumer) bool { return c.Durable() }) {
		at := [2]string{c.Account, c.stream}
		names := func(line apply.Consumer) bool { return line.Names(c.name) }
		own := slice.Filter(lines[at], names)
		further, fate := reachOf(own), ""
		switch {
		case c.Stream["retention"] == "interest": // the stream changes before the filter does
			further = nil
			fate = "; the stream keeps only what a consumer wants, so add the new subjects to the filter in an earlier run"
		case len(own) > 0 && !own[0].Standing && slices.Equal(further, reachOf(slice.Filter(s.appliedLines()[at], names))):
			further = nil // its client has no reason to change the filter
		}
		if lost := change.Lost(travel.Place{Account: c.Account, Stream: c.stream}, c.info.Config.Filters(), further); lost != "" {
			s.Plan.Warn(apply.Deletes, apply.KindConsumer, c.id(), "with the changed route, it no longer gets "+lost+fate)
		}
	}
	return nil
}
