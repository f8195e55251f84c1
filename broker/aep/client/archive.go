package client

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Archive appends events to {root}/{agent}/{session}.jsonl (§3.1 item 2), skipping those already in the file. It creates files that only
// their owner can read.
type Archive struct {
	Root string

	files map[string]bool
	seen  Seen
	name  string // name of the open file
	file  *os.File
}

// Add appends an event with a single write. Events without a session go to @agent.jsonl.
func (a *Archive) Add(e *aep.Event) error {
	name := filepath.Join(fileName(e.Agent), cmp.Or(fileName(e.Session), "@agent")+".jsonl")
	if name != a.name {
		if err := a.open(name); err != nil {
			return err
		}
	}
	if !a.seen.First(e) {
		return nil
	}
	return aep.NewWriter(whole{a.file}).Write(e)
}

// whole is a writer that removes a partly written line, as after a full disk.
type whole struct{ file *os.File }

func (w whole) Write(line []byte) (int, error) {
	n, err := w.file.Write(line)
	if err != nil && n > 0 {
		if end, failed := w.file.Seek(0, io.SeekCurrent); failed == nil && w.file.Truncate(end-int64(n)) == nil {
			n = 0
		}
	}
	return n, err
}

// Files returns the sorted names of the files in use, relative to Root.
func (a *Archive) Files() []string { return slices.Sorted(maps.Keys(a.files)) }

// Close closes the file that is open.
func (a *Archive) Close() (err error) {
	if a.file != nil {
		err = a.file.Close()
	}
	a.name, a.file = "", nil
	return err
}

func (a *Archive) open(name string) error {
	if err := errors.Join(a.Close(), files.MkdirAll(a.Root)); err != nil {
		return err
	}
	root, err := os.OpenRoot(a.Root) // prevents symlinks from escaping Root
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	if a.file, err = root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
		return err
	}
	if a.name = name; a.files[name] {
		return nil
	}
	if a.files == nil {
		a.files = map[string]bool{}
	}
	a.files[name] = true
	return a.load()
}

// load marks the events in the open file as seen, and adds a newline if the last line is incomplete.
func (a *Archive) load() error {
	for reader := aep.NewReader(a.file); ; {
		e, err := reader.Next()
		if _, bad := errors.AsType[*aep.LineError](err); err == io.EOF {
			break
		} else if err == nil {
			a.seen.First(e)
		} else if !bad {
			return err
		}
	}
	size, err := a.file.Seek(0, io.SeekEnd)
	if err != nil || size == 0 {
		return err
	}
	var last [1]byte
	if _, err = a.file.ReadAt(last[:], size-1); err == nil && last[0] != '\n' {
		_, err = a.file.WriteString("\n")
	}
	return err
}

// fileName turns text into a file name (§9 item 6). It writes disallowed bytes as %XX, and shortens a long name with a hash.
func fileName(text string) string {
	const longest = 128
	var name strings.Builder
	for i, b := range []byte(text[:min(len(text), longest+1)]) {
		plain := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9'
		if plain || i > 0 && (b == '_' || b == '-' || b == '.' && i < len(text)-1) {
			name.WriteByte(b)
		} else {
			fmt.Fprintf(&name, "%%%02X", b)
		}
	}
	if text == "" || name.Len() <= longest && filepath.IsLocal(name.String()) { // IsLocal rejects Windows device names such as NUL
		return name.String()
	}
	hash := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%.64s~%x", name.String(), hash[:16])
}
