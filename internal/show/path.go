// Package show writes values as messages for people name them.
package show

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Path is a path as a user would type it: below the working directory relative to it.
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
	path = Path(path)
	if plainWord.MatchString(filepath.ToSlash(path)) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
