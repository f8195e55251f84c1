package rig

import (
	"errors"
	"flag"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// recordLists makes the tests write the missing lists of a new release. Existing lists never change.
var recordLists = flag.Bool("record", false, "write the lists of commands and JSON fields that a release of testdata/released lacks")

// Recorded returns the lines of a release's list. With -record it first writes a missing list from now.
func Recorded(file string, now map[string]bool) ([]string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) && *recordLists {
		text = []byte(strings.Join(slices.Sorted(maps.Keys(now)), "\n") + "\n")
		err = errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644))
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n"), err
}
