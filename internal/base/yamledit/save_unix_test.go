//go:build linux || darwin

package yamledit

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

func TestOnlyOneConcurrentSaveSucceeds(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	var saved atomic.Int32
	var all sync.WaitGroup
	for i := range byte(16) {
		all.Go(func() {
			if Save(file, nil, []byte{i}) == nil {
				saved.Add(1)
			}
		})
	}
	if all.Wait(); saved.Load() != 1 {
		t.Errorf("%d saves succeeded, want 1", saved.Load())
	}
}

func TestSaveKeepsOwner(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	file := filepath.Join(t.TempDir(), "file")
	var stat syscall.Stat_t
	err := errors.Join(Save(file, nil, nil), os.Chown(file, 1234, 4321), Save(file, nil, []byte("a")), syscall.Stat(file, &stat))
	if err != nil || stat.Uid != 1234 || stat.Gid != 4321 {
		t.Errorf("owner %d:%d, error %v", stat.Uid, stat.Gid, err)
	}
}
