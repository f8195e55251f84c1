package root_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
)

// watchOpens returns a function that reports whether one of the files was opened since its last call.
func watchOpens(t *testing.T, paths ...string) func() bool {
	t.Helper()
	fd := natstest.Must(syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC))(t)
	t.Cleanup(func() { _ = syscall.Close(fd) })
	for _, path := range paths {
		natstest.Must(syscall.InotifyAddWatch(fd, path, syscall.IN_OPEN))(t)
	}
	return func() bool {
		n, _ := syscall.Read(fd, make([]byte, 1<<16)) // the kernel queues an event before the open returns
		return n > 0
	}
}

func TestMeshSeedsAreNotOpened(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"current", "older", "linked"} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			project := t.TempDir()
			m := refmesh.Write(t, project, refmesh.Options{Older: layout == "older"})
			if layout == "linked" {
				elsewhere := filepath.Join(t.TempDir(), "state")
				natstest.OK(t, os.Rename(m.Dir, elsewhere))
				natstest.OK(t, os.Symlink(elsewhere, m.Dir))
			}
			secret, public := watchOpens(t, append(m.SeedFiles, m.Decoy.Path)...), watchOpens(t, m.Conf)
			for _, tt := range []struct {
				exit int
				args []string
			}{
				{3, []string{"audit", "--dir", m.Dir}},
				{3, []string{"audit", project}},
				{3, []string{"audit", filepath.Join(m.Dir, "auth")}},
				{0, []string{"users", "--dir", m.Dir}},
				{0, []string{"who-can", "read", "DM_demo", "--dir", m.Dir}},
				{1, []string{"doctor", "--dir", m.Dir}}, // the configuration has no port
			} {
				rig.Command(t, tt.exit, tt.args...)
				if seeds, conf := secret(), public(); seeds || !conf {
					t.Errorf("%v: opened seeds or the store: %t; opened server.conf: %t", tt.args, seeds, conf)
				}
			}
		})
	}
}
