//go:build integration

package root_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// smallDisk mounts a tmpfs of the given size, or skips the test if that is not permitted.
func smallDisk(t *testing.T, kib int) (path string) {
	t.Helper()
	path = t.TempDir()
	err := syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprintf("size=%dk", kib))
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		t.Skipf("may not mount a small file system: %v", err)
	}
	natstest.OK(t, err)
	t.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return path
}

// oneLine checks that stderr has one error and one hint, and that stdout is empty.
func oneLine(t *testing.T, stdout, stderr string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	if stdout != "" || len(lines) != 2 || !strings.HasPrefix(lines[0], "cotalctl: error: ") || !strings.HasPrefix(lines[1], "cotalctl: hint: ") {
		t.Errorf("got %q on stdout and on stderr\n%s\nwant an error and a hint", stdout, stderr)
	}
}

// TestFullDisk provisions on ever larger disks, so that first cotalctl and then the broker runs out of space. No partial file remains, and
// a run with enough space finishes.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	byTool, byBroker := 0, 0
	for kib := 24; kib <= 168; kib += 48 {
		dir := filepath.Join(smallDisk(t, kib), "D")
		stdout, stderr := rig.Command(t, 1, "provision", "space", "main", "--dir", dir)
		oneLine(t, stdout, stderr)
		if strings.Contains(stderr, "error: write ") {
			byTool++
		}
		if strings.Contains(stderr, "$JS.API.") {
			byBroker++
		}
		for _, pattern := range []string{".*.tmp", "*/.*.tmp", "*/*/.*.tmp"} {
			if left, err := filepath.Glob(filepath.Join(dir, pattern)); err != nil || len(left) > 0 {
				t.Errorf("%d KiB: left %v (%v)", kib, left, err)
			}
		}
		natstest.OK(t, syscall.Mount("", filepath.Dir(dir), "tmpfs", syscall.MS_REMOUNT, "size=16m"))
		rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
		plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "-o", "json")
		rig.WantOnlyNone(t, plan)
	}
	if byTool == 0 || byBroker == 0 {
		t.Errorf("the disk was full for the tool %d times and for the broker %d times, want both", byTool, byBroker)
	}
}

// TestFullDiskCredential checks that mint leaves no file behind on a full disk.
func TestFullDiskCredential(t *testing.T) {
	t.Parallel()
	space, _ := rig.Provisioned(t, "main")
	disk := smallDisk(t, 32)
	out := filepath.Join(disk, "alice.creds")
	mint := func(want int) (string, string) {
		t.Helper()
		return rig.Command(t, want, "mint", "agent", "--dir", space, "--set", "owner=local", "--set", "actor=alice", "--set",
			"uid="+strings.Repeat("a", 26), "-o", out)
	}
	fill, err := os.Create(filepath.Join(disk, "fill"))
	natstest.OK(t, err)
	defer fill.Close()
	for err == nil {
		_, err = fill.Write(make([]byte, 4096))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	stdout, stderr := mint(1)
	oneLine(t, stdout, stderr)
	if !strings.Contains(stderr, "no space left") {
		t.Errorf("got %s, want the reason", stderr)
	}
	if entries, err := os.ReadDir(disk); err != nil || len(entries) != 1 {
		t.Errorf("got %v (%v), want the filler alone", entries, err)
	}
	natstest.OK(t, fill.Truncate(0))
	mint(0) // control: the mint succeeds once the disk has room
}

// TestFullDiskEndsUp checks that up exits on a full disk, where its broker would silently drop every write. Acknowledged messages survive
// the restart.
func TestFullDiskEndsUp(t *testing.T) {
	s := rig.NewPlaneShell(t)
	disk := smallDisk(t, 16<<10)
	dir, fill := " --dir '"+filepath.Join(disk, "D")+"'", filepath.Join(disk, "fill")
	start := func() rig.ShellJob {
		up := s.Start("cotalctl up --broker 127.0.0.1:-1" + dir)
		s.Await(`is ready on`, up.Output)
		s.Run("cotalctl principal activate alice --channel team -o alice.creds" + dir)
		return up
	}
	up := start()
	s.Run("cotalctl say --creds alice.creds team before")
	if err := os.WriteFile(fill, make([]byte, 16<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	_ = s.Start("cotalctl say --timeout 2s --creds alice.creds team " + strings.Repeat("x", 70_000)).Wait() // up may have ended already
	s.Await(`^cotalctl: error: the broker cannot write to its store: .*no space left`, up.Output)
	s.Ends(up, 1, "free some space")

	s.OK(os.Remove(fill))
	up = start()
	s.Run("cotalctl say --creds alice.creds team after")
	s.Ends(s.Start("cotalctl history --creds alice.creds team"), 0, "#team alice: before\n#team alice: after")
	s.OK(up.Process.Signal(syscall.SIGTERM))
	s.Ends(up, 0, "")
}

// A broker reserves the full size of the event log, and the demo has no flag for it.
func TestAEPDemoOnASmallDisk(t *testing.T) {
	t.Parallel()
	demo := exec.CommandContext(t.Context(), "cotalctl", "aep", "demo")
	demo.Env = append(os.Environ(), "TMPDIR="+smallDisk(t, 256<<10))
	if out, err := demo.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
