// Package rollout takes a change through its steps on any target: plan, decide, show, confirm, execute. [Drive] does that for contracts and
// policies. policy.go adds what only apply has, and callout.go is for callout provision.
package rollout

import (
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

// Options say how far a run may go, and how it talks to the user.
type Options struct {
	Plan bool // only show the plan
	Yes  bool // apply it without a question

	Print   func(lines ...string)
	Confirm func(plan []string) error // fails unless the user agrees
}

// plan has the methods that run needs from both apply.Plan and calloutsetup.Plan.
type plan interface {
	Pending() bool
	Lines() []string
}

// run makes a plan and applies it, unless it must ask first. The target is not locked while the question is open, so after the answer
// attempt is called again, with the plan that the user agreed to.
func run[P plan](o Options, attempt func(planOnly bool, confirmed P) (P, error)) (P, error) {
	var none P
	first, err := attempt(o.Plan || !o.Yes, none)
	if err != nil || !first.Pending() || o.Plan || o.Yes {
		return first, err
	}
	if err := o.Confirm(first.Lines()); err != nil {
		return first, err
	}
	return attempt(false, first)
}

// Change is an assessed plan, and the target's own way to carry it out.
type Change struct {
	Plan    *apply.Plan
	Show    func(apply.Verdict) error // is called before anything changes
	Execute func() error
}

// Drive decides about a change, and executes it if at least its grants may run. A verdict to ask, or to run only the revocations, is for
// the caller, who must first unlock the target.
func Drive(c Change, flags apply.Flags) (apply.Verdict, error) {
	c.Plan.NameHarms()
	v := apply.Decide(c.Plan, flags)
	if v.Through == apply.GrantPhase {
		c.Plan.SkipStores()
	}
	if err := c.Show(v); err != nil || v.Ask {
		return v, err
	}
	if v.Through < apply.GrantPhase {
		return v, v.Err(apply.NothingChanged)
	}
	return v, c.Execute()
}
