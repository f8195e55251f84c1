package cutover

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Write prints the report. verbose lists every overlap with an example subject.
func (r *Report) Write(w io.Writer, verbose bool) {
	fmt.Fprintf(w, "%s to %s, space %s (%s): %s\n", r.From, r.To, r.Space, r.Topology,
		map[string]string{InPlace: "cutover in place", Beside: "a new space beside the old one", "": "no old credential is for this space"}[r.Cut])
	if r.Assumed {
		fmt.Fprintln(w, "no space directory: assuming one operator, and that each space has its own account")
	}
	count, failed := map[string]int{}, 0
	for _, c := range r.Credentials {
		count[c.Class]++
		failed += min(1, len(c.Errors))
		fmt.Fprintf(w, "%s: %s\n", c.File, c.summary())
		c.writeErrors(w, verbose)
	}
	r.writeNotes(w, verbose)
	for _, account := range r.Mixed {
		fmt.Fprintf(w, "account %s has both old and new credentials\n", account)
	}
	if len(r.Skipped) > 0 {
		fmt.Fprintf(w, "skipped, because the format is unknown: %s\n", textfmt.Some(r.Skipped, 3))
	}
	if len(r.NotTried) > 0 {
		fmt.Fprintf(w, "not tried: %s\n", textfmt.Some(r.NotTried, 3))
	}
	for _, d := range r.Disagreements {
		fmt.Fprintf(w, "disagreement: %s\n", d)
	}
	fmt.Fprintf(w, "%s on %s, %s\n", textfmt.Count(r.Operations, "operation"),
		map[bool]string{true: "the running servers", false: "a temporary broker"}[r.Live],
		textfmt.Count(len(r.Disagreements), "disagreement"))
	fmt.Fprintf(w, "%d old, %d new, %d both, %d unknown; %d with errors (%s)\n",
		count[Old], count[New], count[Both], count[Unknown], failed, r.Cite)
	if slices.ContainsFunc(r.Credentials, func(c *Credential) bool { return c.Advice != "" }) {
		fmt.Fprintln(w, "cotalctl cutover plan lists the steps of the cutover")
	}
}

func (c *Credential) summary() string {
	what := strings.TrimSpace(c.Class+" "+strings.Join(c.Profiles, " or ")) + " (" + strings.Join(c.Of, ", ") + ")"
	switch c.Class {
	case Both:
		what = strings.Join(c.Profiles, " or ") + ", fits both contracts"
	case Unknown:
		what = "unknown, " + c.Why
	}
	if c.user.Server != nil {
		what = c.User + ": " + what
	}
	switch {
	case c.Place == Foreign:
		what += "; belongs to another operator or directory, account " + c.Account
	case c.Place == System:
		what += "; in the system account"
	case c.Ended != "":
		what += "; " + c.Ended
	case c.Place == Beside:
		what += "; in another account, reaches nothing"
	case c.ops != nil && len(c.Errors) == 0:
		what += "; its permissions reach no plane or host-only store"
	}
	return strings.TrimSuffix(what+"; "+c.Advice, "; ")
}

func (c *Credential) writeErrors(w io.Writer, verbose bool) {
	verbs := map[string]string{"publish": "publishes to", "subscribe": "subscribes to", howAPI: "uses the API of"}
	for rest := slices.Clone(c.Errors); len(rest) > 0; {
		first, names := rest[0], []string(nil)
		rest = slices.DeleteFunc(rest, func(o *Overlap) bool {
			alike := o == first || !verbose && o.Kind == first.Kind && o.How == first.How
			if alike {
				names = append(names, o.Name)
			}
			return alike
		})
		fmt.Fprintf(w, "  error: %s %s (%s), for example %s\n",
			verbs[first.How], textfmt.Count(len(names), first.Kind), textfmt.Some(names, 3), first.op.Subject)
	}
}

// writeNotes prints each note once. Credentials without errors come first, because a note is their only finding.
func (r *Report) writeNotes(w io.Writer, verbose bool) {
	var order []string
	lines := map[string][]string{}
	byErrors := func(a, b *Credential) int { return len(a.Errors) - len(b.Errors) }
	for _, c := range slices.SortedStableFunc(slices.Values(r.Credentials), byErrors) {
		for _, n := range c.Notes {
			if lines[n.Says] == nil {
				order = append(order, n.Says)
			}
			lines[n.Says] = append(lines[n.Says], c.File+": "+n.Witness)
		}
	}
	for _, says := range order {
		shown := lines[says]
		if !verbose && len(shown) > 1 {
			shown = []string{fmt.Sprintf("%s (and %d more)", shown[0], len(shown)-1)}
		}
		fmt.Fprintf(w, "note: %s\n  %s\n", says, strings.Join(shown, "\n  "))
	}
}

// Write prints the steps, with the commands of those that are not done.
func (p *Plan) Write(w io.Writer) {
	how := InPlace
	if p.Cut == Beside {
		how = "beside " + p.OldSpace
	}
	fmt.Fprintf(w, "%s to %s, space %s, %s\n", p.From, p.To, p.Space, how)
	for i, step := range p.Steps {
		fmt.Fprintf(w, "%d. %s: %s\n", i+1, step.Name, step.State)
		for _, item := range step.Items {
			fmt.Fprintf(w, "   %s\n", item)
		}
		for _, command := range step.Commands {
			fmt.Fprintf(w, "     %s\n", command)
		}
	}
	if p.Verified {
		fmt.Fprintln(w, "the cutover is done: every server refuses the old credentials; skip those that you have already minted")
	}
}
