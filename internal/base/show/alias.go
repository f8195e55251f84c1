package show

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// aliases has pairs of a folder and its name. They outlast the folder, because a command's error is printed after it has cleaned up.
var aliases struct {
	sync.RWMutex
	pairs []string
}

// Alias gives a temporary folder the name by which the user knows its content. folder is absolute and has a random part, so that no other
// text contains it. Give a folder its alias before its parent.
func Alias(folder, name string) {
	aliases.Lock()
	defer aliases.Unlock()
	aliases.pairs = append(aliases.pairs, folder, name)
}

// Unalias forgets the aliases of a folder and of those below it. A process that goes on running calls it once its messages are made.
func Unalias(folder string) {
	aliases.Lock()
	defer aliases.Unlock()
	var kept []string
	for pair := range slices.Chunk(aliases.pairs, 2) {
		if !strings.HasPrefix(pair[0], folder) {
			kept = append(kept, pair...)
		}
	}
	aliases.pairs = kept
}

// Name returns a path as the user knows it. It also takes an error of the operating system, which quotes the path that was opened.
func Name(path string) string {
	aliases.RLock()
	defer aliases.RUnlock()
	for pair := range slices.Chunk(aliases.pairs, 2) {
		path = strings.ReplaceAll(path, pair[0], pair[1])
	}
	return path
}

// Locate is the inverse of [Name], for code that opens a file which a position names. It returns any other path unchanged.
func Locate(name string) string {
	aliases.RLock()
	defer aliases.RUnlock()
	for pair := range slices.Chunk(aliases.pairs, 2) {
		rest, ok := strings.CutPrefix(filepath.FromSlash(name), pair[1])
		if !ok || rest != "" && !os.IsPathSeparator(rest[0]) {
			continue
		}
		if _, err := os.Lstat(pair[0] + rest); err == nil { // several folders may have one name
			return pair[0] + rest
		}
	}
	return name
}
