// Package rollout takes a change through its steps on any target: plan, show, confirm, apply, conclude. policy.go does that for apply,
// and callout.go for callout provision.
package rollout

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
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

func planChanged() error {
	return exit.Refused(errors.New("the plan changed while waiting for your confirmation; nothing was changed"), "run it again to see the new plan")
}
