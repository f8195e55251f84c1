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

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Archive adds events to {root}/{agent}/{session}.jsonl (§3.1 item 2), except those that the file has already.
// Only the owner can read what it creates.
type Archive struct {
	Root string

	files map[string]bool
	seen  Seen
	name  string // of the one file that is open
	file  *os.File
}

// Add writes an event in one call. Events of no session go to @agent.jsonl.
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

// whole takes back the part of a line that a full disk has let through.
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

// Files returns, sorted, the files below Root that have the events.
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
	if err := errors.Join(a.Close(), os.MkdirAll(a.Root, 0o700)); err != nil {
		return err
	}
	root, err := os.OpenRoot(a.Root) // no link leads out of it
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

// load remembers the events of the open file, and ends its last line if that is torn.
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

// fileName keeps a name in the grammar of §9 item 6, and writes other bytes as %XX. A long name ends in its hash.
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
	if text == "" || name.Len() <= longest && filepath.IsLocal(name.String()) { // on Windows, NUL is not
		return name.String()
	}
	hash := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%.64s~%x", name.String(), hash[:16])
}
