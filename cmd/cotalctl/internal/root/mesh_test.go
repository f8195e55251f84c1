package root_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
	"github.com/cotalctl/cotalctl/matrix"
)

type meshFinding struct {
	Code, Severity, Subject, Entry, Message string
	Baselined                               bool
}

// auditFindings runs audit, and returns the errors and warnings that no baseline accepts.
func auditFindings(t *testing.T, want int, args ...string) []meshFinding {
	t.Helper()
	out, _ := rig.Command(t, want, append([]string{"audit", "-o", "json"}, args...)...)
	var report struct{ Findings []meshFinding }
	natstest.OK(t, json.Unmarshal([]byte(out), &report))
	return slices.DeleteFunc(report.Findings, func(f meshFinding) bool { return f.Severity == "note" || f.Baselined })
}

// codesOfUser lists the codes of one user's findings, with repeats.
func codesOfUser(found []meshFinding, user string) string {
	var codes []string
	for _, f := range found {
		if name, _, _ := strings.Cut(f.Subject, " "); name == user {
			codes = append(codes, f.Code)
		}
	}
	slices.Sort(codes)
	return strings.Join(codes, " ")
}

func unchanged(*jwt.UserClaims) {}

func TestMeshAgentHasFiveFindings(t *testing.T) {
	t.Parallel()
	const five = "A003 A005 A008 A011 A070"
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{Space: "my-team"})
	outside := refmesh.Changed(t, filepath.Join(t.TempDir(), "alice.creds"), m.Issuer, m.Agent, unchanged)
	inside := auditFindings(t, 3, "--dir", m.Dir)
	got := []string{codesOfUser(inside, "alice"), codesOfUser(auditFindings(t, 3, outside.Path), "alice"),
		codesOfUser(inside, "watcher"), codesOfUser(inside, "dashboard")}
	if diff := cmp.Diff([]string{five, five, "A003 A008 A011", "A003 A008 A011"}, got); diff != "" {
		t.Errorf("the agent in and outside the mesh, the observer and the admin (-want +got):\n%s", diff)
	}
}

// An entry that the reference does not grant keeps its own findings, and the baseline of the ordinary agent does not accept them.
func TestMeshAgentWithAnotherEntry(t *testing.T) {
	t.Parallel()
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{})
	baseline := filepath.Join(t.TempDir(), "baseline.json")
	rig.Command(t, 0, "audit", "--dir", m.Dir, "--write-baseline", baseline)
	auditFindings(t, 0, "--dir", m.Dir, "--baseline", baseline)
	for _, tt := range []struct{ dir, entry, code string }{
		{"pub", "cotal.demo.chat.>", "A011"},
		{"pub", ">", "A001"},
		{"sub", ">", "A001"},
		// These are wider than what the reference adds on the same subjects.
		{"pub", "cotal.demo.ctl.delivery.>", "A011"},
		{"pub", "cotal.demo.evp.local.bob", "A011"},
		{"sub", "cotal.demo.ep.v1.>", "A011"},
		{"pub", "$JS.API.CONSUMER.DELETE.EVP_demo.*", "A011"},
	} {
		refmesh.Changed(t, m.Agent.Path, m.Issuer, m.Agent, func(c *jwt.UserClaims) {
			map[string]*jwt.Permission{"pub": &c.Pub, "sub": &c.Sub}[tt.dir].Allow.Add(tt.entry)
		})
		t.Run(tt.dir+" "+tt.entry, func(t *testing.T) {
			found := auditFindings(t, 3, "--dir", m.Dir, "--baseline", baseline)
			if !slices.ContainsFunc(found, func(f meshFinding) bool { return f.Code == tt.code && f.Entry == tt.entry }) {
				t.Errorf("got %s, want %s for the entry", codesOfUser(found, "alice"), tt.code)
			}
		})
	}
}

// Only a mesh's folder spares a service the rules of the contract. Its tags alone do not.
func TestMeshServiceElsewhere(t *testing.T) {
	t.Parallel()
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{})
	for dir, byContract := range map[string]bool{m.Dir: false, t.TempDir(): true} {
		u := refmesh.Changed(t, filepath.Join(dir, "helper.creds"), m.Issuer, m.Agent, func(c *jwt.UserClaims) { c.Name = "helper" })
		found := auditFindings(t, 3, u.Path)
		if got := slices.ContainsFunc(found, func(f meshFinding) bool { return f.Code[0] == 'C' }); got != byContract {
			t.Errorf("%s: got %s, want invariants of the contract: %t", u.Path, codesOfUser(found, "helper"), byContract)
		}
	}
}

// Our own credentials get the findings that the library gives without knowing of meshes, also in a mesh's folder.
func TestMeshLeavesOurCredentials(t *testing.T) {
	t.Parallel()
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{})
	dir, path := filepath.Join(t.TempDir(), "space"), filepath.Join(m.Dir, "ours.creds")
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--topology", "single", "--offline")
	rig.Command(t, 0, "mint", "agent", "--dir", dir, "--set", "owner=local", "--set", "actor=alice",
		"--set", "uid="+strings.Repeat("a", 26), "-o", path)
	cfg := audit.Config{Contract: natstest.Must(matrix.Embedded("cotal-v0.5"))(t), Topology: "single"}
	compare := func(exit int) (got []string) {
		t.Helper()
		cfg.Now = time.Now() // not before the credential was signed
		var want []string
		for _, f := range natstest.Must(audit.Paths(cfg, []string{path}))(t).Findings {
			if f.Severity != audit.Note {
				want = append(want, f.Code+" "+f.Entry)
			}
		}
		for _, f := range auditFindings(t, exit, "--dir", m.Dir, path) {
			got = append(got, f.Code+" "+f.Entry)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("findings (-want +got):\n%s", diff)
		}
		return got
	}
	compare(0)

	const added = "$JS.API.STREAM.INFO.TASK_main" // the reference adds it
	ours := refmesh.User{Path: path, JWT: natstest.Must(jwt.ParseDecoratedJWT([]byte(rig.ReadText(t, path))))(t)}
	refmesh.Changed(t, path, m.Issuer, ours, func(c *jwt.UserClaims) { c.Pub.Allow.Add(added) })
	if got := compare(3); !slices.Contains(got, "A011 "+added) {
		t.Errorf("got %q, want A011 for %s", got, added)
	}
}

func TestMeshIsNeverWritten(t *testing.T) {
	t.Parallel()
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	rig.Command(t, 0, "init", policy)
	rig.Command(t, 0, "apply", policy, "--yes", "--dir", filepath.Join(t.TempDir(), ".cotal"))
	for _, older := range []bool{false, true} {
		m := refmesh.Write(t, t.TempDir(), refmesh.Options{Older: older})
		files := func() map[string]string {
			all := map[string]string{}
			natstest.OK(t, filepath.WalkDir(m.Dir, func(path string, d fs.DirEntry, err error) error {
				if all[path] = ""; err == nil && !d.IsDir() {
					all[path] = string(natstest.Must(os.ReadFile(path))(t))
				}
				return err
			}))
			return all
		}
		before := files()
		for _, tt := range []struct {
			args []string
			exit int
			says string
		}{
			{[]string{"provision", "space", "demo"}, 1, "neither empty nor a space directory"},
			{[]string{"apply", policy, "--yes"}, 1, "neither empty nor a space directory"},
			{[]string{"mint", "observer", "-o", filepath.Join(m.Dir, "new.creds")}, 2, "no space directory"},
			{[]string{"revoke", "alice"}, 2, "no space directory"},
			{[]string{"rotate", "signing-key"}, 2, "no space directory"},
		} {
			if _, errs := rig.Command(t, tt.exit, append(tt.args, "--dir", m.Dir)...); !strings.Contains(errs, tt.says) {
				t.Errorf("%v: got %q, want %q", tt.args, errs, tt.says)
			}
		}
		if !cmp.Equal(before, files()) {
			t.Errorf("older %t: the folder has changed", older)
		}
	}
}
