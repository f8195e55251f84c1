package probe

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// How many disagreements, and how many names in one line, the short form prints.
const shortList, shortLine = 10, 3

// Write prints the report. verbose prints every item, and how each residual was shown.
func (r *Report) Write(w io.Writer, verbose bool) {
	t := text{w, verbose}
	t.disagreements(r.Disagreements)
	t.line("%d allowed, %d refused", r.Allowed, r.Refused)
	if e := r.Effects; e != (Effects{}) {
		t.line("effects seen: %d delivered, %d stored, %s done", e.Delivered, e.Stored, textfmt.Count(e.Requests, "API request"))
	}
	possible := t.residuals(r.Residuals)
	for _, o := range r.NotTried {
		t.list("not tried: "+o.What, o.Of)
	}
	partial := ""
	if !r.Complete {
		partial = "partial: "
	}
	t.line("%sprobed %d operations, %d disagreements, %d residuals", partial, r.Operations, len(r.Disagreements), possible)
}

type text struct {
	io.Writer
	verbose bool
}

// line prints one line. Subjects may come from a server, so control characters are replaced.
func (t text) line(format string, args ...any) {
	fmt.Fprintln(t, strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, fmt.Sprintf(format, args...)))
}

func (t text) list(title string, items []string) {
	if !t.verbose && len(items) > 0 {
		t.line("%s: %s", title, textfmt.Some(items, shortLine))
		return
	}
	t.line("%s", title)
	for _, item := range items {
		t.line("  %s", item)
	}
}

func (t text) disagreements(all []Disagreement) {
	for i, d := range all {
		if i == shortList && !t.verbose {
			t.line("and %d more; -v lists them", len(all)-i)
			return
		}
		if d.Server != "" {
			d.User += " on " + d.Server
		}
		if len(d.Rows) > 0 {
			d.Expected += " (row " + textfmt.Some(d.Rows, shortLine) + ")"
		}
		t.line("%s: %s: %s, expected %s", d.User, d.Operation, d.Got, d.Expected)
	}
}

// residuals prints the residuals and returns how many were reproduced.
func (t text) residuals(all []Residual) int {
	var shown, failed, untried []string
	for _, r := range all {
		switch {
		case r.Possible && t.verbose:
			shown = append(shown, r.evidence())
		case r.Possible:
			shown = append(shown, r.ID)
		case r.Tried:
			failed = append(failed, r.ID)
		default:
			untried = append(untried, r.ID)
		}
	}
	titles := []string{"residuals shown possible", "residuals tried without effect", "residuals not tried"}
	for i, ids := range [][]string{shown, failed, untried} {
		if len(ids) > 0 {
			t.list(fmt.Sprintf("%s (%d)", titles[i], len(ids)), ids)
		}
	}
	if len(shown) > 0 {
		t.line("a residual is a known risk that permissions cannot remove, not a failure; see cotalctl explain probe")
	}
	return len(shown)
}

func (r Residual) evidence() string {
	parts := slice.Map(sorted.Keys(r.Shown), func(action string) string { return action + " by " + r.Shown[action] })
	if len(r.NotShown) > 0 {
		parts = append(parts, "not shown: "+strings.Join(r.NotShown, ", "))
	}
	return r.ID + ": " + strings.Join(parts, "; ")
}
