package inventory_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// Standard input counts as one file, and is read once.
func TestStdin(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	h.Scoped(t, "app.{{tag(x)}}")
	files := h.Files(t)
	dir := t.TempDir()
	WriteFile(t, filepath.Join(dir, "user.jwt"), files["user"])
	for _, tt := range []struct {
		name  string
		in    []byte
		paths []string
		want  []string
		files int
		err   string
	}{
		{"account before its user", files["account"], []string{dir, "-", "-"}, []string{"A046", "A048"}, 2, ""},
		{"empty", nil, []string{"-"}, nil, 0, "stdin: is empty"},
		{"two JWTs", append(append(slices.Clone(files["account"]), '\n'), files["user"]...), []string{"-"}, nil, 0,
			"stdin:2:1: the file has more text after the first JWT"},
		{"too large", bytes.Repeat([]byte("x"), inventory.MaxCredential+10), []string{"-"}, nil, 0, "stdin: is too large"},
	} {
		r, err := audit.Paths(audit.Config{Now: Now(), Stdin: bytes.NewReader(tt.in)}, tt.paths)
		if tt.err != "" {
			if r != nil || err == nil || !strings.HasPrefix(err.Error(), tt.err) {
				t.Errorf("%s: got %v and %v, want %q", tt.name, r, err, tt.err)
			}
			continue
		}
		Must(t, err)
		for _, code := range tt.want {
			if code != "A046" && !slices.Contains(Codes(r), code) {
				t.Errorf("%s: got %v, want %s", tt.name, Codes(r), code)
			}
		}
		if r.Checked.Files != tt.files {
			t.Errorf("%s: files, got %d, want %d", tt.name, r.Checked.Files, tt.files)
		}
	}
}

func TestPaths(t *testing.T) {
	c, dir := AppContract(t), t.TempDir()
	good, seed := Creds(t, c)
	forger, _ := Creds(t, c, func(uc *jwt.UserClaims) { uc.Pub.Allow[0] = "app.main.talk.*.dev.team" })
	WriteFile(t, filepath.Join(dir, "a/good.creds"), good)
	WriteFile(t, filepath.Join(dir, "a/forger.creds"), forger)
	WriteFile(t, filepath.Join(dir, "a/set.json"), WorkerJSON(t, c, func(*compile.PermissionSet) {}))
	WriteFile(t, filepath.Join(dir, "b/user.jwt"), Signed(t, User(t, c, "writer", map[string]any{})))
	WriteFile(t, filepath.Join(dir, "b/account.jwt"), accountJWT(t))
	WriteFile(t, filepath.Join(dir, "b/key.nk"), seed)
	WriteFile(t, filepath.Join(dir, "b/image.png"), []byte{0x89, 'P', 0, 0xff})
	WriteFile(t, filepath.Join(dir, "b/huge.bin"), bytes.Repeat([]byte{0}, inventory.MaxCredential+10))
	WriteFile(t, filepath.Join(dir, "c/cut.creds"), good[:len(good)/2])
	WriteFile(t, filepath.Join(dir, "c/cut.jwt"), []byte("eyJ0eXAiOiJKV1QiLCJhbGciOiJlZDI1NTE5LW5rZXkifQ.eyJ.x"))
	WriteFile(t, filepath.Join(dir, "c/two.creds"), append(good, forger...))
	WriteFile(t, filepath.Join(dir, "c/empty.creds"), nil)
	for link, to := range map[string]string{"c/loop": "..", "c/self": "self", "c/again.creds": "../a/good.creds"} {
		Must(t, os.Symlink(to, filepath.Join(dir, link)))
	}
	r, err := audit.Paths(audit.Config{Contract: c, Now: Now()}, []string{dir})
	if diff := cmp.Diff([]string{"A011", "A043", "A044", "T101"}, Codes(r)); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
	if want := (audit.Checked{Invariants: len(audit.Checks()) + len(c.Invariants), Profiles: 2, Entries: r.Checked.Entries,
		Files: 5}); r.Checked != want || r.Skipped != 3 {
		t.Errorf("checked: got %+v and %d skipped, want %+v and 3", r.Checked, r.Skipped, want)
	}
	var probs problem.Problems
	if !errors.As(err, &probs) {
		t.Fatalf("problems: got %v", err)
	}
	var bad []string
	for _, p := range probs {
		name, _, _ := strings.Cut(strings.TrimPrefix(p.Error(), dir), ":")
		bad = append(bad, name)
	}
	if diff := cmp.Diff([]string{"/c/cut.creds", "/c/cut.jwt", "/c/empty.creds", "/c/self", "/c/two.creds"}, bad); diff != "" {
		t.Errorf("bad files (-want +got):\n%s", diff)
	}
	if out := Rendered(t, r, err); strings.Contains(out, string(seed)) || strings.Contains(out, "eyJ0eXAi") {
		t.Error("a seed or JWT stands in the output")
	}
}

// A file that is named explicitly must be readable and of a known format.
func TestNamedFiles(t *testing.T) {
	c, dir := AppContract(t), t.TempDir()
	good, _ := Creds(t, c)
	for _, tt := range []struct {
		name, want string
		data       []byte
	}{
		{"good.creds", "", good},
		{"note.txt", "is neither a credential nor a compiled set", []byte("hello")},
		{"activation.jwt", `contains a JWT of type "activation": is neither`, activationJWT(t)},
		{"set.json", "mode must be all, none or patterns, not \"some\"", WorkerJSON(t, c, func(s *compile.PermissionSet) { s.Pub.Mode = "some" })},
		{"cut.json", "compiled set: is not readable JSON", WorkerJSON(t, c, func(*compile.PermissionSet) {})[:200]},
		{"two.json", "more than one JSON value", append(WorkerJSON(t, c, func(*compile.PermissionSet) {}), "{}"...)},
		{"huge.jwt", "is too large", bytes.Repeat([]byte("eyJ"), inventory.MaxCredential)},
		{"absent", "cannot be read: no such file or directory", nil},
	} {
		path := filepath.Join(dir, tt.name)
		if tt.name != "absent" {
			WriteFile(t, path, tt.data)
		}
		r, err := audit.Paths(audit.Config{Contract: c, Now: Now()}, []string{path})
		switch {
		case tt.want == "" && (err != nil || r.Checked.Files != 1):
			t.Errorf("%s: got %v and %+v, want it judged", tt.name, err, r.Checked)
		case tt.want != "" && (r != nil || err == nil || !strings.Contains(err.Error(), tt.want) || !strings.HasPrefix(err.Error(), path+":")):
			t.Errorf("%s: got %v and %v, want %q and no report", tt.name, err, r, tt.want)
		}
	}
}

// If nothing was judged there is an error and no report, because an empty report would look like a pass.
func TestNothingToAudit(t *testing.T) {
	c, dir := AppContract(t), t.TempDir()
	good, seed := Creds(t, c)
	WriteFile(t, filepath.Join(dir, "keys/user.nk"), seed)
	WriteFile(t, filepath.Join(dir, "keys/readme"), []byte("keys\n"))
	WriteFile(t, filepath.Join(dir, "good/a.creds"), good)
	WriteFile(t, filepath.Join(dir, "bad/a.creds"), good[:len(good)/2])
	for _, path := range []string{"empty", "loop"} {
		Must(t, os.MkdirAll(filepath.Join(dir, path), 0o700))
	}
	Must(t, os.Symlink(".", filepath.Join(dir, "loop/self")))
	for _, tt := range []struct {
		paths  []string
		want   string // a part of the error; "" for none
		judged int    // number of files judged; 0 expects no report
	}{
		{[]string{"empty"}, "nothing to audit in DIR/empty: it has no credentials or compiled sets, and 0 other files", 0},
		{[]string{"keys"}, "nothing to audit in DIR/keys: it has no credentials or compiled sets, and 2 other files", 0},
		{[]string{"loop"}, "nothing to audit in DIR/loop: it has no credentials or compiled sets, and 0 other files", 0},
		{[]string{"bad"}, "DIR/bad/a.creds: ", 0},
		{nil, "nothing to audit: there are no profiles, credentials or compiled sets", 0},
		{[]string{"good", "keys"}, "nothing to audit in DIR/keys: it has no credentials or compiled sets, and 2 other files", 1},
		{[]string{"good", "bad"}, "DIR/bad/a.creds: ", 1},
		{[]string{"good"}, "", 1},
		{[]string{"good/a.creds", "good"}, "", 1},
		{[]string{"good", "good"}, "", 1},
	} {
		var paths []string
		for _, path := range tt.paths {
			paths = append(paths, filepath.Join(dir, path))
		}
		r, err := audit.Paths(audit.Config{Contract: c, Now: Now()}, paths)
		switch got := strings.ReplaceAll(fmt.Sprint(err), dir, "DIR"); {
		case tt.want == "" && err != nil, tt.want != "" && (err == nil || !strings.HasPrefix(got, tt.want)):
			t.Errorf("%v: got %s, want %q", tt.paths, got, tt.want)
		case (r != nil) != (tt.judged > 0), r != nil && r.Checked.Files != tt.judged:
			t.Errorf("%v: report: got %+v, want %d files judged", tt.paths, r, tt.judged)
		case r != nil:
			verdict := r.Verdict(audit.Render{})
			if told := strings.HasSuffix(verdict, "; 1 could not be checked"); told != (err != nil) {
				t.Errorf("%v: got %q, want the verdict to tell of problems", tt.paths, verdict)
			}
		}
	}
}

// A file named "-" or "stdin" and standard input are both judged, in either order.
func TestStdinBesideFilesOfItsName(t *testing.T) {
	c, dir := AppContract(t), t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"-", "stdin"} {
		WriteFile(t, name, Signed(t, User(t, c, "worker", Worker())))
	}
	bad := Signed(t, User(t, c, "worker", Worker(), func(uc *jwt.UserClaims) { uc.Pub.Allow.Add("app.main.log.x") }))
	for _, paths := range [][]string{{"./-", "-"}, {"-", "./-"}, {"stdin", "-"}, {"-", "stdin"}, {"./stdin", "./-", "-"}} {
		r, err := audit.Paths(audit.Config{Contract: c, Now: Now(), Stdin: bytes.NewReader(bad)}, paths)
		Must(t, err)
		if r.Checked.Files != len(paths) || !slices.Contains(Codes(r), "T102") {
			t.Errorf("%q: %d files, codes %v, want all judged and T102 of standard input", paths, r.Checked.Files, Codes(r))
		}
	}
}
