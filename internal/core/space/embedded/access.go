package embedded

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/show"
)

// AccessError reports a store file that nats-server cannot open, for example after a server ran as another user. The server would start
// without that stream, consumer or account, and only log a warning.
type AccessError struct {
	Dir   string // space directory
	Path  string
	Owner int // user id of the file's owner; it is this process's user if only the mode is wrong
	Mode  fs.FileMode
}

// Error names the file, its owner and its mode.
func (e *AccessError) Error() string {
	const effect = ": the broker cannot open it, and would start without its data"
	if e.Owner == os.Geteuid() {
		return fmt.Sprintf("%s has mode %04o%s", e.Path, e.Mode, effect)
	}
	name := ""
	if u, err := user.LookupId(strconv.Itoa(e.Owner)); err == nil {
		name = " (" + u.Username + ")"
	}
	return fmt.Sprintf("%s belongs to user %d%s, not to user %d%s", e.Path, e.Owner, name, os.Geteuid(), effect)
}

// Hint says what to do next. Running as the owner of the file does not help: the space directory belongs to this user.
func (e *AccessError) Hint() string {
	stores := show.Word(filepath.Join(e.Dir, jetstreamDir)) + " " + show.Word(filepath.Join(e.Dir, resolverDir))
	if e.Owner == os.Geteuid() {
		return "chmod -R u+rwX " + stores
	}
	return fmt.Sprintf("a nats-server ran on the directory as another user: as root, run chown -R %d %s", os.Geteuid(), stores)
}

// The stores of a broker in a space directory.
const (
	jetstreamDir = "jetstream"
	resolverDir  = "resolver"
)

// Permission bits for access(2).
const (
	reads  = 4
	writes = 2
	enters = 1
)

// neededAccess maps a file extension to the access that nats-server needs (see its filestore.go and dirstore.go). A file that the server
// replaces as a whole only needs to be readable. The server opens no other files.
var neededAccess = map[string]uint32{".inf": reads, ".sum": reads, ".key": reads, ".dat": reads, ".db": reads | writes, ".blk": reads | writes,
	".jwt": reads | writes, ".tmp": writes}

// list returns the subdirectories of a store directory, which may be missing. It fails if nats-server could not open dir or a file in dir.
func list(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = access(dir, reads|writes|enters)
	}
	if err != nil {
		return nil, explainOpen(dir, err)
	}
	var out []string
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		mode := e.Type()
		if mode&fs.ModeSymlink != 0 {
			if info, err := os.Stat(path); err == nil {
				mode = info.Mode()
			}
		}
		if mode.IsDir() {
			out = append(out, e.Name())
		} else if how, known := neededAccess[filepath.Ext(path)]; known {
			if err := access(path, how); err != nil {
				return nil, explainOpen(path, err)
			}
		}
	}
	return out, nil
}

// explainOpen turns a permission error into an [AccessError], and wraps other errors. It returns nil for a missing path.
func explainOpen(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if errors.Is(err, fs.ErrPermission) {
		if info, statErr := os.Stat(path); statErr == nil {
			return &AccessError{Path: path, Owner: owner(info), Mode: info.Mode().Perm()}
		}
	}
	return fmt.Errorf("store: %s: %w", path, err)
}
