package space

import (
	"github.com/cotalctl/cotalctl/internal/provision"
)

// Change is what a command would do to a space, and the function that does it.
type Change struct {
	Plan  *provision.Plan
	Apply func() error
	// Told names the servers that heard of it, once it is applied. None: only the directory and its own stores have changed.
	Told func() []string
}

func newPlan(space string, actions ...provision.Action) *provision.Plan {
	for i := range actions {
		actions[i].Diff = append([]string{}, actions[i].Diff...) // every array is present
	}
	return &provision.Plan{Schema: provision.PlanSchema, Space: space, Actions: actions}
}

// newChange is a change whose servers are on record once it is applied.
func (s *Space) newChange(plan *provision.Plan, apply func() error) *Change {
	return &Change{Plan: plan, Told: s.told, Apply: func() error {
		if err := apply(); err != nil {
			return err
		}
		return s.recordServers()
	}}
}

// change is the change of a plan that is all there is to do.
func (s *Space) change(plan *provision.Plan, err error) (*Change, error) {
	if err != nil {
		return nil, err
	}
	return s.newChange(plan, func() error {
		if err := s.begin(plan); err != nil {
			return err
		}
		return plan.Apply(s.env.Context, s.env.applied)
	}), nil
}
