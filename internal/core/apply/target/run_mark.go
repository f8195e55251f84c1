package target

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// runMark is the metadata key of a stream that has the time of the run which last changed it. It is for a target whose servers show
// nothing else of such a run.
const runMark = "cotalctl.run"

// updates returns the streams whose settings the plan changes.
func (s *Stores) updates() []provision.Action {
	if s.steps == nil {
		return nil
	}
	return slice.Filter(s.steps.Actions, func(a provision.Action) bool {
		return a.Action == provision.Update && a.Store != nil && a.Store.Declared.Metadata() != nil
	})
}

// ChangedAfter returns a stream that a run after a time has changed, and that the plan would set back, or "".
func (s *Stores) ChangedAfter(run int64) string {
	repaired := s.Plan.With(apply.Repair)
	for _, a := range s.updates() {
		mark, _ := strconv.ParseInt(fmt.Sprint(a.Store.Actual.Metadata()[runMark]), 10, 64) // most have none
		if _, name := apply.StoreName(s.shape.Label(a.Account, a.Name)); mark > run && slices.Contains(repaired, name) {
			return name
		}
	}
	return ""
}

func (s *Stores) markUpdates() {
	if s.Run == 0 {
		return
	}
	for _, a := range s.updates() {
		a.Store.Declared.Metadata()[runMark] = strconv.FormatInt(s.Run, 10)
	}
}
