package space

import "github.com/cotalctl/cotalctl/internal/core/provision"

// Change is the plan of a command and the function that applies it.
type Change struct {
	Plan  *provision.Plan
	Apply func() error
	// Told returns the servers that received the applied change. It is empty if only the directory and its own stores changed.
	Told func() []string
	// Missed returns why a server may lack the applied change. It may be nil.
	Missed func() error
}

func newPlan(space string, actions ...provision.Action) *provision.Plan {
	for i := range actions {
		actions[i].Diff = append([]string{}, actions[i].Diff...) // never nil, so the JSON has an array
	}
	return &provision.Plan{Schema: provision.PlanSchema, Space: space, Actions: actions}
}

// newChange returns a Change that is logged.
func (s *Space) newChange(plan *provision.Plan, apply func() error) *Change {
	return s.bareChange(plan, func() error { return logger{s}.around(plan, apply) })
}

// bareChange returns a Change that also records the named servers after it is applied.
func (s *Space) bareChange(plan *provision.Plan, apply func() error) *Change {
	return &Change{Plan: plan, Told: s.servers.told, Apply: func() error {
		if err := apply(); err != nil || s.unlocked {
			return err
		}
		return s.servers.record()
	}}
}

// accountChange is newChange for a command that goes on although a server may miss the change, and says so at its end.
func (s *Space) accountChange(plan *provision.Plan, apply func() error) *Change {
	change := s.newChange(plan, apply)
	change.Missed = s.Unproven
	return change
}

// change returns a Change that only applies plan, or err if that is not nil.
func (s *Space) change(plan *provision.Plan, err error) (*Change, error) {
	if err != nil {
		return nil, err
	}
	return s.newChange(plan, func() error {
		if err := s.begin(plan); err != nil {
			return err
		}
		return s.applyPlan(plan)
	}), nil
}

func (s *Space) applyPlan(plan *provision.Plan) error {
	return s.explainRoom(plan.Apply(s.env.Context, s.env.applied))
}
