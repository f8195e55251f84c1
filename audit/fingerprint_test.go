package audit_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

const hashed = "$2a$11$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

func confOf(perms string) string {
	return "authorization { users = [ { user: bob, password: \"" + hashed + "\", permissions: { " + perms + " } } ] }\n"
}

// A baseline entry for publish does not accept the same subject for subscribe, nor the reverse.
func TestBaselineTellsDirections(t *testing.T) {
	t.Parallel()
	both := confOf(`publish: ["$KV.>"], subscribe: ["$KV.>"]`)
	for known, dir := range map[string]string{confOf(`publish: ["$KV.>"], subscribe: ["x"]`): "sub",
		confOf(`publish: ["x"], subscribe: ["$KV.>"]`): "pub"} {
		root := t.TempDir()
		first := JudgedFiles(t, audit.Config{}, filepath.Join(root, "f"), map[string]string{"s.conf": known})
		base := audit.BaselineText(t, first, filepath.Join(root, "base.json"))
		first.Known(base)
		if first.Errors() != 0 || base.Len() == 0 {
			t.Fatalf("positive control: %d errors, %d known", first.Errors(), base.Len())
		}
		r := JudgedFiles(t, audit.Config{}, filepath.Join(root, "f"), map[string]string{"s.conf": both})
		r.Known(base)
		fingerprints, found := map[string]bool{}, 0
		for _, f := range r.Findings {
			if f.Entry != "$KV.>" || f.Severity != audit.Error {
				continue
			}
			found++
			fingerprints[f.Fingerprint()] = true
			if f.Counts() != (f.Dir == dir) {
				t.Errorf("%s %s: counts %t, want the added %s alone", f.Code, f.Dir, f.Counts(), dir)
			}
		}
		if found < 2 || len(fingerprints) != found {
			t.Errorf("got %d findings and %d fingerprints, want one of each direction", found, len(fingerprints))
		}
	}
}

// A baseline entry holds for one file. A file that is included twice is reported once.
func TestBaselineTellsFiles(t *testing.T) {
	t.Parallel()
	bad, good := confOf(`publish: ["$JS.API.>"], subscribe: ["x"]`), confOf(`publish: ["x"], subscribe: ["x"]`)
	root := t.TempDir()
	dir := filepath.Join(root, "f")
	base := audit.BaselineText(t, JudgedFiles(t, audit.Config{}, dir, map[string]string{"eu/server.conf": bad, "us/server.conf": good}),
		filepath.Join(root, "base.json"))
	for _, e := range base.Entries() {
		if e.File != "f/eu/server.conf" {
			t.Errorf("got %+v, want it in its file", e)
		}
	}
	r := JudgedFiles(t, audit.Config{}, dir, map[string]string{"eu/server.conf": good, "us/server.conf": bad})
	r.Known(base)
	if got := audit.States(r); base.Len() == 0 || r.Errors() == 0 || strings.HasSuffix(got, " 0 stale") {
		t.Errorf("moved: got %s", got)
	}
	inc := JudgedFiles(t, audit.Config{}, filepath.Join(root, "g"),
		map[string]string{"a.conf": "include inc/users.conf\nport: 1\n", "b.conf": "include inc/users.conf\nport: 2\n", "inc/users.conf": bad})
	seen := map[string]bool{}
	for _, f := range inc.Findings {
		if filepath.Base(f.File) != "users.conf" {
			continue
		}
		key := strings.Join([]string{f.Code, f.Subject, f.Entry, f.Dir, f.Message}, " ")
		if seen[key] || f.Key("").File == "" {
			t.Errorf("%s at %s: twice or without its file", f.Code, f.File)
		}
		seen[key] = true
	}
	if len(seen) == 0 {
		t.Error("nothing found in the included file")
	}
}

// fleet writes credentials into a directory and audits them all.
func fleet(t *testing.T, c *contract.Contract, dir string, creds map[string]*jwt.UserClaims) *audit.Report {
	t.Helper()
	var paths []string
	for _, name := range slices.Sorted(maps.Keys(creds)) {
		path := filepath.Join(dir, name)
		Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		Must(t, os.WriteFile(path, Signed(t, creds[name]), 0o600))
		paths = append(paths, path)
	}
	r, err := audit.Paths(audit.Config{Contract: c, Now: Now()}, paths)
	Must(t, err)
	return r
}

// minted returns a faulty worker credential with a new key and the given inbox.
func minted(t *testing.T, c *contract.Contract, inbox string, edits ...func(*jwt.UserClaims)) *jwt.UserClaims {
	t.Helper()
	v := Worker()
	v["conn"] = inbox
	return User(t, c, "worker", v, append([]func(*jwt.UserClaims){PubAllow("app.main.talk.bob.dev.ops"), SubAllow("_INBOX.x.>")},
		edits...)...)
}

// A baseline survives another checkout and newly minted credentials. New findings count, and fixed ones become stale.
func TestBaselineLife(t *testing.T) {
	t.Parallel()
	c, dir := AppContract(t), t.TempDir()
	anon := func(uc *jwt.UserClaims) { uc.Tags, uc.Name = nil, "" }
	creds := func(a, b string) map[string]*jwt.UserClaims {
		return map[string]*jwt.UserClaims{"team/a.jwt": minted(t, c, a), "b.jwt": minted(t, c, b, anon)}
	}
	first := fleet(t, c, dir, creds("nonce1", "nonce2"))
	total := first.Errors()
	if total < 6 {
		t.Fatalf("got %d errors, want some to know", total)
	}
	base := audit.BaselineText(t, first, filepath.Join(dir, "base.json"))
	if base.Len() != total {
		t.Errorf("the baseline has %d findings, want all %d", base.Len(), total)
	}
	first.Known(base)
	other := t.TempDir()
	for _, tt := range []struct {
		name  string
		base  *audit.Baseline
		dir   string
		creds map[string]*jwt.UserClaims
		want  string
	}{
		{"the same", base, dir, creds("nonce1", "nonce2"), fmt.Sprintf("0 errors, %d known, 0 stale", total)},
		{"minted anew", base, dir, creds("nonce3", "nonce4"), fmt.Sprintf("0 errors, %d known, 0 stale", total)},
		{"another checkout", base.MovedTo(other), other, creds("nonce3", "nonce4"), fmt.Sprintf("0 errors, %d known, 0 stale", total)},
		{"a new fault", base, dir, map[string]*jwt.UserClaims{"team/a.jwt": minted(t, c, "nonce5", PubAllow("$JS.API.>")),
			"b.jwt": creds("x", "nonce6")["b.jwt"]},
			fmt.Sprintf("7 errors, %d known, 0 stale", total)},
		{"a new credential with known faults", base, dir, map[string]*jwt.UserClaims{"team/c.jwt": minted(t, c, "nonce5"),
			"b.jwt": creds("x", "nonce6")["b.jwt"]}, ""},
		{"mended", base, dir, map[string]*jwt.UserClaims{"team/a.jwt": User(t, c, "worker", Worker())}, ""},
	} {
		r := fleet(t, c, tt.dir, tt.creds)
		before := r.Errors()
		r.Known(tt.base)
		switch got := audit.States(r); {
		case tt.want != "" && got != tt.want:
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
			for _, f := range r.Findings {
				if f.Counts() && f.Severity == audit.Error {
					t.Logf("%+v", f.Key(tt.dir))
				}
			}
		case tt.want == "" && tt.name == "mended" && (r.Errors() != 0 || !strings.Contains(got, "0 known") ||
			strings.HasSuffix(got, " 0 stale")):
			t.Errorf("%s: got %s, want stale entries alone", tt.name, got)
		case tt.want == "" && tt.name != "mended" && (r.Errors() == 0 || r.Errors() >= before):
			t.Errorf("%s: got %s of %d errors, want those of the new one alone", tt.name, got, before)
		}
	}
	for _, f := range first.Findings {
		if f.Severity == audit.Error && !f.Baselined {
			t.Errorf("%s of the report that the baseline was made of counts", f.Code)
		}
	}
}

// A baseline entry is stale if its file was audited or deleted, but not if the audit did not cover the file.
func TestBaselineStale(t *testing.T) {
	t.Parallel()
	c, dir := AppContract(t), t.TempDir()
	base := audit.BaselineText(t, fleet(t, c, dir, map[string]*jwt.UserClaims{"a.jwt": minted(t, c, "nonce1"),
		"b.jwt": minted(t, c, "nonce2")}), filepath.Join(dir, "base.json"))
	only := map[string]*jwt.UserClaims{"a.jwt": minted(t, c, "nonce3")}
	r := fleet(t, c, dir, only)
	r.Known(base)
	if got := audit.States(r); !strings.HasSuffix(got, ", 0 stale") || r.Errors() != 0 {
		t.Errorf("b.jwt was not judged: got %s", got)
	}
	Must(t, os.Remove(filepath.Join(dir, "b.jwt")))
	r = fleet(t, c, dir, only)
	r.Known(base)
	if got := audit.States(r); strings.HasSuffix(got, ", 0 stale") {
		t.Errorf("b.jwt is gone: got %s", got)
	}
	text, err := os.ReadFile(filepath.Join(dir, "base.json"))
	Must(t, err)
	lines := strings.Split(string(text), "\n")
	for _, f := range r.Findings {
		if f.Code == "A082" && (f.File != filepath.Join(dir, "base.json") || !strings.Contains(lines[f.Line-1], `"file":"b.jwt"`) ||
			f.Hint == "") {
			t.Errorf("not at its entry: %+v", f)
		}
	}
}

// A baseline records the denies that overlap the entry in its direction, without the inbox nonce.
func TestBaselineLimits(t *testing.T) {
	t.Parallel()
	of := func(nonce string, deny ...string) []string {
		uc := minted(t, AppContract(t), nonce)
		uc.Pub, uc.Sub = jwt.Permission{Allow: jwt.StringList{"$KV.>"}, Deny: deny},
			jwt.Permission{Allow: jwt.StringList{"_INBOX_" + nonce + ".>"}, Deny: jwt.StringList{"$KV.x.>"}}
		r, err := audit.Bytes(audit.Config{Contract: AppContract(t), Now: Now()}, "u.jwt", Signed(t, uc))
		Must(t, err)
		for i := range r.Findings {
			if f := &r.Findings[i]; f.Code == "A004" && f.Dir == "pub" {
				return f.Limits()
			}
		}
		t.Fatal("no finding on the entry")
		return nil
	}
	for _, tt := range []struct{ got, want []string }{
		{of("n1"), nil},
		{of("n1", "other.>"), nil},
		{of("n1", "$KV.a.>", "other"), []string{"$KV.a.>"}},
		{of("n1", "$KV.n1.>"), of("n2", "$KV.n2.>")},
	} {
		if diff := cmp.Diff(tt.want, tt.got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
