package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
)

// byResidual groups findings by residual (a risk that the contract accepts), most severe first. All residuals of a row share one finding.
// In the group of a residual that lacks the key "warn", that finding is lowered to a note.
func (r *Report) byResidual() map[string][]*Finding {
	by := map[string][]*Finding{}
	for _, f := range r.filter(func(f *Finding) bool { return f.Counts() && f.declared() }) {
		for _, id := range append(strings.Fields(f.declaredBy), f.residuals...) {
			own := *f
			if residual := r.residuals[id]; residual != nil && len(residual.Warn) == 0 {
				own.Severity = Note
			}
			by[id] = append(by[id], &own)
		}
	}
	return by
}

// residuals prints each risk that the contract accepts once, with its rows and users.
func (t *textWriter) residuals(r *Report) {
	by := r.byResidual()
	ids := sorted.Keys(by)
	slices.SortStableFunc(ids, func(a, b string) int { return rank(by[a][0].Severity) - rank(by[b][0].Severity) })
	for _, id := range ids {
		var codes, rows, holders []string
		files := map[string]bool{}
		for _, f := range by[id] {
			codes, rows, holders = deputy.Union(codes, f.Code), deputy.Union(rows, f.Rows...), deputy.Union(holders, f.Subject)
			for _, file := range f.Also {
				files[file] = true
			}
		}
		held := textfmt.Some(holders, t.most(maxNames))
		if len(files) > 0 {
			held += " and in " + textfmt.Count(len(files), "more file")
		}
		text := id // a report built by a caller has no residuals
		if residual := r.residuals[id]; residual != nil {
			text = checks.ResidualText(residual)
		}
		if severity := by[id][0].Severity; severity != Note || t.notes() {
			t.heading(severity, "accepted risk "+text+" ["+strings.Join(codes, ", ")+"]")
			t.field("rows", textfmt.Some(rows, t.most(maxNames)))
			t.field("who", held)
		}
	}
}

func (r *Report) waived() []*Finding {
	return r.filter(func(f *Finding) bool { return f.Waived != nil })
}

func (r *Report) baselined() []*Finding {
	return r.filter(func(f *Finding) bool { return f.Baselined && f.Waived == nil })
}

// accepted lists waived and baselined findings. It lists baselined ones only with -v, because a baseline is meant to show only new ones.
func (t *textWriter) accepted(r *Report) {
	waived := r.waived()
	known := r.baselined()
	ofAdmin := func(f *Finding) bool { return f.ofAdmin && !t.Verbose }
	if admins := slice.Filter(waived, ofAdmin); admins != nil {
		t.line("", "  ", "accepted as administrators: "+t.who(admins, maxNames))
		waived = slices.DeleteFunc(waived, ofAdmin)
	}
	if len(waived) > 0 {
		fmt.Fprintf(t, "waived (%d)\n", len(waived))
	}
	for i, f := range waived {
		if i >= t.most(maxNames) && !f.isChange() {
			continue
		}
		if i > 0 && !t.Verbose && *f.Waived == *waived[i-1].Waived && f.at() == waived[i-1].at() {
			fmt.Fprintf(t, "  %s %s: %s (same waiver)\n", f.Code, clean(f.Subject), clean(f.Message))
		} else {
			t.finding(f)
		}
	}
	if len(known) == 0 || !t.Verbose {
		return
	}
	fmt.Fprintf(t, "baseline (%d): these findings are known and do not fail the audit\n", len(known))
	for _, f := range known {
		fmt.Fprintf(t, "  %s %s: %s\n", f.Code, clean(f.Subject), clean(cmp.Or(f.Entry, f.Message)))
	}
}
