//go:build integration

package root_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// emergencySection is the heading of an emergency in docs/rotation.md, with the commands below it.
var emergencySection = regexp.MustCompile("(?ms)^### ([^\n]+)\n(?:[^#]*?)^```sh\n(.*?)^```")

// TestEmergencyPage runs the commands of each emergency in docs/rotation.md, with or without a running broker. Afterwards the stolen
// credential must fail and the current one must work.
func TestEmergencyPage(t *testing.T) {
	t.Parallel()
	_, page, _ := strings.Cut(rig.ReadText(t, "../../../../docs/rotation.md"), "\n## Recover from a leaked or lost key\n")
	blocks := map[string]string{}
	for _, m := range emergencySection.FindAllStringSubmatch(page, -1) {
		blocks[m[1]] = m[2]
	}
	if n := strings.Count(page, "```sh"); len(blocks) != n || n != 6 {
		t.Fatalf("found %d sections with commands, want all %d", len(blocks), n)
	}
	base, _ := rig.Provisioned(t, "main")
	alice := rig.MintAgent(t, base, "alice")
	for _, tt := range []struct {
		section string
		running bool
		lost    bool // only a backup of the directory exists
		stolen  bool // alice's old credential must be refused afterwards
	}{
		{"A credential was stolen", true, false, true},
		{"A signing key was stolen", true, false, true},
		{"The operator key was stolen", false, false, false},
		{"The directory was stolen", false, false, false},
		{"The directory was lost", false, true, false},
		{"The system credentials expired", false, false, false},
	} {
		t.Run(tt.section, func(t *testing.T) {
			t.Parallel()
			work := t.TempDir()
			dir := filepath.Join(work, "D")
			if tt.lost {
				dir = filepath.Join(work, "backup", "D")
			}
			rig.CopyTree(t, base, dir)
			old := filepath.Join(work, "alice.creds")
			data, err := os.ReadFile(alice)
			natstest.OK(t, err)
			for _, path := range []string{old, filepath.Join(work, "copy.creds")} {
				natstest.OK(t, os.WriteFile(path, data, 0o600))
			}
			run := func() {
				cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", blocks[tt.section])
				cmd.Dir = work
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			}
			after := func(_ *keydir.Dir, url string) {
				if tt.stolen {
					rig.WantRefused(t, url, filepath.Join(work, "copy.creds"))
				}
				rig.ConnectWith(t, url, old).Close()
			}
			if tt.running {
				rig.Visit(t, dir, func(d *keydir.Dir, url string) {
					run()
					after(d, url)
				})
				return
			}
			run()
			rig.Visit(t, filepath.Join(work, "D"), after)
		})
	}
}
