package audit_test

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

func TestContract(t *testing.T) {
	r := JudgedContract(t, audit.Config{Contract: AppContract(t), Space: "main"})
	if diff := cmp.Diff([]string{}, Codes(r)); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
	if r.Checked.Profiles != 6 || r.Checked.Invariants != len(audit.Checks())+21 || r.Checked.Entries == 0 {
		t.Errorf("checked: got %+v", r.Checked)
	}
	notes := slices.DeleteFunc(slices.Clone(r.Findings), func(f audit.Finding) bool { return f.Code != "A100" || f.Rows[0] != "POST" })
	if len(notes) != 1 || notes[0].Rows[0] != "POST" || notes[0].File != "rows.yaml" || notes[0].Line != 2 {
		t.Errorf("residuals: got %+v, want one of row POST at rows.yaml:2", notes)
	}
}

// A profile that cannot be judged returns an error, and the rest is still reported.
func TestContractProblems(t *testing.T) {
	c := AppContract(t)
	c.Invariants[0].Kind = "no-such-kind"
	c.Invariants[5].Verb = "stream.fold"
	r, err := audit.Contract(audit.Config{Contract: c, Space: "main"})
	var probs problem.Problems
	if !errors.As(err, &probs) || len(probs) != 2 || r == nil || r.Checked.Profiles != 6 {
		t.Errorf("got %v and %v, want two problems and a report", err, r)
	}
	if _, err := audit.Contract(audit.Config{Contract: c, Topology: "none"}); err == nil || !strings.Contains(err.Error(), "one of one") {
		t.Errorf("topology: got %v, want the names of those there are", err)
	}
	if _, err := audit.Contract(audit.Config{}); err == nil {
		t.Error("no contract: got no error")
	}
	clear(c.Profiles)
	if r, err := audit.Contract(audit.Config{Contract: c}); r != nil || err == nil {
		t.Errorf("no profiles: got %v and %v, want an error and no report", r, err)
	}
}

// The shipped contracts have no error finding in any topology.
func TestShippedContracts(t *testing.T) {
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			t.Run(c.Name+" "+topology.Name, func(t *testing.T) {
				r := JudgedContract(t, audit.Config{Contract: c, Topology: topology.Name})
				if r.Checked.Profiles != len(c.Profiles) || r.Checked.Profiles == 0 || r.Checked.Entries == 0 {
					t.Errorf("checked: got %+v, want %d profiles", r.Checked, len(c.Profiles))
				}
				if c.Document.SupersededBy != "" { // a superseded contract must pass with its permanent waivers alone
					r.Waive(audit.Config{Contract: c, Topology: topology.Name, Now: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)})
					r.Findings = slices.DeleteFunc(r.Findings, func(f audit.Finding) bool { return f.Waived != nil && f.Subject == "manager" })
				}
				NoErrors(t, r)
			})
		}
	}
}

// The same files give a byte-identical report.
func TestDeterministic(t *testing.T) {
	c, dir := AppContract(t), t.TempDir()
	for _, name := range []string{"x.jwt", "y.jwt", "z.jwt"} {
		WriteFile(t, filepath.Join(dir, name), Signed(t, User(t, c, "worker", Worker(),
			func(uc *jwt.UserClaims) { uc.Pub = jwt.Permission{} })))
	}
	var first string
	for n := range 10 {
		r, err := audit.Paths(audit.Config{Contract: c}, []string{dir})
		Must(t, err)
		var b bytes.Buffer
		Must(t, r.WriteJSON(&b))
		if n == 0 {
			first = b.String()
		} else if b.String() != first {
			t.Fatal("two runs differ")
		}
	}
}

// JSON arrays are present even when empty.
func TestEmptyJSON(t *testing.T) {
	r, err := audit.Bytes(audit.Config{}, "u", Signed(t, User(t, AppContract(t), "writer", map[string]any{})))
	Must(t, err)
	var b bytes.Buffer
	Must(t, r.WriteJSON(&b))
	want := fmt.Sprintf(`{
  "schema": "cotalctl/findings/v1",
  "contract": "",
  "findings": [],
  "deputies": [],
  "checked": {
    "invariants": %d,
    "profiles": 0,
    "entries": 2,
    "files": 1
  },
  "skipped": [],
  "omitted": 0
}
`, len(audit.Checks()))
	if diff := cmp.Diff(want, b.String()); diff != "" {
		t.Errorf("json (-want +got):\n%s", diff)
	}
}

// No input makes the audit panic, and no error or report quotes a JWT.
func FuzzBytes(f *testing.F) {
	c := AppContract(f)
	f.Add(Signed(f, User(f, c, "worker", Worker())))
	f.Add([]byte("-----BEGIN NATS USER JWT-----\neyJ\n------END NATS USER JWT------\n"))
	f.Add([]byte(`{"schema":"cotalctl/permissions/v1","profile":"worker","space":"main","pub":{"mode":"all"},"sub":{"mode":"patterns","allow":[{"pattern":"a.* q"}]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := audit.Bytes(audit.Config{Contract: c, Now: Now()}, "fuzz", data)
		if r == nil {
			if err == nil || bytes.HasPrefix(data, []byte("eyJ0eXAi")) && strings.Contains(err.Error(), string(data)) {
				t.Fatalf("no report: got error %v, want one that quotes no JWT", err)
			}
			return
		}
		out := Rendered(t, r, err)
		if r.Checked.Files == 0 {
			t.Fatal("neither judged nor refused")
		}
		if bytes.HasPrefix(data, []byte("eyJ0eXAi")) && strings.Contains(out, string(data)) {
			t.Fatal("the report quotes the JWT")
		}
	})
}
