package yamledit

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/files"
)

// ErrChanged is returned if another program wrote the file after it was read.
var ErrChanged = errors.New("the file changed after it was read")

// Save replaces the file atomically if it still contains old; nil means that it must not exist. It keeps mode and owner, and follows a
// symbolic link.
func Save(path string, old, data []byte) error {
	return stage(path, data, func(staged, path string) error {
		defer lock(filepath.Dir(path))()
		now, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !bytes.Equal(now, old) {
			return ErrChanged
		}
		return files.Rename(staged, path)
	})
}

// Writable returns an error if the file, whose content is data, could not be edited and saved.
func Writable(path string, data []byte) error {
	switch {
	case !utf8.Valid(data):
		return errors.New("it is not UTF-8")
	case bytes.Count(data, []byte("\r")) != bytes.Count(data, []byte("\r\n")):
		return errors.New("its lines must end in LF or CRLF, not CR")
	case json.Valid(data):
		return errors.New("it is JSON, and the new lines are YAML")
	}
	return stage(path, data, func(string, string) error { return nil })
}

// stage writes data to a temporary file beside path, and calls use with both paths.
func stage(path string, data []byte, use func(staged, path string) error) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	name := filepath.Join(filepath.Dir(path), fmt.Sprintf(".learn-%d-%.8x", os.Getpid(), sha256.Sum256(data)))
	tmp, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer os.Remove(name)
	if err := errors.Join(fill(tmp, path, data), tmp.Close()); err != nil {
		return err
	}
	return use(name, path)
}

// fill gives the temporary file its data, and the mode and owner of the file that it replaces.
func fill(tmp *os.File, path string, data []byte) error {
	if info, err := os.Lstat(path); err == nil {
		if !info.Mode().IsRegular() || info.Mode().Perm()&0o200 == 0 {
			return errors.New("it is not a writable regular file")
		}
		err := files.KeepOwner(tmp, info)
		if _, chown := errors.AsType[*fs.PathError](err); chown { // the original error would name the temporary file
			return errors.New("its owner or group cannot be kept")
		}
		if err := cmp.Or(err, tmp.Chmod(info.Mode().Perm())); err != nil {
			return err
		}
	}
	if _, err := tmp.Write(data); err != nil {
		return err
	}
	return tmp.Sync()
}
