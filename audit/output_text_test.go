package audit

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

func TestText(t *testing.T) {
	r := sampleReport()
	r.Skipped, r.SkippedFiles, r.problems = 2, []string{"a.nk", "b.png"}, problem.Problems{{What: "x"}}
	r.Findings = append(r.Findings, Finding{Code: "A016", Severity: Note, Subject: "server", Entry: "y", Rows: []string{"R", "Q"},
		Cite: "J4", declaredBy: "ECHO"})
	r.sort()
	var b bytes.Buffer
	if err := r.Write(&b, Render{Verbose: true}); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(&b, r.Verdict(Render{}))
	want := `These files contain no users. Not everything could be checked, so this report is incomplete.
error   worker: m [A002]
  A002 worker: m
    entry    a
    cite     §2
error   worker: hears\u001b[2J <all> [A002]
  A002 worker: hears\u001b[2J <all>
    entry    b
    witness  b.c
    at       rows.yaml:3
    cite     §2
        do   do not
warning worker: m [A010]
  A010 worker: m
    cite     §3
note    worker: m [T100]
  T100 worker: m
    entry    z
    rows     R
    cite     §1
note    accepted risk ECHO: any poster can flood (bounded by a room) [A016, A100]
        rows Q, R
        who  server, worker
note    accepted risk OTHER: a server can answer late (bounded by one request) [A100]
        rows Q
        who  server
waived (1)
  A001 worker: m
    waived   until the move (until 2031-01-01)
skipped 2 files of unknown format: a.nk, b.png
checked 14 invariants, 1 profile, 4 entries, 1 file and 0 permission sets
failed: 2 errors, 1 warning, 3 notes; 1 waived; 1 could not be checked
`
	if diff := cmp.Diff(want, b.String()); diff != "" {
		t.Errorf("text (-want +got):\n%s", diff)
	}
}

// Notes are always counted, and shown on request or when they fail the audit.
func TestNotesAreCounted(t *testing.T) {
	r := &Report{Findings: []Finding{
		{Code: "A100", Severity: Note, Subject: "a", Rows: []string{"R"}, residuals: []string{"ECHO"}},
		{Code: "A016", Severity: Note, Subject: "a", Rows: []string{"R"}, declaredBy: "ECHO"},
		{Code: "A018", Severity: Note, Subject: "a", Rows: []string{"R"}, declaredBy: "ECHO"},
		{Code: "A046", Severity: Note, Subject: "k", Message: "has no scope"},
	}}
	for _, tt := range []struct {
		o     Render
		want  string
		shown bool
	}{
		{Render{}, "clean", false},
		{Render{FailOn: Warning}, "clean", false},
		{Render{Notes: true}, "clean", true},
		{Render{FailOn: Note}, "failed", true},
	} {
		var b bytes.Buffer
		if err := r.Write(&b, tt.o); err != nil {
			t.Fatal(err)
		}
		want := []any{tt.want + ": 0 errors, 0 warnings, 2 notes", tt.shown, tt.shown}
		got := []any{r.Verdict(tt.o), strings.Contains(b.String(), "[A046]"), strings.Contains(b.String(), "ECHO [A016, A018, A100]")}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.o, diff)
		}
	}
}

// The text report names each residual once and within the line width, however many rows and holders have it.
func TestResidualsAreShort(t *testing.T) {
	r := &Report{residuals: sampleResiduals}
	for n := range 300 {
		r.Findings = append(r.Findings, Finding{Code: "A100", Severity: Note, Subject: fmt.Sprintf("holder-%03d", n),
			Rows: []string{fmt.Sprintf("A-ROW-%d", n%30)}, residuals: []string{"ECHO"}})
	}
	var b bytes.Buffer
	if err := r.Write(&b, Render{Notes: true}); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for _, line := range lines {
		if len(line) > textWidth {
			t.Errorf("line of %d columns: %s", len(line), line)
		}
	}
	if strings.Count(b.String(), "ECHO") != 1 || !strings.Contains(b.String(), "and 18 more") || len(lines) > 14 ||
		!strings.Contains(b.String(), "and 288 more") || !strings.HasPrefix(lines[len(lines)-1], "Checked ") {
		t.Errorf("got %d lines:\n%s", len(lines), b.String())
	}
	b.Reset()
	if err := r.Write(&b, Render{Verbose: true}); err != nil || strings.Count(b.String(), "A-ROW-") != 30 {
		t.Errorf("verbose: want all 30 rows, got %v and\n%s", err, b.String())
	}
}
