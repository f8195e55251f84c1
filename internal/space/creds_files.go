package space

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/source"
)

// HeldFile is a credential file that a directory holds; Parsed is nil where it is none, and Err says why.
type HeldFile struct {
	Name   string // as a person finds it
	Parsed *mint.Parsed
	Err    error
}

// withoutCreds are the parts of a space directory that hold no credentials, and many files.
var withoutCreds = []string{"jetstream", "resolver", "keys", "issued"}

// HeldFiles reads the .creds files below a directory, by path; an absent directory holds none.
func HeldFiles(dir string) ([]HeldFile, error) {
	var out []HeldFile
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && e.IsDir() && path != dir && slices.Contains(withoutCreds, e.Name()) {
			return filepath.SkipDir
		}
		if err != nil || e.IsDir() || source.Junk(e.Name()) || !strings.HasSuffix(path, ".creds") {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		f, err := ReadHeld(path, filepath.ToSlash(name))
		out = append(out, f)
		return err
	})
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return out, err
}

// ReadHeld reads one file, under a name that a person finds it by.
func ReadHeld(path, name string) (HeldFile, error) {
	f := HeldFile{Name: name}
	data, err := source.ReadFile(path)
	if err != nil {
		return f, err
	}
	f.Parsed, f.Err = mint.ReadCreds(data)
	return f, nil
}

// largestHeld is the largest CONNECT line of the .creds files below a directory. Files that hold no credential do not count.
func largestHeld(dir string) (int, error) {
	files, err := HeldFiles(dir)
	largest := 0
	for _, f := range files {
		if f.Parsed != nil {
			largest = max(largest, (&mint.Credential{JWT: f.Parsed.JWT}).ConnectBytes(""))
		}
	}
	return largest, err
}
