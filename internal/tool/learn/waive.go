package learn

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// waiverDays is how long a learned waiver lasts. The audit warns of one that lasts more than a year.
const waiverDays = 360

// waive asks about each new row that the audit would refuse, and gives it a waiver if the user agrees. apply accepts the row only then.
func (l *learner) waive() error {
	var rows []int
	for i, c := range l.result.Changes {
		if len(c.Path) == 3 && c.Path[2] == "rows" {
			rows = append(rows, i)
		}
	}
	if len(rows) == 0 || l.Now.IsZero() {
		return nil
	}
	findings, err := l.audit()
	if err != nil {
		return err
	}
	lines := map[string][]string{} // by file
	for _, f := range policyfiles.List(l.policy.Files) {
		lines[f.Label] = strings.SplitAfter(string(f.Data), "\n")
	}
	for _, i := range rows {
		row := &l.result.Changes[i]
		profile := l.policy.profile(row.Path[1])
		errors := slice.Filter(findings, func(f audit.Finding) bool {
			return f.Severity == audit.Error && f.Subject == profile.Name && strings.HasSuffix(f.Entry, operandOf(row.Value))
		})
		below := lines[profile.Pos.File][profile.Pos.Line-1:]
		at := slices.IndexFunc(below, func(line string) bool { return strings.Contains(line, row.Value) })
		if len(errors) == 0 || at < 0 || !l.mayWaive(profile.Name, row.Value, errors[0]) {
			continue
		}
		var waivers []string
		for _, code := range sorted.Set(slice.Map(errors, func(f audit.Finding) string { return f.Code })) {
			waivers = append(waivers, fmt.Sprintf("{code: %s, reason: the program needs it, until: %s}", code,
				l.Now.UTC().AddDate(0, 0, waiverDays).Format(time.DateOnly)))
		}
		waived := strings.TrimSuffix(row.Value, "}") + ", waivers: [" + strings.Join(waivers, ", ") + "]}"
		below[at], row.Value = strings.Replace(below[at], row.Value, waived, 1), waived
	}
	l.policy, err = Open(policyfiles.Rewrite(l.policy.Files, func(f policyfiles.File) []byte { return []byte(strings.Join(lines[f.Label], "")) }))
	return err
}

// operandOf returns the subject of a row such as {api: CONSUMER.CREATE.S.>}.
func operandOf(row string) string {
	_, operand, _ := strings.Cut(row, ": ")
	return strings.Trim(operand, `"'}`)
}

// mayWaive reports whether the user accepts a finding. Whoever has granted the acknowledgements of every consumer has accepted that one.
func (l *learner) mayWaive(profile, row string, f audit.Finding) bool {
	for q, answer := range l.answers {
		if q.Topic == Acks && q.Profile == profile && answer == Yes && strings.Contains(row, "$JS.ACK.") {
			return true
		}
	}
	p := l.programs[slices.IndexFunc(l.programs, func(p *program) bool { return p.Profile == profile })]
	return l.confirm(p, Waive, "needs the row %s, with which it %s. Waive that for a year?", row, f.Message)
}
