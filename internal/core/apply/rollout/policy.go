package rollout

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// Policy is one run of apply.
type Policy struct {
	Options
	Target   target.Target
	NoServer string            // the last line of a run that reached no server
	Source   string            // the file that the policy was read from
	Detail   func()            // prints more after the plan; may be nil
	Wrote    func(*apply.Plan) // called when credentials may have been written

	// Revokes is set if the run stopped before it applied anything, and would have revoked credentials.
	Revokes bool
}

// Check returns why a policy must not be applied: it must compile, and pass its tests and its audit. It adds to the request the streams
// and consumers that are named for adoption.
func Check(req *target.Request, adopt []string) (err error) {
	if err := apply.Compiles(req.Policy); err != nil {
		return err
	}
	if req.Adopt, err = target.Adopted(req.Policy, adopt, req.DeleteConsumers); err != nil {
		return err
	}
	if err := target.CheckRenew(req.Renew, req.Policy); err != nil {
		return err
	}
	if err := apply.CheckUsers(req.Policy); err != nil {
		return err
	}
	if err := apply.RunTests(req.Policy); err != nil {
		return err
	}
	return apply.Audit(req.Policy, req.Now())
}

// Run applies a policy that has passed Check. The plan is nil if none could be made.
func (p *Policy) Run(req target.Request) (*apply.Plan, error) {
	return run(p.Options, func(planOnly bool, confirmed *apply.Plan) (*apply.Plan, error) {
		req.PlanOnly = planOnly
		return p.attempt(req, confirmed)
	})
}

// attempt makes a plan and, unless the request is PlanOnly, applies it.
func (p *Policy) attempt(req target.Request, confirmed *apply.Plan) (*apply.Plan, error) {
	log := &logger{req: req, state: target.State{Home: p.Target.Home(), Policy: req.Policy.Name}, file: p.Source}
	req.Begins = log.begin
	rollout, err := p.Target.Plan(req)
	if err != nil {
		p.Revokes = DropsUsers(p.Target, req)
		return nil, err
	}
	defer rollout.Close()
	if err := cmp.Or(checkStillKept(req), target.CheckEnvironment(p.Target.Home(), req)); err != nil { // under the lock
		return nil, err
	}
	plan := rollout.Plan()
	log.plan = plan
	excuseRevert(plan, log.state, req.Policy)
	if p.Yes && !req.Force && !p.Plan {
		plan.LeaveStores(apply.Refused, apply.Deletes, apply.Widens, apply.Revokes)
	} else if !p.Plan {
		plan.LeaveStores(apply.Refused)
	}
	if confirmed == nil {
		p.Print(plan.Lines()...)
		if p.Detail != nil && plan.Pending() {
			p.Detail()
		}
	}
	if err := p.refusal(plan, confirmed, req); err != nil || plan.Pending() && req.PlanOnly {
		p.Revokes = plan.Revokes()
		if err == nil && p.Plan {
			err = drifted(plan)
		}
		return plan, err
	}
	p.Revokes = false
	err = p.carryOut(rollout, req, log.state)
	if !p.Plan {
		log.end(err)
	}
	return plan, cmp.Or(err, drifted(plan))
}

// carryOut applies a plan, if it has any work, and prints the outcome.
func (p *Policy) carryOut(rollout target.Rollout, req target.Request, state target.State) error {
	plan := rollout.Plan()
	if plan.Pending() {
		err := rollout.Apply()
		if err == nil && req.Offline { // the output is this run's only effect
			if err := effect.Before(req.Context); err != nil {
				return err
			}
		}
		p.Print(plan.Files(show.Name(string(req.Out)))...)
		p.Wrote(plan)
		if err != nil {
			return err
		}
	}
	shown := slices.Clone(plan.Items)
	err := rollout.Conclude()
	if err == nil && !p.Plan {
		err = state.Settle()
	}
	p.Print(plan.LinesSince(shown)...)
	if len(plan.With(apply.Unmet))+len(plan.Undone) == 0 && (drifted(plan) == nil || plan.Applied) {
		p.Print(plan.Outcome(p.NoServer))
	}
	return err
}

// excuseRevert drops the guards against slips, such as removing most users, if a run goes back to the previous policy.
func excuseRevert(plan *apply.Plan, state target.State, next *contract.Contract) {
	for at, item := range plan.Items {
		if item.Slip && state.Reverts(next) {
			plan.Items[at].Effect = apply.Note
		}
	}
}

// drifted fails if the target differs from what the policy has as found.
func drifted(plan *apply.Plan) error {
	names := plan.With(apply.Drift)
	if names == nil {
		return nil
	}
	return exit.Refused(fmt.Errorf("the target is not as found: %s", apply.Names(names)),
		"apply changes no such user: undo the edit, or make it in the policy too; cotalctl init --from writes the lines into a new file")
}

// checkStillKept refuses a stored policy that another run has replaced before this one got the target's lock. Applying it would undo that run.
func checkStillKept(req target.Request) error {
	if req.Kept == "" {
		return nil
	}
	text, err := source.ReadFileUpTo(req.Kept, policyfiles.MaxStored)
	if err == nil && !bytes.Equal(text, req.KeptText) {
		return exit.Refused(fmt.Errorf("another version of policy %s was applied while this command ran; nothing was changed", req.Policy.Name),
			"run it again")
	}
	return err
}

// refusal returns the reason why the plan must not be applied (exit code 3), or nil.
func (p *Policy) refusal(plan, confirmed *apply.Plan, req target.Request) error {
	const force = "add --force if you intend that"
	refused, repairs, deletes, widens := plan.With(apply.Refused), plan.With(apply.Repair), plan.With(apply.Deletes), plan.With(apply.Widens)
	unasked := harmsBeside(plan, req)
	switch {
	case confirmed != nil && !plan.Same(confirmed):
		return planChanged()
	case len(plan.Undone) > 0:
	case len(refused) > 0:
		return exit.Refused(fmt.Errorf("%s cannot be applied; nothing was changed", apply.Names(refused)), "the lines with ! say why")
	case p.Plan && len(repairs) > 0:
		return exit.Refused(fmt.Errorf("changed since the last apply: %s", apply.Names(repairs)), "run it without --plan to repair that")
	case !p.Plan && !req.Force && plan.CanWait() && len(plan.Obstacles()) > 0:
		return exit.Refused(fmt.Errorf("%w; nothing was changed", apply.InTheWay(plan.Obstacles())), apply.InTheWayHint)
	case p.Plan || !p.Yes:
	case len(unasked) > 0:
		return exit.Refused(fmt.Errorf("this run would also harm %s, which --delete does not name; nothing was changed", apply.Names(unasked)),
			"settle that first, with an apply without --delete")
	case req.Force:
	case slices.ContainsFunc(plan.Items, func(i apply.Item) bool { return i.Effect == apply.Revokes && i.Kind == apply.KindUser }):
		return exit.Refused(errors.New("an adopted login would be deleted with its password; nothing was changed"),
			"move its line outside the marks to keep it, or add --force")
	case len(plan.With(apply.Revokes)) > 0:
		return exit.Refused(errors.New("more than half of the users would be revoked; nothing was changed"), force)
	case len(widens) > 0:
		return exit.Refused(fmt.Errorf("the change widens access through %s; nothing was changed", apply.Names(widens)), force)
	case len(deletes) > 0:
		return exit.Refused(fmt.Errorf("the change of %s loses or repeats messages, or cannot be undone; nothing was changed", apply.Names(deletes)), force)
	}
	return nil
}

// harmsBeside names what a run would harm although it is only meant to finish a removal. apply prints that command with --force, and it
// may be pasted much later.
func harmsBeside(plan *apply.Plan, req target.Request) []string {
	finishes := req.Kept != "" && !req.Returning && len(req.Delete) > 0
	if !finishes {
		return nil
	}
	return slices.DeleteFunc(plan.With(apply.Deletes, apply.Widens, apply.Revokes), func(name string) bool {
		return slices.Contains(req.Delete, name)
	})
}

// DropsUsers reports whether the new policy lacks a user that the last applied one lists. It needs no plan.
func DropsUsers(into target.Target, req target.Request) bool {
	if req.Policy == nil || req.Policy.Users == nil {
		return false
	}
	listed := map[string]bool{}
	for _, u := range req.Policy.Users {
		listed[u.Name] = true
	}
	old, _ := target.State{Home: into.Home(), Policy: req.Policy.Name}.Applied() // nil if it cannot be read
	return old != nil && slices.ContainsFunc(contract.Renamed(old, req.Policy).Users, func(u contract.User) bool { return !listed[u.Name] })
}
