//go:build integration && unix

package issuers

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// trusted counts the key, credential and space files of a directory by name. Seeds are counted together, because their names are random.
func trusted(t testing.TB, dir string) map[string]int {
	t.Helper()
	out := map[string]int{}
	for _, top := range []string{"keys", "creds", "creds.next", "spaces"} {
		err := filepath.WalkDir(filepath.Join(dir, top), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return nil //nolint:nilerr // an absent folder is an answer too
			}
			rel, err := filepath.Rel(dir, path)
			if strings.HasSuffix(rel, ".nk") {
				rel = "seeds"
			}
			out[filepath.ToSlash(rel)]++
			return err
		})
		natstest.OK(t, err)
	}
	notes, err := filepath.Glob(filepath.Join(dir, "*.rotating"))
	natstest.OK(t, err)
	out["system notes"] = len(notes)
	if out["seeds"] == 0 {
		t.Fatalf("%s holds no keys", dir)
	}
	return out
}

// TestKilledTrustConverges kills each rotation and revocation at every step. Other users must still connect, mint must work, and the next
// run must reach the uninterrupted result.
func TestKilledTrustConverges(t *testing.T) {
	t.Parallel()
	base, _ := rig.Provisioned(t, "main")
	remove := []string{"rotate", "signing-key", "--remove-old"}
	for _, tt := range []struct {
		op     string
		next   []string
		before []string // a command to run first
		fresh  bool     // mint alice again after that command
	}{
		{op: "add-key", next: []string{"rotate", "signing-key"}},
		{op: "remove-key", next: remove, before: []string{"rotate", "signing-key"}, fresh: true},
		{op: "rotate-system", next: []string{"rotate", "system"}},
		{op: "revoke"},
	} {
		t.Run(tt.op, func(t *testing.T) {
			t.Parallel()
			start := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, base, start)
			alice := rig.MintAgent(t, start, "alice")
			if tt.before != nil {
				rig.Command(t, 0, append(tt.before, "--dir", start)...)
			}
			if tt.fresh {
				rig.MintAgent(t, start, "alice")
			}
			bob := rig.MintAgent(t, start, "bob")
			copyFile := func(dir string) { // copies alice's file to where the killed process looks for it
				rig.CopyTree(t, filepath.Dir(alice), filepath.Dir(dir))
			}
			reference := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, start, reference)
			copyFile(reference)
			events := rig.Child(t, tt.op, reference, 0)
			if len(events) < 5 {
				t.Fatalf("got events %v, want at least 5", events)
			}
			want := trusted(t, reference)
			for _, at := range rig.KillPoints(t, events) {
				dir := filepath.Join(t.TempDir(), strconv.Itoa(at), "D")
				rig.CopyTree(t, start, dir)
				copyFile(dir)
				rig.Child(t, tt.op, dir, at)
				signable(t, dir, bob, events[at-1])
				next := tt.next
				if next == nil {
					next = []string{"revoke", filepath.Join(filepath.Dir(dir), "alice.creds")}
				}
				rig.Command(t, 0, append(slices.Clone(next), "--dir", dir)...)
				if d := cmp.Diff(want, trusted(t, dir)); d != "" {
					t.Errorf("killed after %s (-uninterrupted +converged):\n%s", events[at-1], d)
				}
				plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--plan", "-o", "json")
				rig.WantOnlyNone(t, plan)
			}
		})
	}
}

// signable checks that an existing user, a newly minted one and a system credential can connect.
func signable(t *testing.T, dir, file, when string) {
	t.Helper()
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		rig.ConnectWith(t, url, file).Close()
		rig.ConnectWith(t, url, rig.MintAgent(t, dir, "carol")).Close()
		rig.ConnectWith(t, url, filepath.Join(dir, "creds", "claims-pusher.creds")).Close()
	})
	if t.Failed() {
		t.Fatalf("killed after %s", when)
	}
}

// TestKilledTrustBesideBroker kills a rotation while the broker runs. The next run must complete it on that broker.
func TestKilledTrustBesideBroker(t *testing.T) {
	t.Parallel()
	base, _ := rig.Provisioned(t, "main")
	for op, next := range map[string][]string{"remove-key": {"rotate", "signing-key", "--remove-old"}, "rotate-system": {"rotate", "system"}} {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			start := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, base, start)
			old := rig.MintAgent(t, start, "alice")
			if op == "remove-key" {
				rig.Command(t, 0, "rotate", "signing-key", "--dir", start)
				rig.MintAgent(t, start, "alice")
			} else {
				old = copyCreds(t, start, "doctor")
			}
			var events []string
			run := func(at int) {
				dir := filepath.Join(t.TempDir(), "D")
				rig.CopyTree(t, start, dir)
				rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
					_, closed := rig.Watched(t, url, old)
					got := rig.Child(t, op, dir, at)
					if at == 0 {
						events = got
					} else {
						rig.Command(t, 0, append(slices.Clone(next), "--dir", dir)...)
					}
					rig.WantClosed(t, url, old, closed)
					rig.ConnectWith(t, url, rig.MintAgent(t, dir, "carol")).Close()
					rig.ConnectWith(t, url, filepath.Join(dir, "creds", "claims-pusher.creds")).Close()
				})
				for name := range trusted(t, dir) {
					if strings.HasSuffix(name, ".rotating") {
						t.Errorf("killed at %d: left %s", at, name)
					}
				}
			}
			run(0)
			for _, at := range rig.KillPoints(t, events) {
				t.Logf("killed after %s", events[at-1])
				run(at)
			}
		})
	}
}
