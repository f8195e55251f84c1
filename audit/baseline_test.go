package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func baselineText(t *testing.T, r *Report, file string) *Baseline {
	t.Helper()
	b, err := r.NewBaseline(file, Error)
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := b.Write(&text); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := ReadBaseline(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(b, got, cmp.AllowUnexported(Baseline{}, baselineEntry{})); diff != "" {
		t.Errorf("read back (-written +read):\n%s", diff)
	}
	return got
}

// states summarizes a report as its numbers of errors, baselined findings and stale entries.
func states(r *Report) string {
	known, stale := 0, 0
	for _, f := range r.Findings {
		if f.Baselined {
			known++
		}
		if f.Code == "A082" {
			stale++
		}
	}
	return fmt.Sprintf("%d errors, %d known, %d stale", r.Errors(), known, stale)
}

// Identical findings are accepted as many times as the baseline counts them.
func TestBaselineCounts(t *testing.T) {
	t.Parallel()
	f := Finding{Code: "A004", Severity: Error, Subject: "x", Entry: "$JS.API.>", Rows: []string{}}
	file := filepath.Join(t.TempDir(), "b.json")
	b := baselineText(t, &Report{Findings: []Finding{f, f}}, file)
	if b.Len() != 2 || len(b.entries) != 1 {
		t.Errorf("got %d findings in %d entries, want 2 in 1", b.Len(), len(b.entries))
	}
	r := &Report{Findings: []Finding{f, f, f}, whole: true}
	r.Known(b)
	if got := states(r); got != "1 errors, 2 known, 0 stale" {
		t.Errorf("one more: got %s", got)
	}
	r = &Report{Findings: []Finding{f}, whole: true}
	r.Known(b)
	if got := states(r); got != "0 errors, 1 known, 1 stale" {
		t.Errorf("one less: got %s", got)
	}
}

// A finding that got worse counts again. One that got better does not.
func TestBaselineGrowth(t *testing.T) {
	t.Parallel()
	denies := func(list ...subject.Pattern) func(*Finding) { return func(f *Finding) { f.denies = list } }
	reaches := func(list ...string) func(*Finding) { return func(f *Finding) { f.reach = list } }
	severe := func(severity string) func(*Finding) { return func(f *Finding) { f.Severity = severity } }
	same := func(*Finding) {}
	for _, tt := range []struct {
		name        string
		before, now func(*Finding)
		want        string
	}{
		{"the same", same, same, "0 errors, 1 known, 0 stale"},
		{"more severe", severe(Warning), same, "1 errors, 0 known, 1 stale"},
		{"less severe", same, severe(Warning), "0 errors, 1 known, 0 stale"},
		{"a deny less", denies("$KV.a.>"), same, "1 errors, 0 known, 1 stale"},
		{"a narrower deny", denies("$KV.a.>"), denies("$KV.a.b"), "1 errors, 0 known, 1 stale"},
		{"a deny more", denies("$KV.a.>"), denies("$KV.a.>", "$KV.b.>"), "0 errors, 1 known, 0 stale"},
		{"a wider deny", denies("$KV.a.>"), denies("$KV.>"), "0 errors, 1 known, 0 stale"},
		{"a deny in two parts", denies("$KV.a.>"), denies("$KV.a.*", "$KV.a.*.>"), "0 errors, 1 known, 0 stale"},
		{"a deny of another inbox", denies("_INBOX_nonce1.>"), denies("_INBOX_nonce2.>"), "1 errors, 0 known, 1 stale"},
		{"another store", reaches("status", "A"), reaches("status", "A", "B"), "1 errors, 0 known, 1 stale"},
		{"a store less", reaches("status", "A", "B"), reaches("status", "A"), "0 errors, 1 known, 0 stale"},
	} {
		f := func(edit func(*Finding)) Finding {
			f := Finding{Code: "A004", Severity: Error, Subject: "x", Entry: "$KV.>", Dir: "pub", Rows: []string{}}
			edit(&f)
			return f
		}
		b, err := (&Report{Findings: []Finding{f(tt.before)}}).NewBaseline(filepath.Join(t.TempDir(), "b.json"), Warning)
		if err != nil {
			t.Fatal(err)
		}
		r := &Report{Findings: []Finding{f(tt.now)}, whole: true}
		r.Known(b)
		if got := states(r); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// A new baseline omits A013, waived findings, and findings below the requested severity.
func TestBaselineNever(t *testing.T) {
	t.Parallel()
	r := &Report{Findings: []Finding{
		{Code: "A013", Severity: Warning, Subject: "u"}, {Code: "A080", Severity: Error}, {Code: "A082", Severity: Note},
		{Code: "A001", Severity: Error, Waived: &Waiver{}}, {Code: "A010", Severity: Warning}, {Code: "A100", Severity: Note}}}
	for severity, want := range map[string]int{Error: 0, Warning: 1, Note: 2} {
		b, err := r.NewBaseline("b.json", severity)
		if err != nil || b.Len() != want {
			t.Errorf("%s: got %d findings (%v), want %d", severity, b.Len(), err, want)
		}
	}
	b := &Baseline{entries: []baselineEntry{{known: r.Findings[0].known(""), Count: 1}}}
	r.Known(b)
	if r.Findings[slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Code == "A013" })].Baselined {
		t.Error("what could not be judged is taken for known")
	}
}

// A baseline contains no user key and nothing that looks like a seed.
func TestBaselineHoldsNoSecret(t *testing.T) {
	t.Parallel()
	seed := "SU" + strings.Repeat("A", 56)
	key := "U" + strings.Repeat("B", 55)
	f := Finding{Code: "A007", Severity: Error, Subject: key, Entry: "x." + seed + "." + key, Message: seed, File: seed + ".jwt",
		read: true, Rows: []string{}}
	b := baselineText(t, &Report{Findings: []Finding{f}}, filepath.Join(t.TempDir(), "b.json"))
	text, err := json.Marshal(b.entries)
	if err != nil || strings.Contains(string(text), seed) || strings.Contains(string(text), key) {
		t.Errorf("got %s (%v)", text, err)
	}
}

// A nonce that equals the name of the user is replaced in the inbox alone.
func TestNonceLikeName(t *testing.T) {
	f := Finding{Code: "A004", Subject: "alice", identity: "alice", nonce: "alice", Entry: "_INBOX_alice.>", read: true, File: "a"}
	if k := f.known(""); k.Subject != "alice" || k.Entry != "_INBOX_{inbox}.>" {
		t.Errorf("got %+v", k)
	}
}
