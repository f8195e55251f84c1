package rollout

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
)

// Callout is one run of callout provision.
type Callout struct {
	Options
	Target   calloutsetup.Target
	NoServer func(*calloutsetup.Plan) string // what to do if no running server has the callout

	// Extend adds to the plan. It may return a last step, which runs once the target is unlocked.
	Extend func(*calloutsetup.Plan) (last func() error, err error)
}

// Run sets the callout up. The plan is nil if none could be made.
func (c Callout) Run(req calloutsetup.Request) (*calloutsetup.Plan, error) {
	return run(c.Options, func(planOnly bool, confirmed *calloutsetup.Plan) (*calloutsetup.Plan, error) {
		req.PlanOnly = planOnly
		return c.attempt(req, confirmed)
	})
}

// attempt makes a plan and, unless the request is PlanOnly, applies it.
func (c Callout) attempt(req calloutsetup.Request, confirmed *calloutsetup.Plan) (*calloutsetup.Plan, error) {
	rollout, err := c.Target.PlanCallout(req)
	if err != nil {
		return nil, err
	}
	unlock := sync.OnceFunc(rollout.Close)
	defer unlock()
	plan := rollout.Plan()
	pending := plan.Pending()
	last, err := c.Extend(plan)
	switch {
	case err != nil:
		return nil, err
	case confirmed == nil:
		c.Print(plan.Lines()...)
	case !slices.Equal(plan.Changes, confirmed.Changes):
		return plan, apply.Verdict{Reason: apply.Outdated}.Err(apply.NothingChanged)
	}
	if plan.Pending() && req.PlanOnly {
		return plan, nil
	}
	if pending {
		if err := rollout.Apply(); err != nil {
			return plan, err
		}
		plan.Applied = true
		c.log(req, plan)
	}
	err = rollout.Conclude()
	unlock()
	if last != nil {
		err = cmp.Or(last(), err)
	}
	if err == nil || len(plan.Servers) > 0 {
		c.Print(plan.Outcome(c.NoServer(plan))...)
	}
	return plan, err
}

// log leaves no folder beside a configuration whose edits were only printed.
func (c Callout) log(req calloutsetup.Request, plan *calloutsetup.Plan) {
	folder := filepath.Join(c.Target.Home(), plan.Space)
	if _, err := os.Stat(folder); err != nil && !req.Write {
		return
	}
	e := changelog.Entry{Origin: changelog.OriginOf(req.Context, "callout provision"), Event: changelog.Change}
	for _, text := range plan.Changes {
		e.Items = append(e.Items, apply.Item{Mark: apply.Add, Kind: "callout", Name: plan.Space, Text: text, Effect: apply.Change})
	}
	changelog.Warn(req.Notes, changelog.Append(folder, req.Now(), e))
}
