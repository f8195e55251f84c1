package record

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// CredsFile is a .creds file in a directory. If it does not parse, Parsed is nil and Err is set.
type CredsFile struct {
	Name   string // the path to show to the user
	Parsed *mint.Parsed
	Err    error
}

// skippedFolders are large folders of a space directory that never contain credentials.
var skippedFolders = []string{"jetstream", "resolver", "keys", "issued"}

// CredsFiles reads the .creds files below a directory, sorted by path. A missing directory is not an error.
func CredsFiles(dir string) ([]CredsFile, error) {
	var out []CredsFile
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isSubfolder := e.IsDir() && path != dir
		if isSubfolder && slices.Contains(skippedFolders, e.Name()) {
			return filepath.SkipDir
		}
		isCreds := strings.HasSuffix(path, ".creds") && !source.Junk(e.Name()) // junk is what an editor or a file system leaves behind
		if e.IsDir() || !isCreds {
			return nil
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		f, err := ReadCredsFile(path, filepath.ToSlash(name))
		out = append(out, f)
		return err
	})
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return out, err
}

// ReadCredsFile reads one .creds file. name is the path to show to the user.
func ReadCredsFile(path, name string) (CredsFile, error) {
	f := CredsFile{Name: name}
	data, err := source.ReadFile(path)
	if err != nil {
		return f, err
	}
	f.Parsed, f.Err = mint.ReadCreds(data)
	return f, nil
}

// LargestConnect returns the size of the largest CONNECT line among the valid .creds files below a directory.
func LargestConnect(dir string) (int, error) {
	files, err := CredsFiles(dir)
	largest := 0
	for _, f := range files {
		if f.Parsed != nil {
			largest = max(largest, (&mint.Credential{JWT: f.Parsed.JWT}).ConnectBytes(""))
		}
	}
	return largest, err
}
