package source

import (
	"os"
	"slices"
	"strings"
)

// Junk reports whether name is a leftover of an editor or file system, such as the Emacs lock .#rows.yaml or the macOS attribute file
// ._rows.yaml. Other hidden files are not junk: skipping .rows.yaml would silently drop its rows.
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
