package audit_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

func TestResidualNotes(t *testing.T) {
	c := AppContract(t)
	r := Judged(t, c, User(t, c, "worker", Worker()))
	want := []audit.Finding{{Code: "A100", Severity: audit.Note, Subject: "worker1", Entry: "app.main.talk.alice.dev.ops", Dir: "pub",
		Also: []string{}, Rows: []string{"POST"}, Cite: "§POST",
		Message: "ECHO: any poster can flood its room (bounded by one room)", File: "user.jwt", Cause: "A100"}}
	if diff := cmp.Diff(want, r.Findings, cmpopts.IgnoreUnexported(audit.Finding{})); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
	holder := []any{true, "worker", "actor:dev owner:alice profile:worker space:main", "nonce1", []string{"ECHO"}}
	if diff := cmp.Diff(holder, append(r.Findings[0].Holder(), r.Findings[0].Residuals())); diff != "" {
		t.Errorf("holder and residuals (-want +got):\n%s", diff)
	}
	if r.Errors() != 0 {
		t.Errorf("errors: got %d, want 0", r.Errors())
	}
}

// Findings about account and operator JWTs are identified by their file too.
func TestAccountStandsInItsFile(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	h.Account.Limits.DisallowBearer = false
	token, err := h.Account.Encode(h.OperatorKey)
	Must(t, err)
	r := JudgedFiles(t, audit.Config{Now: Now()}, t.TempDir(), map[string]string{"acc.jwt": token, "copy.jwt": token})
	for _, f := range r.Findings {
		if f.Key("").File == "" {
			t.Errorf("%s has no file", f.Code)
		}
		if f.Code == "A044" && (filepath.Base(f.File) != "acc.jwt" || len(f.Also) != 1) {
			t.Errorf("%s: got %s, also %v, want both files once", f.Code, f.File, f.Also)
		}
	}
	if len(r.Findings) == 0 {
		t.Error("nothing found")
	}
}

// A JWT that is both in an nsc store and in a .creds file is judged once, and the finding names both files.
func TestOneJWTInTwoFiles(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	text := string(Signed(t, minted(t, c, "nonce1")))
	one := JudgedFiles(t, audit.Config{Contract: c, Now: Now()}, t.TempDir(), map[string]string{"a.jwt": text})
	two := JudgedFiles(t, audit.Config{Contract: c, Now: Now()}, t.TempDir(), map[string]string{"a.jwt": text, "store/b.jwt": text})
	if one.Errors() == 0 || one.Errors() != two.Errors() || len(one.Findings) != len(two.Findings) ||
		one.Checked.Entries != two.Checked.Entries || two.Checked.Files != 2 {
		t.Errorf("got %+v and %d errors, want %+v and %d", two.Checked, two.Errors(), one.Checked, one.Errors())
	}
	for _, f := range two.Findings {
		if f.Severity == audit.Error && (filepath.Base(f.File) != "a.jwt" || len(f.Also) != 1 || filepath.Base(f.Also[0]) != "b.jwt") {
			t.Errorf("%s: got %s, also %v", f.Code, f.File, f.Also)
		}
	}
}

// A user that is named after its profile gets its tag values added to the name.
func TestHoldersAreNamed(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	uc := minted(t, c, "nonce1", func(uc *jwt.UserClaims) { uc.Name = "worker" })
	r := JudgedFiles(t, audit.Config{Contract: c, Now: Now()}, t.TempDir(), map[string]string{"a.jwt": string(Signed(t, uc))})
	at := slices.IndexFunc(r.Findings, func(f audit.Finding) bool { return f.Severity == audit.Error })
	if at < 0 || r.Findings[at].Subject != "worker alice.dev" {
		t.Errorf("got %+v, want worker alice.dev", r.Findings)
	}
}
