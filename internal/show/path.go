// Package show formats paths for messages.
package show

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Path makes a path relative if it is below the working directory.
func Path(path string) string {
	wd, err := os.Getwd()
	if err != nil {
		return path
	}
	if rel, err := filepath.Rel(wd, path); err == nil && !strings.HasPrefix(rel, "..") {
		return rel
	}
	return path
}

var plainWord = regexp.MustCompile(`^[\pL\pN_@%+=:,./-]+$`)

// Arg is Path for a command that the user may paste: quoted where a shell would split or expand it.
func Arg(path string) string {
	if path = Path(path); plainWord.MatchString(filepath.ToSlash(path)) {
		return path
	}
	return Word(path)
}

// Word quotes any text where a POSIX shell would split or expand it.
func Word[S ~string](text S) string {
	if plainWord.MatchString(string(text)) {
		return string(text)
	}
	return "'" + strings.ReplaceAll(string(text), "'", `'\''`) + "'"
}
