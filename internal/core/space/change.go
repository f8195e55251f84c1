package space

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Change is the plan of a command and the function that applies it.
type Change struct {
	Plan  *provision.Plan
	Apply func() error
	// Reached returns the servers that received the applied change. It is empty if only the directory and its own stores changed.
	Reached func() []string
	// Missed returns why a server may lack the applied change. It may be nil.
	Missed func() error
	// Lagging returns why the auth callout, the plane or a consumer does not follow the provisioned contract yet. It may be nil.
	Lagging func() error
	// Assessed lists the effects of the plan on users' access and on messages. Only the command "provision space" sets it.
	Assessed *apply.Plan
	Verdict  apply.Verdict // set by Drive
}

// Drive lets [rollout.Drive] decide on the change and apply it. It calls show if the change is only planned or is refused. With repairs, a step that
// restores what the contract declares counts as drift, and --plan then fails.
func (c *Change) Drive(flags apply.Flags, repairs bool, show func() error) (err error) {
	c.Assessed = cmp.Or(c.Assessed, apply.NewPlan(c.Plan.Space, ""))
	c.Assessed.NameHarms()  // gives each harmful effect the word that identifies it
	combined := *c.Assessed // the effects, and then one item for each action; rollout decides on both together
	for _, a := range c.Plan.Actions {
		step := apply.Item{Mark: apply.Look, Kind: a.Kind, Name: a.Name, Effect: apply.Change}
		switch {
		case a.Action == provision.None:
			continue
		case a.Action == provision.Refuse:
			step.Effect = apply.Refused
		case repairs && a.Repairs():
			step.Effect = apply.Repair
		}
		combined.Items = append(combined.Items, step)
	}
	flags.Yes = true   // ask no question
	flags.Whole = true // the change cannot stop between phases
	change := rollout.Change{Plan: &combined, Execute: c.Apply}
	change.Show = func(v apply.Verdict) error {
		if willApply := v.Through > 0; willApply { // Through is the last phase that runs
			return nil
		}
		return cmp.Or(show(), c.refusal(v))
	}
	c.Verdict, err = rollout.Drive(change, flags)
	return err
}

// refusal returns the error for a verdict that refused steps or drift have caused, and nil for any other verdict.
func (c *Change) refusal(v apply.Verdict) error {
	switch v.Reason {
	case apply.Impossible:
		return exit.Refused(&provision.RefusedError{Actions: c.Plan.Refused()}, "fix the cause shown on each refused line, then run it again")
	case apply.Drifted:
		return exit.Refused(fmt.Errorf("%d of %d differ from the contract or from what the flags ask for", len(v.Items), len(c.Plan.Actions)),
			"run it without --plan to change them")
	}
	return nil
}

// NewPlan returns a plan with the given actions.
func NewPlan(space string, actions ...provision.Action) *provision.Plan {
	for i := range actions {
		actions[i].Diff = append([]string{}, actions[i].Diff...) // never nil, so the JSON has an array
	}
	return &provision.Plan{Schema: provision.PlanSchema, Space: space, Actions: actions}
}

// NewChange is like [Space.UnloggedChange], but the Change also writes an entry to the space's log.
func (s *Space) NewChange(plan *provision.Plan, apply func() error) *Change {
	return s.UnloggedChange(plan, func() error { return Logged(s, plan, apply) })
}

// UnloggedChange returns a Change that calls apply, and then records the servers that the user has named. It writes no log entry.
func (s *Space) UnloggedChange(plan *provision.Plan, apply func() error) *Change {
	return &Change{Plan: plan, Reached: s.Servers.Reached, Apply: func() error {
		if err := apply(); err != nil || s.unlocked {
			return err
		}
		return s.Servers.Record()
	}}
}

// AccountChange is like [Space.NewChange], for a command that continues if a server misses the change, and reports that server at the end.
func (s *Space) AccountChange(plan *provision.Plan, apply func() error) *Change {
	change := s.NewChange(plan, apply)
	change.Missed = s.MissedServers
	return change
}

// change returns a Change that only applies plan, or err if that is not nil.
func (s *Space) change(plan *provision.Plan, err error) (*Change, error) {
	if err != nil {
		return nil, err
	}
	return s.NewChange(plan, func() error {
		if err := s.LogFitness(plan); err != nil {
			return err
		}
		return s.applyPlan(plan)
	}), nil
}

func (s *Space) applyPlan(plan *provision.Plan) error {
	return explainRoom(s.Loaded, plan.Apply(s.Env.Context, s.Env.Applied))
}
