package flags

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// PlanFlags are shared by all commands that change a space.
type PlanFlags struct {
	Plan bool `help:"Print what would change and change nothing."`
	OutputFlag
}

// planDocument is the JSON form of a plan and its result.
type planDocument jobs.Outcome

// Changer returns how the flags let a change go, and prints its outcome.
func (f PlanFlags) Changer(a *app.App) jobs.Changer {
	return jobs.Changer{Context: a.Ctx, PlanOnly: f.Plan, Offline: a.Given["offline"],
		Show: func(o jobs.Outcome) error { return f.print(a, planDocument(o)) }}
}

// Finish is [jobs.Changer.Repair] for the results of a function that plans.
func (f PlanFlags) Finish(a *app.App, change *space.Change, err error) error {
	if err != nil {
		return err
	}
	return f.Changer(a).Repair(change)
}

// CarryOut is [jobs.Changer.CarryOut] for the results of a function that plans.
func (f PlanFlags) CarryOut(a *app.App, change *space.Change, err error) error {
	if err != nil {
		return err
	}
	return f.Changer(a).CarryOut(change)
}

func (f PlanFlags) print(a *app.App, plan planDocument) error {
	w := a.Stdout
	if f.JSON() {
		return app.WriteJSON(w, plan)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, act := range plan.listed() {
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", act.Action, act.Kind, textfmt.Escape(act.Name), textfmt.Escape(act.Reason))
		for _, d := range act.Diff {
			fmt.Fprintf(tw, "\t\t  %s\n", textfmt.Escape(d)) // no trailing tab, so a long line widens no column
		}
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	apply.Write(a.Screen(), apply.Describe(plan.Items).Lines()...)
	apply.Write(a.Screen(), (&apply.Plan{Reissue: plan.Reissue}).Users()...)
	of := "system account"
	if plan.Space != "" {
		of = "space " + plan.Space
	}
	fmt.Fprintf(w, "%s: %s\n", of, plan.summary())
	switch {
	case !plan.Applied, plan.Pending() == 0 && len(plan.Servers) == 0:
	case len(plan.Servers) == 0:
		fmt.Fprintln(w, "The change is saved in the directory. No running server has it yet.")
	default:
		fmt.Fprintf(w, "applied on %s\n", strings.Join(plan.Servers, ", "))
	}
	return nil
}

// listed returns the actions to print one by one. It omits unchanged resources, and the parts of a space that has just been created, unless
// the action has a reason or a diff to show.
func (p planDocument) listed() []provision.Action {
	newSpace := p.Applied && slices.ContainsFunc(p.Actions, func(a provision.Action) bool { return a.Kind == provision.KindAccount }) &&
		!slices.ContainsFunc(p.Actions, func(a provision.Action) bool { return a.Action != provision.Create })
	return slices.DeleteFunc(slices.Clone(p.Actions), func(a provision.Action) bool {
		return (newSpace || a.Action == provision.None) && a.Reason == "" && len(a.Diff) == 0
	})
}

// summary counts the actions by kind: "created 2 streams, 1 bucket; 30 unchanged".
func (p planDocument) summary() string {
	var parts []string
	for _, verb := range []string{provision.Create, provision.Update, provision.Delete, provision.Refuse} {
		var kinds []string
		count := map[string]int{}
		for _, a := range p.Actions {
			if kind := cmp.Or(kindNouns[a.Kind], a.Kind); a.Action == verb {
				kinds, count[kind] = slice.AppendNew(kinds, kind), count[kind]+1
			}
		}
		what := strings.Join(slice.Map(kinds, func(kind string) string { return textfmt.Count(count[kind], kind) }), ", ")
		switch {
		case what == "":
		case p.Applied || verb == provision.Refuse:
			parts = append(parts, verb+"d "+what)
		default:
			parts = append(parts, "would "+verb+" "+what)
		}
	}
	if len(parts) == 0 {
		return "nothing to change"
	}
	if n := len(p.Actions) - p.Pending() - len(p.Refused()); n > 0 {
		parts = append(parts, fmt.Sprintf("%d unchanged", n))
	}
	return strings.Join(parts, "; ")
}

var kindNouns = map[string]string{provision.KindKV: "bucket", provision.KindConfig: "configuration file"}

// Rollout says how a rollout prints its plan and asks for confirmation. With -o json it prints nothing; the command writes the JSON last.
func (f PlanFlags) Rollout(a *app.App, yes bool, question string) rollout.Options {
	return rollout.Options{Plan: f.Plan, Yes: yes,
		Confirm: func(plan []string) error { return app.AskYes(a, question, plan, !f.JSON()) },
		Print: func(lines ...string) {
			if !f.JSON() {
				apply.Write(a.Screen(), lines...)
			}
		}}
}
