package audit

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var sampleResiduals = map[string]*contract.Residual{
	"ECHO":  {ID: "ECHO", Who: "any poster", Can: "flood", Bound: "a room"},
	"OTHER": {ID: "OTHER", Who: "a server", Can: "answer late", Bound: "one request"},
}

func sampleReport() *Report {
	r := &Report{Schema: Schema, Findings: []Finding{
		{Code: "A100", Severity: Note, Subject: "worker", Entry: "x", Rows: []string{"R"}, Cite: "§1",
			Message: "ECHO: any poster can flood (bounded by a room)", residuals: []string{"ECHO"}},
		{Code: "A100", Severity: Note, Subject: "server", Entry: "y", Rows: []string{"Q"}, Cite: "§1", Message: "ECHO, OTHER",
			residuals: []string{"ECHO", "OTHER"}},
		{Code: "T100", Severity: Note, Subject: "worker", Entry: "z", Rows: []string{"R"}, Cite: "§1", Message: "m"},
		{Code: "A002", Severity: Error, Subject: "worker", Entry: "b", Rows: []string{}, Cite: "§2", Message: "hears\x1b[2J <all>",
			Witness: "b.c", File: "rows.yaml", Line: 3, Hint: "do not"},
		{Code: "A001", Severity: Error, Subject: "worker", Entry: "", Rows: []string{}, Cite: "§2", Message: "m",
			Waived: &Waiver{Reason: "until the move", Until: "2031-01-01"}},
		{Code: "A002", Severity: Error, Subject: "worker", Entry: "a", Rows: []string{}, Cite: "§2", Message: "m"},
		{Code: "A010", Severity: Warning, Subject: "worker", Rows: []string{}, Cite: "§3", Message: "m"},
	}, Deputies: []Deputy{}, Checked: Checked{Invariants: 14, Profiles: 1, Entries: 4, Files: 1}, SkippedFiles: []string{},
		residuals: sampleResiduals}
	return ownCauses(r)
}

// ownCauses makes each finding its own cause, and sorts the report.
func ownCauses(r *Report) *Report {
	for i := range r.Findings {
		r.Findings[i].Cause = r.Findings[i].Code
	}
	r.sort()
	return r
}

func TestOrderAndErrors(t *testing.T) {
	r := sampleReport()
	var got []string
	for _, f := range r.Findings {
		got = append(got, strings.TrimSpace(f.Code+" "+f.Entry))
	}
	if diff := cmp.Diff([]string{"A001", "A002 a", "A002 b", "A010", "A100 y", "A100 x", "T100 z"}, got); diff != "" {
		t.Errorf("order (-want +got):\n%s", diff)
	}
	if r.Errors() != 2 {
		t.Errorf("errors: got %d, want 2 that are not waived", r.Errors())
	}
}
