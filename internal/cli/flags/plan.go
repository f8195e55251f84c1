package flags

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// PlanFlags are shared by all commands that change a space.
type PlanFlags struct {
	Plan bool `help:"Print what would change and change nothing."`
	OutputFlag
}

// planDocument is the JSON form of a plan and its result.
type planDocument struct {
	*provision.Plan
	Applied bool     `json:"applied"`
	Servers []string `json:"servers"` // servers that got the change; empty if only the directory changed
}

// Finish is CarryOut for a change that repairs drift from the contract. With --plan, drift gives exit code 3.
func (f PlanFlags) Finish(a *app.App, change *space.Change, err error) error {
	if err := f.CarryOut(a, change, err); err != nil || !f.Plan {
		return err
	}
	if drift := change.Plan.Drift(); drift > 0 {
		return exit.Refused(fmt.Errorf("%d of %d differ from the contract", drift, len(change.Plan.Actions)), "run it without --plan to repair them")
	}
	return nil
}

// CarryOut prints the plan of a change. It also applies it, unless --plan is given or an action is refused.
func (f PlanFlags) CarryOut(a *app.App, change *space.Change, err error) error {
	if err != nil {
		return err
	}
	refusal := change.Plan.Refused()
	if f.Plan || len(refusal) > 0 {
		if err := f.print(a.Stdout, planDocument{change.Plan, false, []string{}}); err != nil {
			return err
		}
		if len(refusal) > 0 {
			return exit.Refused(&provision.RefusedError{Actions: refusal}, "fix the cause shown on each refused line, then run it again")
		}
		return nil
	}
	if err := change.Apply(); err != nil {
		return err
	}
	return f.print(a.Stdout, planDocument{change.Plan, true, append([]string{}, change.Told()...)})
}

func (f PlanFlags) print(w io.Writer, plan planDocument) error {
	if f.JSON() {
		return app.WriteJSON(w, plan)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	count := map[string]int{}
	for _, act := range plan.Actions {
		count[act.Action]++
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", act.Action, act.Kind, act.Name, act.Reason)
		for _, d := range act.Diff {
			fmt.Fprintf(tw, "\t\t  %s\n", d) // no trailing tab, so a long line widens no column
		}
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	verb := "planned"
	if plan.Applied {
		verb = "applied"
	}
	of := "system account"
	if plan.Space != "" {
		of = "space " + plan.Space
	}
	fmt.Fprintf(w, "%s: %s %s", of, textfmt.Count(len(plan.Actions), "action"), verb)
	for _, k := range sorted.Keys(count) {
		fmt.Fprintf(w, ", %d %s", count[k], k)
	}
	fmt.Fprintln(w)
	switch {
	case !plan.Applied:
	case len(plan.Servers) == 0:
		fmt.Fprintln(w, "The change is saved in the directory. No running server has it yet.")
	default:
		fmt.Fprintf(w, "applied on %s\n", strings.Join(plan.Servers, ", "))
	}
	return nil
}

// Rollout returns how a run with these flags prints and asks. With -o json it prints nothing: the command writes the plan at its end.
func (f PlanFlags) Rollout(a *app.App, yes bool, question string) rollout.Options {
	return rollout.Options{Plan: f.Plan, Yes: yes,
		Confirm: func(plan []string) error { return app.AskYes(a, question, plan, !f.JSON()) },
		Print: func(lines ...string) {
			if !f.JSON() {
				app.PrintLines(a.Stdout, lines...)
			}
		}}
}
