package apply

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Flags say how far the user lets a run go.
type Flags struct {
	Plan bool // only show the plan
	Yes  bool // ask no question
	Consent

	Confirmed *Plan // the plan that the user has agreed to on a terminal, or nil
	// Finishes are the leftovers that a run is only meant to delete. apply prints that command with --force, and it may be pasted much later.
	Finishes []string
	Whole    bool // the target cannot stop between phases
}

// Verdict is what becomes of a plan.
type Verdict struct {
	Through Phase  // the last phase that runs, or 0
	Ask     bool   // only after the user has agreed
	Reason  Reason // why not all phases run, or ""
	Items   []Item // what the reason is about
}

// Reason is why a run refuses a plan or a part of it.
type Reason string

// The reasons.
const (
	Outdated   Reason = "outdated"   // it is not the plan that was confirmed
	Impossible Reason = "impossible" // a server or the target would refuse it
	Drifted    Reason = "drifted"    // somebody has changed the target
	Obstructed Reason = "obstructed" // see [Plan.Obstacles]
	Unrelated  Reason = "unrelated"  // a harm beside [Flags.Finishes]
	Harmful    Reason = "harmful"
)

// Decide returns the verdict on a plan whose harms have their names. The first row of its table that has an item gives the reason.
func Decide(p *Plan, f Flags) Verdict {
	if f.Confirmed != nil && !p.Same(f.Confirmed) {
		return Verdict{Reason: Outdated}
	}
	having := func(fits func(Item) bool) []Item { return slice.Filter(p.Items, fits) }
	unattended := f.Yes && !f.Plan
	table := []struct {
		applies bool
		reason  Reason
		items   []Item
	}{
		{true, Impossible, having(func(i Item) bool { return i.Effect == Refused })},
		{f.Plan, Drifted, having(func(i Item) bool { return i.Effect == Repair })},
		{!f.Plan && !f.Force && p.CanWait(), Obstructed, p.Obstacles()},
		{unattended && f.Finishes != nil, Unrelated, having(func(i Item) bool { return i.NeedsForce() && !slices.Contains(f.Finishes, i.Name) })},
		{unattended, Harmful, having(func(i Item) bool { return !f.Covers(i) })},
	}
	v := Verdict{Through: StorePhase}
	for _, row := range slices.Backward(table) {
		if row.applies && len(row.items) > 0 {
			v = Verdict{Through: min(v.Through, p.runsBeside(row.items, f)), Reason: row.reason, Items: row.items}
		}
	}
	if f.Plan {
		v.Through = 0
	}
	v.Ask = v.Through > 0 && !f.Yes && f.Confirmed == nil && p.Pending()
	return v
}

// runsBeside returns the last phase that can run although some items are refused, or 0. Taking access away waits for no store and no
// backlog. But the changes of stores depend on each other, and so do the grants.
func (p *Plan) runsBeside(refused []Item, f Flags) Phase {
	ofAccess := func(i Item) bool { return !i.AboutStore() && !i.OfGrants }
	in := func(phase Phase) func(Item) bool { return func(i Item) bool { return i.Phase() == phase } }
	switch {
	case f.Whole || !p.Urgent() || slices.ContainsFunc(refused, ofAccess):
		return 0
	case !slices.ContainsFunc(refused, in(GrantPhase)) && !p.GrantsNeedStores:
		return GrantPhase
	case slices.ContainsFunc(p.Items, in(RevokePhase)):
		return RevokePhase
	}
	return 0
}

// SkipStores notes that the run leaves out the changes of stores and consumers.
func (p *Plan) SkipStores() {
	for _, item := range p.Items {
		if item.Work() && item.Phase() == StorePhase {
			p.Undone = slice.AppendNew(p.Undone, item.Name)
		}
	}
}

// Err returns the refusal with exit code 3, or nil. done says what the run has changed.
func (v Verdict) Err(done string) error {
	names := namesOf(v.Items)
	refuse := func(why error, hint string) error { return exit.Refused(fmt.Errorf("%w; %s", why, done), hint) }
	switch v.Reason {
	case Outdated:
		return refuse(errors.New("the plan changed while waiting for your confirmation"), "run it again to see the new plan")
	case Impossible:
		return refuse(fmt.Errorf("%s cannot be applied", names), "the lines with ! say why")
	case Drifted:
		if slices.ContainsFunc(v.Items, func(i Item) bool { return i.Foreign }) {
			return exit.Refused(errors.New("a server lacks the policy, and may belong to another deployment"),
				"check --server; only if it is right, run this without --plan")
		}
		return exit.Refused(fmt.Errorf("changed since the last apply: %s", names), "run it without --plan to repair that")
	case Obstructed:
		return refuse(InTheWay(v.Items), InTheWayHint)
	case Unrelated:
		return refuse(fmt.Errorf("this run would also harm %s, which --delete does not name", names), "settle that first, with an apply without --delete")
	case Harmful:
		deletesLogin := func(i Item) bool { return i.Effect == Revokes && i.Kind == KindUser }
		if at := slices.IndexFunc(v.Items, deletesLogin); at >= 0 {
			return refuse(firstHarm(slices.Concat(v.Items[at:], v.Items[:at])), "move its line outside the marks to keep it, or add --force")
		}
		return refuse(firstHarm(v.Items), "add --force if you intend that")
	}
	return nil
}

// NothingChanged is for [Verdict.Err].
const NothingChanged = "nothing was changed"
