package audit

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
)

// This file keeps a baseline valid when a contract says the same in another way.

// markReplaced marks the findings of invariants that have replaced others, if the baseline knows the permission under an earlier code. One
// invariant may have become the owners of several stores, so an entry is not used up. The built-in owners also forbid actions that only
// general checks used to report, so for them any code counts.
func (r *Report) markReplaced(b *Baseline, left []int) {
	rules := r.rulesByCode()
	byPermission := map[known][]int{}
	for i, e := range b.entries {
		e.Code = ""
		byPermission[e.known] = append(byPermission[e.known], i)
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		rule := rules[f.Code]
		converted := rule.Page != "" && f.Entry != "" && (rule.Kind == KindOwners || rule.Was != "")
		if rule.Was == "" && !converted {
			continue
		}
		key := f.known(b.dir)
		key.Code = ""
		for _, i := range byPermission[key] {
			e := &b.entries[i]
			if e.Code == f.Code || rank(e.Severity) > rank(f.Severity) || !f.within(e) {
				continue
			}
			if rule.answersTo(e.Code) {
				left[i] = 0
			} else if !converted {
				continue
			}
			f.Baselined = f.Waived == nil
		}
	}
}

// markDuties marks the accepted risks of a duty row. There is one such finding for each row, and a duty may have replaced several rows.
func (r *Report) markDuties(b *Baseline, left []int) {
	isDuty := func(id string) bool { return r.rows[id] != nil && r.rows[id].Duty != "" }
	for i := range r.Findings {
		f := &r.Findings[i]
		if !f.declared() || !slices.ContainsFunc(f.Rows, isDuty) {
			continue
		}
		key := f.known(b.dir)
		for i, e := range b.entries {
			if !r.mayBeReplaced(e.known, f) {
				continue
			}
			e.Entry, e.About = key.Entry, key.About
			if (left[i] > 0 || f.shared()) && e.known == key && e.Severity == f.Severity {
				left[i] = 0
				f.Baselined = f.Waived == nil
			}
		}
	}
}

// mayBeReplaced reports whether an entry of a baseline can be about a row whose grants the duty of a finding has taken over.
func (r *Report) mayBeReplaced(e known, f *Finding) bool {
	if f.shared() { // the entry names only its rows
		return !slices.ContainsFunc(strings.Split(e.About, ", "), func(id string) bool { return r.rows[id] != nil && r.rows[id].Duty == "" })
	}
	if f.owner == nil || f.owner.holder == nil {
		return false
	}
	for g := range f.owner.holder.Written() {
		if f.stable(string(g.Pattern)) == e.Entry {
			return true
		}
	}
	return false
}

// markLifetimes marks what a built-in invariant says about a lifetime, if the baseline knows that lifetime from a general check.
func (r *Report) markLifetimes() {
	accepted := map[*owner]bool{}
	for _, f := range r.filter(func(f *Finding) bool { return f.Baselined && f.read && f.owner != nil }) {
		accepted[f.owner] = accepted[f.owner] || f.Code == checks.NeverExpires || f.Code == checks.LongLived
	}
	rules := r.rulesByCode()
	for i := range r.Findings {
		f := &r.Findings[i]
		if rule := rules[f.Code]; accepted[f.owner] && rule.Kind == KindLifetime && rule.Page != "" {
			f.Baselined = f.Waived == nil
		}
	}
}
