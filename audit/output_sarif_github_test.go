package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// writtenRun is like sarifOf without the schema check, which is slow on large logs.
func writtenRun(t *testing.T, r *Report, o Render) sarifRun {
	t.Helper()
	o.Format = FormatSARIF
	var b bytes.Buffer
	if err := r.Write(&b, o); err != nil {
		t.Fatal(err)
	}
	var log sarifLog
	if err := json.Unmarshal(b.Bytes(), &log); err != nil {
		t.Fatal(err)
	}
	return log.Runs[0]
}

func TestSARIFLineHash(t *testing.T) {
	t.Parallel()
	r := &Report{}
	for i, entry := range []string{"a", "a", "a", "b"} { // three share a fingerprint; the witness only labels them
		r.Findings = append(r.Findings, Finding{Code: "A004", Severity: Error, Entry: entry, File: "f", Line: i + 1, Witness: fmt.Sprint(i)})
	}
	hashes := func() map[string]string {
		out := map[string]string{}
		for _, result := range writtenRun(t, r, Render{OmitSuppressed: true}).Results {
			out[result.Fingerprints["primaryLocationLineHash"]] = result.Properties.Witness
		}
		return out
	}
	a, b := r.Findings[0].fingerprint("")[:32], r.Findings[3].fingerprint("")[:32]
	want := map[string]string{a + ":1": "0", a + ":2": "1", a + ":3": "2", b + ":1": "3"}
	if diff := cmp.Diff(want, hashes()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	r.Findings[0].Baselined = true
	delete(want, a+":1")
	slices.Reverse(r.Findings)
	for i := range r.Findings {
		r.Findings[i].Line += 10
		r.Findings[i].Message = "reworded"
	}
	if diff := cmp.Diff(want, hashes()); diff != "" {
		t.Errorf("after suppressing, reordering and moving (-want +got):\n%s", diff)
	}
}

func TestSARIFLimit(t *testing.T) {
	t.Parallel()
	r := &Report{Findings: slices.Concat(
		[]Finding{{Code: "KNOWN", Severity: Warning, Baselined: true}, {Code: "WAIVED", Severity: Error, Waived: &Waiver{}}},
		[]Finding{{Code: "NOTE", Severity: Note}},
		slices.Repeat([]Finding{{Code: "WARNING", Severity: Warning}}, 4998),
		[]Finding{{Code: "ERROR", Severity: Error}})}
	for _, tt := range []struct {
		render    Render
		last, cut string
	}{
		{Render{}, "WAIVED", "SARIF holds 5000 of 5001 results"},
		{Render{Notes: true}, "NOTE", "SARIF holds 5000 of 5002 results"},
		{Render{Notes: true, OmitSuppressed: true}, "NOTE", ""},
	} {
		run := writtenRun(t, r, tt.render)
		var codes []string
		for _, result := range run.Results {
			codes = append(codes, result.RuleID)
		}
		cut := ""
		for _, n := range run.Invocations[0].Notifications {
			cut, _, _ = strings.Cut(n.Message.Text, ",")
		}
		want := []any{5000, []string{"ERROR", "WARNING", tt.last}, tt.cut, true}
		if diff := cmp.Diff(want, []any{len(codes), slices.Compact(codes), cut, run.Invocations[0].Successful}); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.render, diff)
		}
	}
}
