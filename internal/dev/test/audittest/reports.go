package audittest

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Rendered returns the error and the report in every output format, for tests that look for leaked secrets.
func Rendered(t *testing.T, r *audit.Report, err error) string {
	t.Helper()
	var b bytes.Buffer
	if err != nil {
		b.WriteString(err.Error())
	}
	if r == nil {
		return b.String()
	}
	for _, o := range []audit.Render{{}, {Notes: true}, {Verbose: true}, {Format: audit.FormatJSON},
		{Format: audit.FormatSARIF, Notes: true}, {Format: audit.FormatJUnit, FailOn: audit.Note}} {
		Must(t, r.Write(&b, o))
	}
	Must(t, r.WriteDeputies(&b))
	return b.String()
}

// JudgedContract compiles and judges a contract that must compile.
func JudgedContract(t *testing.T, cfg audit.Config) *audit.Report {
	t.Helper()
	r, err := audit.Contract(cfg)
	Must(t, err)
	return r
}

// NoErrors expects a report without errors.
func NoErrors(t *testing.T, r *audit.Report) {
	t.Helper()
	for _, f := range r.Findings {
		if f.Severity == audit.Error {
			t.Errorf("%s %s %s: %s (entry %q, witness %q)", f.Code, f.Subject, f.Rows, f.Message, f.Entry, f.Witness)
		}
	}
}

// IsDeputy reports whether a code is about the confused deputy.
func IsDeputy(code string) bool { return strings.HasPrefix(code, "A07") || code == "T121" }

// WriteFile writes a file and creates its directory.
func WriteFile(t testing.TB, path string, data []byte) {
	t.Helper()
	Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	Must(t, os.WriteFile(path, data, 0o600))
}

// JudgedFiles writes files into a directory and audits it.
func JudgedFiles(t *testing.T, cfg audit.Config, dir string, files map[string]string) *audit.Report {
	t.Helper()
	for name, text := range files {
		WriteFile(t, filepath.Join(dir, name), []byte(text))
	}
	r, err := audit.Paths(cfg, []string{dir})
	Must(t, err)
	return r
}

// Judged audits claims by the test contract.
func Judged(t testing.TB, c *contract.Contract, uc *jwt.UserClaims) *audit.Report {
	t.Helper()
	r, err := audit.Bytes(audit.Config{Contract: c, Now: Now(), ControlLine: 4096}, "user.jwt", Signed(t, uc))
	Must(t, err)
	if r.Checked.Files != 1 {
		t.Fatalf("files judged: got %d, want 1", r.Checked.Files)
	}
	return r
}

// Codes lists the distinct codes of a report. It leaves out A100, A053, A122, gaps, declared findings and deputy findings, which
// accompany most others.
func Codes(r *audit.Report) []string {
	out := []string{}
	for _, f := range r.Findings {
		accompanies := slices.Contains([]string{"A053", "A100", "A122"}, f.Code)
		if !accompanies && !IsDeputy(f.Code) && !IsDeclared(f) && !IsGap(f) && !slices.Contains(out, f.Code) {
			out = append(out, f.Code)
		}
	}
	slices.Sort(out)
	return out
}

// IsGap reports whether a finding is a note that the contract lacks owners or creators, as [AppContract] does.
func IsGap(f audit.Finding) bool {
	return f.Severity == audit.Note && slices.Contains([]string{"A111", "A112", "A113"}, f.Code)
}

// IsDeclared reports whether a residual turned the finding into a note.
func IsDeclared(f audit.Finding) bool {
	return f.Severity == audit.Note && strings.Contains(f.Message, "; declared by residual ")
}

// FindingWith returns the witness of the first finding with a code.
func FindingWith(t *testing.T, r *audit.Report, code string) string {
	t.Helper()
	for _, f := range r.Findings {
		if f.Code == code {
			return f.Witness
		}
	}
	t.Fatalf("no finding %s", code)
	return ""
}

// Must ends the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Messages returns "severity: message" for each finding of a code.
func Messages(r *audit.Report, code string) (out []string) {
	for _, f := range r.Findings {
		if f.Code == code {
			out = append(out, f.Severity+": "+f.Message)
		}
	}
	return out
}
