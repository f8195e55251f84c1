package files_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestFailedWriteKeepsTheOldFile(t *testing.T) {
	dir := t.TempDir()
	path, broken := filepath.Join(dir, "f"), errors.New("broken")
	must.OK(os.WriteFile(filepath.Join(dir, ".f.tmp"), []byte("left by a killed run"), 0o600))
	must.OK(files.Write(path, 0o600, strings.NewReader("old")))
	if err := files.Write(path, 0o600, iotest.ErrReader(broken)); !errors.Is(err, broken) {
		t.Errorf("got %v, want the reader's error", err)
	}
	if got, entries := string(must.Get(os.ReadFile(path))), must.Get(os.ReadDir(dir)); got != "old" || len(entries) != 1 {
		t.Errorf("got %q in %v, want the old file alone", got, entries)
	}
}

func TestLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	synctest.Test(t, func(t *testing.T) {
		unlock := must.Get(files.TryLock(path))
		if _, err := files.TryLock(path); !errors.Is(err, files.ErrLocked) {
			t.Errorf("second TryLock: got %v, want ErrLocked", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := files.Lock(ctx, path); !errors.Is(err, files.ErrLocked) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Lock: got %v, want ErrLocked at the deadline", err)
		}
		time.AfterFunc(time.Second, unlock)
		must.Get(files.Lock(t.Context(), path))()
	})
}

func TestHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	must.OK(os.WriteFile(path, []byte(strings.Repeat("a killed holder ", 5)), 0o600))
	unlock := must.Get(files.Lock(t.Context(), path))
	want := "another command (" + files.ThisProcess() + ")"
	if got := files.Holder(path); got != want {
		t.Errorf("while it is held: got %q, want %q", got, want)
	}
	unlock()
	if got, want := files.Holder(path), "another command"; got != want {
		t.Errorf("afterwards: got %q, want %q", got, want)
	}
}
