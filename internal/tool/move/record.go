package move

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

const schema = "cotalctl/move/v1"

// Values of record.Next that are not steps.
const (
	done    = "done"
	undoing = "undo"
)

// record stores the progress of a move. The zero value means that there is no move.
type progress struct {
	Schema string `json:"schema"`
	To     string `json:"to"`     // the target's directory
	Via    string `json:"via"`    // folder of the copy
	Next   string `json:"next"`   // the next step
	Served bool   `json:"served"` // an authority plane was running for the space

	Servers []string `json:"servers"` // names of the target's servers
}

// past reports whether a step has ended.
func (r progress) past(name string) bool { return r.Next == done || index(r.Next) > index(name) }

// recordFiles locates the move files of one space in a directory.
type recordFiles struct{ dir, space string }

func (f recordFiles) path(suffix string) string { return filepath.Join(f.dir, "moves", f.space+suffix) }

// lock fails immediately if another command has the lock, because that command may run for minutes.
func (f recordFiles) lock() (unlock func(), err error) {
	if err := files.MkdirAll(filepath.Dir(f.path(""))); err != nil {
		return nil, err
	}
	if unlock, err = files.TryLock(f.path(".lock")); errors.Is(err, files.ErrLocked) {
		return nil, exit.Refused(fmt.Errorf("another command is moving space %s of %s", f.space, show.Path(f.dir)), "wait for it, or stop it")
	}
	return unlock, err
}

func (f recordFiles) read() (r progress, err error) {
	text, err := source.ReadFile(f.path(".json"))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	known := json.Unmarshal(text, &r) == nil && r.Schema == schema && filepath.IsAbs(r.To) && filepath.IsAbs(r.Via)
	if !known || index(r.Next) < 0 && r.Next != done && r.Next != undoing {
		return progress{}, exit.Failed(fmt.Errorf("%s is not a move record of the format %s", show.Path(f.path(".json")), schema),
			"restore it, or use the cotalctl that wrote it")
	}
	return r, nil
}

func (f recordFiles) write(r progress) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return files.Replace(f.path(".json"), append(text, '\n'))
}

func sameDir(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return a == b || errX == nil && errY == nil && os.SameFile(x, y)
}
