package audit

import (
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// waiver is a waiver of the contract, with its row if it has one.
type waiver struct {
	*contract.Waiver
	row  *contract.Row
	used bool
}

// never is the Until of a permanent waiver. It sorts after every date.
const never = "never"

// term describes how long a waiver is valid.
func (w *Waiver) term() string {
	switch w.Until {
	case never:
		return "permanently"
	case "":
		return "for this change"
	}
	return "until " + w.Until
}

func waiversOf(c *contract.Contract) []*waiver {
	var out []*waiver
	for _, row := range c.Rows {
		for _, w := range row.Waivers {
			out = append(out, &waiver{Waiver: w, row: row})
		}
	}
	for _, w := range c.Waivers {
		out = append(out, &waiver{Waiver: w})
	}
	return out
}

// Waive marks the findings that the contract's waivers cover at cfg.Now, and reports waivers that are expired, unused or valid for too long. If
// cfg.Now is zero, no waiver applies. This package calls Waive on every report that it returns. Call it again after adding findings.
func (r *Report) Waive(cfg Config) {
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		return f.Code == checks.ExpiredWaiver || f.Code == checks.IdleWaiver || f.Code == checks.LongWaiver
	})
	for i := range r.Findings {
		r.Findings[i].Waived = nil
	}
	if cfg.Contract == nil || cfg.Now.IsZero() {
		return
	}
	waivers := waiversOf(cfg.Contract)
	if len(waivers) == 0 {
		return
	}
	rules := r.rulesByCode()
	for i := range r.Findings {
		f := &r.Findings[i]
		for _, w := range waivers {
			if !w.covers(f, rules[f.Code]) {
				continue
			}
			w.used = true
			until := w.Until.Format(time.DateOnly)
			if w.Forever {
				until = never
			}
			if !w.Expired(cfg.Now) && (f.Waived == nil || f.Waived.Until < until) {
				f.Waived = &Waiver{Reason: w.Reason, Until: until}
			}
		}
	}
	for _, w := range waivers {
		r.checkWaiver(cfg, w)
	}
	r.sort()
}

// covers reports whether the waiver applies to a finding. A waiver on a profile or resource covers only findings that have no row. It
// never covers a permission entry that is in a credential but that no row grants.
func (w *waiver) covers(f *Finding, rule Rule) bool {
	switch {
	case !rule.answersTo(w.Code) || !acceptable(f.Code):
		return false
	case w.row != nil:
		return slices.Contains(f.Rows, w.row.ID)
	}
	return len(f.Rows) == 0 && (f.Subject == w.About || f.profile == w.About) && (f.Entry == "" || !f.read)
}

// checkWaiver reports a waiver that is expired, unused or valid for too long. Only an audit of the whole contract can find unused ones.
func (r *Report) checkWaiver(cfg Config, w *waiver) {
	what := "the waiver of " + w.Code
	switch {
	case w.Expired(cfg.Now):
		if w.used || r.whole {
			r.aboutWaiver(checks.ExpiredWaiver, w, fmt.Sprintf("%s expired on %s: %s", what, w.Until.Format(time.DateOnly), w.Reason))
		}
		return
	case !r.whole:
		return
	case w.Until.After(cfg.Now.AddDate(1, 0, 0)):
		r.aboutWaiver(checks.LongWaiver, w, fmt.Sprintf("%s reaches to %s", what, w.Until.Format(time.DateOnly)))
	}
	rules := r.allRules()
	at := slices.IndexFunc(rules, func(rule Rule) bool { return rule.answersTo(w.Code) })
	switch {
	case w.used || !inJudgedTopology(cfg, w) || at >= 0 && needsFiles(w.Code):
	case !acceptable(w.Code):
		r.aboutWaiver(checks.IdleWaiver, w, fmt.Sprintf("%s holds for nothing: %s is not to be waived", what, w.Code))
	case at < 0:
		r.aboutWaiver(checks.IdleWaiver, w, what+" matches nothing: no rule of this audit has that code")
	default:
		r.aboutWaiver(checks.IdleWaiver, w, what+" matches no finding")
	}
}

// acceptable reports whether a waiver or baseline can cover a code. It cannot cover A013, or findings about waivers, baselines and a base.
func acceptable(code string) bool {
	return !slices.Contains([]string{checks.Unjudged, checks.ExpiredWaiver, checks.IdleWaiver, checks.StaleBaseline, checks.LongWaiver,
		checks.ChangedGuard, checks.BreaksBase, checks.FailedSelfTest}, code)
}

// needsFiles reports whether a check applies only to input files. An audit of a contract must not report a waiver of such a check as unused.
func needsFiles(code string) bool {
	c := checks.Lookup(code)
	return c.Code != "" && acceptable(code) && !c.Whole && (c.Set == nil && c.Samples == nil || c.FilesOnly)
}

// inJudgedTopology reports whether the waiver's row or invariant belongs to the audited topology.
func inJudgedTopology(cfg Config, w *waiver) bool {
	t, ok := cfg.Contract.Topology(cfg.Topology)
	if !ok || w.row != nil && !w.row.In(t.Name) {
		return false
	}
	return !slices.ContainsFunc(cfg.Contract.Invariants, func(inv *contract.Invariant) bool { return inv.Code == w.Code && !inv.In(t.Name) })
}

func (r *Report) aboutWaiver(code string, w *waiver, message string) {
	f := newFinding(nil, checks.Lookup(code).Complete(checks.Hit{Subject: w.About, Rows: []string{}, At: w.Pos, Says: message}))
	if w.row != nil {
		f.Subject, f.Rows = w.row.ID, []string{w.row.ID}
	}
	r.Findings = append(r.Findings, f)
}
