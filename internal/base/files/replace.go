// Package files writes files so that a kill leaves either the old content or the new, and checks that secret files are private.
package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// File is one file for [ReplaceAll].
type File struct {
	Path   string
	Data   []byte
	Staged bool // [Stage] created its temporary file, which is kept if the write fails
}

// syncers is the number of files that are synced at once. A file system can commit concurrent syncs together.
const syncers = 16

// ReplaceAll is [Replace] for many files, with one sync of each folder. It returns the error of each file.
func ReplaceAll(files []File) []error {
	errs := make([]error, len(files))
	var wait sync.WaitGroup
	for first := range min(syncers, len(files)) {
		wait.Go(func() {
			for i := first; i < len(files); i += syncers {
				errs[i] = files[i].replace()
			}
		})
	}
	wait.Wait()
	synced := map[string]error{}
	for i, f := range files {
		if errs[i] != nil {
			continue
		}
		folder := filepath.Dir(f.Path)
		if _, done := synced[folder]; !done {
			synced[folder] = SyncDir(folder)
		}
		errs[i] = synced[folder]
	}
	return errs
}

func tempOf(path string) string {
	return filepath.Join(filepath.Dir(path), TmpPrefix+filepath.Base(path)+TmpSuffix)
}

func (f File) replace() error {
	tmp := tempOf(f.Path)
	open := reopen
	if !f.Staged {
		if err := Remove(tmp); err != nil {
			return fmt.Errorf("cannot remove a leftover temporary file: %w", err)
		}
		open = CreatePrivate
	}
	err := writeTo(tmp, open, f.Data, true)
	if err == nil {
		err = Rename(tmp, f.Path)
	}
	if err != nil && !f.Staged {
		_ = os.Remove(tmp) // report the write error instead; the next run tries to remove the file again
	}
	return notWritten(f.Path, err)
}

func notWritten(path string, err error) error {
	if err == nil {
		return nil
	}
	return exit.WithHint(fmt.Errorf("write %s: %w", path, WithoutPath(err)),
		"the file is unchanged; check free space and permissions, then run the command again to continue")
}

// Stage writes data to the temporary file of path, without a sync. If the process is killed, the next run finds the file with [Leftover].
func Stage(path string, data []byte) error {
	if err := Remove(tempOf(path)); err != nil {
		return fmt.Errorf("cannot remove a leftover temporary file: %w", err)
	}
	err := writeTo(tempOf(path), CreatePrivate, data, false)
	if err != nil {
		_ = os.Remove(tempOf(path)) // the temporary file may contain part of a seed
	}
	return notWritten(path, err)
}

// Leftover names the temporary file of path, if a killed run has left one that is private to this user.
func Leftover(path string) (string, bool) {
	return tempOf(path), CheckPrivateFile(tempOf(path)) == nil
}

// CreatePrivate makes a new file that only this user can open.
func CreatePrivate(path string) (*os.File, error) { return create(path, FileMode) }

// reopen does not empty the file, so that a kill cannot lose what was staged.
func reopen(path string) (*os.File, error) { return os.OpenFile(path, os.O_WRONLY, 0) }

func writeTo(path string, open func(string) (*os.File, error), data []byte, sync bool) error {
	f, err := open(path)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if info, _ := f.Stat(); err == nil && (info == nil || info.Size() > int64(len(data))) {
		err = f.Truncate(int64(len(data)))
	}
	if err == nil && sync {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Replace atomically writes data to path with mode 0600, using a temporary file, a sync and a rename. On failure path is unchanged and
// the temporary file is removed. The temporary name is fixed, so the next run removes anything that a killed run left there, seeds
// included.
func Replace(path string, data []byte) error {
	if err := (File{Path: path, Data: data}).replace(); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// Create is Replace for a file that must not exist: if the path is taken, the error is an fs.ErrExist. Of several processes
// that create one path, one succeeds.
func Create(path string, data []byte) error {
	tmp := filepath.Join(filepath.Dir(path), TmpPrefix+filepath.Base(path)+"."+strconv.Itoa(os.Getpid())+TmpSuffix)
	_ = os.Remove(tmp) // left by a killed process with the same pid
	defer os.Remove(tmp)
	err := writeTo(tmp, CreatePrivate, data, true)
	if err == nil {
		err = os.Link(tmp, path) // unlike a rename, a link fails if path exists
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s: %w", path, fs.ErrExist)
	case err != nil:
		return exit.WithHint(fmt.Errorf("write %s: %w", path, WithoutPath(err)), "check the folder, its permissions and its free space")
	}
	return SyncDir(filepath.Dir(path))
}

// Rename is [os.Rename]. On Windows it waits up to 2 s for other processes to close the files, and so does [Remove].
func Rename(from, to string) error {
	return whenClosed(func() error { return os.Rename(from, to) })
}

// Remove deletes a file. A missing file is not an error.
func Remove(path string) error {
	if err := whenClosed(func() error { return os.Remove(path) }); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// WithoutPath strips the temporary file's path from an error.
func WithoutPath(err error) error {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err
	}
	return err
}

// Write is like [Replace], for a file of any mode whose content may be large. It returns the system's errors unchanged. A path must have
// one writer at a time.
func Write(path string, mode fs.FileMode, content io.Reader) error {
	return write(path, mode, func(f *os.File) error {
		_, err := io.Copy(f, content)
		return err
	})
}

// Rewrite is like [Write], for a file that exists. It keeps who may read the file.
func Rewrite(path string, data []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return write(path, FileMode, func(f *os.File) error {
		_, err := f.Write(data)
		return cmp.Or(err, KeepOwner(f, info), f.Chmod(info.Mode()))
	})
}

func write(path string, mode fs.FileMode, fill func(*os.File) error) error {
	tmp := tempOf(path)
	_ = os.Remove(tmp) // left by a killed run; if this fails, create reports it
	f, err := create(tmp, mode)
	if err != nil {
		return err
	}
	defer os.Remove(tmp)
	if err := cmp.Or(fill(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := Rename(tmp, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}
