package keydir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// write atomically replaces the file rel, and reports whether its bytes changed. The caller holds the lock.
func (d *Dir) write(rel string, data []byte) (bool, error) {
	if !d.writable() {
		return false, fmt.Errorf("%s: %w", rel, ErrNotLocked)
	}
	old, err := readRegular(d.join(rel))
	if err == nil && bytes.Equal(old, data) {
		return false, nil
	}
	if err := d.mkdir(filepath.Dir(rel)); err != nil {
		return false, err
	}
	if err := files.Replace(d.join(rel), data); err != nil {
		return false, err
	}
	return true, d.wrote(rel)
}

// wrote calls the observer of writes, which may abort the operation.
func (d *Dir) wrote(rel string) error {
	if d.onWrite == nil {
		return nil
	}
	if err := d.onWrite(filepath.ToSlash(rel)); err != nil {
		return &stoppedError{err}
	}
	return nil
}

// stoppedError is an error from the observer. It simulates a kill, so nothing is cleaned up.
type stoppedError struct{ error }

func (e *stoppedError) Unwrap() error { return e.error }

func (d *Dir) mkdir(rel string) error {
	if err := files.MkdirAll(d.join(rel)); err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	return nil
}

// sweep removes the temporary files of a killed run. It skips the temporary file of broker.json, which is written under the broker's lock.
func (d *Dir) sweep() error {
	var errs []error
	for _, top := range []string{"", "keys", "creds", "spaces"} {
		errs = append(errs, filepath.WalkDir(d.join(top), func(path string, e fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist):
				return nil
			case err != nil:
				return err
			case e.IsDir() && top == "" && path != d.path: // "" stands for the files at the top, without the folders
				return fs.SkipDir
			case isTemp(e.Name()) && e.Type().IsRegular():
				return os.Remove(path)
			}
			return nil
		}))
	}
	return errors.Join(errs...)
}

// isTemp reports whether a file is the temporary file of a write, other than that of broker.json.
func isTemp(name string) bool {
	return strings.HasPrefix(name, files.TmpPrefix) && strings.HasSuffix(name, files.TmpSuffix) && name != files.TmpPrefix+brokerFile+files.TmpSuffix
}

// readFile reads a file of the directory. It returns ErrNotFound if the file does not exist.
func (d *Dir) readFile(rel string) ([]byte, error) {
	data, err := readRegular(d.join(rel))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", d.join(rel), ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return data, nil
}

// maxFile limits the size of a file that is read. It is many times the size of the largest record or account.
const maxFile = 16 << 20

// readRegular reads a regular file of at most maxFile bytes. A pipe would block, and a device might never end.
func readRegular(path string) ([]byte, error) {
	if err := checkRegular(path); err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err == nil && len(data) > maxFile {
		err = fmt.Errorf("%s is larger than %d bytes", path, maxFile)
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// checkRegular fails if path exists and is not a regular file.
func checkRegular(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file (mode %s)", path, info.Mode().Type())
	}
	return nil
}

func (d *Dir) exists(rel string) (bool, error) {
	_, err := os.Lstat(d.join(rel))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ErrDamaged matches the error of a JSON file whose contents cannot be used. A revocation goes on without such a file where it can.
var ErrDamaged = errors.New("the file is damaged")

// damageError is an error that also matches [ErrDamaged].
type damageError struct{ error }

func (e damageError) Unwrap() []error { return []error{e.error, ErrDamaged} }

// readJSON decodes a JSON file, and reports whether it exists.
func (d *Dir) readJSON(rel string, into any) (bool, error) {
	text, err := d.readFile(rel)
	if err == nil {
		text, err = source.Text(d.join(rel), text) // people edit servers.json
	}
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return false, damageError{damaged(d.join(rel), err)}
	}
	return true, nil
}

func (d *Dir) writeJSON(rel string, value any) error {
	text, err := json.Marshal(value)
	if len(text) > maxFile { // a larger file could not be read back
		err = fmt.Errorf("the file would have %d bytes, but the limit is %d", len(text), maxFile)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", rel, err)
	}
	_, err = d.write(rel, text)
	return err
}

// removeFile deletes a file and syncs its folder, so that later writes cannot reach the disk first.
func (d *Dir) removeFile(rel string) error {
	err := os.Remove(d.join(rel))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove: %w", err)
	}
	if err := files.SyncDir(filepath.Dir(d.join(rel))); err != nil {
		return err
	}
	return d.wrote(rel)
}

// remove deletes files and folders. A missing path is not an error.
func (d *Dir) remove(rels ...string) error {
	for _, rel := range rels {
		if err := os.RemoveAll(d.join(rel)); err != nil {
			return fmt.Errorf("remove: %w", err)
		}
	}
	return nil
}

// removeIfLocked removes a leftover file if the directory is locked. Otherwise the next edit removes it.
func (d *Dir) removeIfLocked(rel string) error {
	if !d.writable() {
		return nil
	}
	return d.remove(rel)
}

// list returns the sorted names in a folder. A missing folder is empty.
func (d *Dir) list(rel string) ([]string, error) {
	entries, err := source.ReadDir(d.join(rel))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list: %w", err)
	}
	out := make([]string, 0, len(entries))
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out, nil
}
