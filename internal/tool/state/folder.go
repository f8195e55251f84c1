package state

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// The parts of a state.
const (
	Dir       = "dir"        // a space directory
	Out       = "out"        // the credentials of listed users, in a folder for each policy
	NscStores = "nsc/stores" // one operator
	NscKeys   = "nsc/keys"
	Records   = "conf" // what apply keeps beside a configuration
)

const (
	folderPrefix = "cotalctl-state-"
	lockSuffix   = ".lock"
	packedAt     = "/state" // the directory's path in a packed server.conf
)

// Folder is a private folder that holds a state while a command runs.
type Folder struct {
	path   string // its name is also that of the run's lease
	unlock func()
}

// Path returns the path of a part.
func (f *Folder) Path(part ...string) string {
	return filepath.Join(f.path, "files", filepath.FromSlash(path.Join(part...)))
}

// Scratch returns a path whose content is not saved.
func (f *Folder) Scratch() string { return filepath.Join(f.path, "scratch") }

// tempDir prefers a file system in memory, so that no seed reaches a disk. macOS and Windows have none.
func tempDir() string {
	for _, dir := range []string{os.Getenv("TMPDIR"), os.Getenv("XDG_RUNTIME_DIR"), "/dev/shm"} {
		if info, err := os.Stat(dir); err == nil && info.IsDir() && filepath.IsAbs(dir) {
			return dir
		}
	}
	return os.TempDir()
}

// newFolder takes the lock before it makes the folder, so a folder with a free lock is that of a killed run.
func newFolder() (f *Folder, err error) {
	f = &Folder{path: filepath.Join(tempDir(), folderPrefix+rand.Text())}
	if f.unlock, err = files.TryLock(f.path + lockSuffix); err != nil {
		return nil, fmt.Errorf("the state cannot be unpacked (TMPDIR says where): %w", err)
	}
	if err := files.MkdirAll(f.Path()); err != nil {
		return nil, errors.Join(err, f.remove())
	}
	return f, nil
}

func (f *Folder) remove() error {
	err := os.RemoveAll(f.path)
	f.unlock() // Windows removes no open file
	return errors.Join(err, files.Remove(f.path+lockSuffix))
}

// sweep removes the folders of this user's killed runs, and returns their names.
func sweep() (killed map[string]bool, err error) {
	killed = map[string]bool{}
	entries, _ := os.ReadDir(tempDir()) // newFolder reports a folder that cannot be used
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), folderPrefix) {
			continue
		}
		f := &Folder{path: filepath.Join(tempDir(), e.Name())}
		if info, err := e.Info(); err != nil || files.CheckPrivate(f.path, info) != nil {
			continue
		}
		if f.unlock, _ = files.TryLock(f.path + lockSuffix); f.unlock != nil {
			killed[e.Name()], err = true, errors.Join(err, f.remove())
		}
	}
	return killed, err
}

// Import copies the files below from into a part. keep may be nil.
func (f *Folder) Import(from, part string, keep func(name string) bool) error {
	tree, err := readTree(from, part, keep)
	return cmp.Or(err, f.unpack(tree))
}

func (f *Folder) unpack(tree map[string][]byte) error {
	for name, data := range tree {
		if err := files.MkdirAll(f.Path(path.Dir(name))); err != nil {
			return err
		}
		if name == path.Join(Dir, keydir.ServerFile) {
			data = keydir.Relocate(data, f.Path(Dir))
		}
		if !strings.HasSuffix(name, "/") {
			if err := writePrivate(f.Path(name), data); err != nil {
				return err
			}
		}
	}
	return nil
}

// writePrivate is [os.WriteFile], but on Windows a new file gets an access list of its own.
func writePrivate(path string, data []byte) error {
	file, err := files.CreatePrivate(path)
	if errors.Is(err, fs.ErrExist) {
		return os.WriteFile(path, data, files.FileMode)
	} else if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// readTree reads the files below root, and names them as if they were below part. It leaves out what belongs to one machine or one run.
func readTree(root, part string, keep func(name string) bool) (map[string][]byte, error) {
	tree := map[string][]byte{}
	err := fs.WalkDir(os.DirFS(root), ".", func(rel string, e fs.DirEntry, err error) error {
		name, at := path.Join(part, rel), filepath.Join(root, rel)
		switch {
		case err != nil || rel == ".":
		case isLocal(name) && e.IsDir():
			return fs.SkipDir
		case isLocal(name), e.Type()&fs.ModeSocket != 0, !e.IsDir() && keep != nil && !keep(name):
		case e.IsDir():
			if entries, _ := os.ReadDir(at); len(entries) == 0 && keep == nil {
				tree[name+"/"] = nil
			}
		default:
			var data []byte
			if data, err = readLinked(at); err == nil && name == path.Join(Dir, keydir.ServerFile) {
				data = keydir.Relocate(data, packedAt)
			}
			if err == nil {
				tree[name] = data
			}
		}
		if errors.Is(err, fs.ErrNotExist) && rel != "." { // another goroutine has removed it
			return nil
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", root, err)
	}
	return tree, nil
}

func isLocal(name string) bool {
	folder, base := path.Split(name)
	return base == ".git" || base == lockSuffix || folder == Dir+"/" && keydir.IsLocal(base) ||
		strings.HasPrefix(base, files.TmpPrefix) && strings.HasSuffix(base, files.TmpSuffix)
}

// readLinked reads a regular file, or a link to one.
func readLinked(path string) ([]byte, error) {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	return target.ReadFile(resolved)
}
