package target

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
)

// measureRoutes names the consumers, of any stream, from which a changed republish or subject_transform takes new messages.
func (s *Stores) measureRoutes() error {
	var streams []apply.StreamChange
	for _, a := range s.steps.Actions {
		if a.Store != nil {
			at := travel.Place{Account: a.Account, Stream: a.Name}
			streams = append(streams, apply.StreamChange{Place: at, Before: a.Store.Actual, After: a.Store.Next()})
		}
	}
	change, err := apply.NewRerouting(s.req.Policy, streams)
	if err != nil || change == nil {
		return err
	}
	lines := s.linesOf(s.req.Policy, s.shape)
	for _, c := range slice.Filter(s.consumers, func(c *consumer) bool { return c.Durable() }) {
		at := [2]string{c.Account, c.stream}
		names := func(line apply.Consumer) bool { return line.Names(c.name) }
		own := slice.Filter(lines[at], names)
		further := reachOf(own)
		fate := ""
		switch {
		case c.Stream["retention"] == "interest": // the stream changes before the filter does
			further = nil
			fate = "; the stream keeps only what a consumer wants, so widen or remove the filter in an earlier run"
		case len(own) > 0 && !own[0].Standing && slices.Equal(further, reachOf(slice.Filter(s.appliedLines()[at], names))):
			further = nil // its client has no reason to change the filter
		}
		if lost := change.Lost(travel.Place{Account: c.Account, Stream: c.stream}, c.info.Config.Filters(), further); lost != "" {
			s.Plan.Warn(apply.Deletes, apply.KindConsumer, c.id(), "with the changed route, it no longer gets "+lost+fate)
		}
	}
	return nil
}
