package rollout

import (
	"bytes"
	"cmp"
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
	// Verdict is that on the last plan.
	Verdict apply.Verdict

	inForce []byte // the policy that a plan started from, of which only the revocations may run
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
		plan, err := p.attempt(req, confirmed)
		if err != nil && plan != nil && p.Verdict.Through == apply.RevokePhase {
			err = p.removeLeavers(req, plan)
		}
		return plan, err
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
	excuseSlips(plan, log.state, req)
	p.Revokes = plan.Revokes()
	change := Change{Plan: plan}
	change.Show = func(v apply.Verdict) error {
		if confirmed == nil {
			p.show(plan, v)
		}
		return nil
	}
	change.Execute = func() error {
		p.Revokes = false
		err := p.carryOut(rollout, req, log.state)
		log.end(err)
		return err
	}
	p.Verdict, err = Drive(change, p.flags(req, confirmed))
	if p.Verdict.Through == apply.RevokePhase {
		p.inForce, _ = log.state.AppliedText() // the plan has read it
	}
	if err != nil || p.Verdict.Ask {
		return plan, err
	}
	if p.Plan && !plan.Pending() { // it still checks the servers
		err = p.carryOut(rollout, req, log.state)
	}
	return plan, cmp.Or(err, drifted(plan))
}

func (p *Policy) flags(req target.Request, confirmed *apply.Plan) apply.Flags {
	flags := apply.Flags{Plan: p.Plan, Yes: p.Yes, Consent: apply.Consent{Force: req.Force, Only: req.ForceOnly}, Confirmed: confirmed}
	if req.Kept != "" && !req.Returning && len(req.Delete) > 0 {
		flags.Finishes = req.Delete
	}
	return flags
}

func (p *Policy) show(plan *apply.Plan, v apply.Verdict) {
	p.Print(plan.Lines()...)
	if p.Detail != nil && plan.Pending() {
		p.Detail()
	}
	if v.Ask && v.Through == apply.RevokePhase {
		p.Print("only the removal of users can be applied")
	}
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
	finished := err == nil || plan.Applied && !req.Returning // a repeated --previous must lead to the same policy
	if finished && !p.Plan && !req.KeepsPrevious() {
		err = cmp.Or(err, state.Settle())
	}
	p.Print(plan.LinesSince(shown)...)
	if len(plan.With(apply.Unmet))+len(plan.Undone) == 0 && (drifted(plan) == nil || plan.Applied) {
		p.Print(plan.Outcome(p.NoServer))
	}
	return err
}

// excuseSlips drops the guards against slips, such as removing most users, if a run goes back to the previous policy, or is a part of a
// plan that has passed them.
func excuseSlips(plan *apply.Plan, state target.State, req target.Request) {
	for at, item := range plan.Items {
		if item.Slip && (req.Interim || state.Reverts(req.Policy)) {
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
