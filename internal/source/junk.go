package source

import (
	"os"
	"slices"
	"strings"
)

// Junk reports whether a file or directory of this name is left beside a person's files by an editor or a file system, and holds nothing
// that a person wrote: Emacs locks .#rows.yaml by a link that leads nowhere, and macOS keeps attributes of rows.yaml in ._rows.yaml.
// Any other hidden file is taken for what it is called: to pass over .rows.yaml would drop its rows without a word.
func Junk(name string) bool {
	for _, prefix := range []string{".#", "._", ".~", "~$", ".nfs", ".fuse_hidden", ".Trash"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return slices.Contains([]string{".DS_Store", ".AppleDouble", ".directory", "@eaDir", "Thumbs.db", "desktop.ini", "Icon\r"}, name)
}

// ReadDir is [os.ReadDir] without the entries that are [Junk].
func ReadDir(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return Junk(e.Name()) }), err
}
