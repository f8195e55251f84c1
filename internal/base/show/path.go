// Package show formats paths for messages.
package show

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Path returns a path for a message: by its alias if it has one, else relative if it is below the working directory.
func Path(path string) string { return Relative(Name(path)) }

// Relative makes a path relative if it is below the working directory. Unlike the result of [Path], it can be opened.
func Relative(path string) string {
	wd, err := os.Getwd()
	if err != nil {
		return path
	}
	if rel, err := filepath.Rel(wd, path); err == nil && !strings.HasPrefix(rel, "..") {
		return rel
	}
	return path
}

// isPlain reports whether a shell passes a word on as it is.
func isPlain(word string) bool {
	return word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune("_@%+=:,./-", r)
	})
}

// Arg is Path for a command that the user may paste: quoted where a shell would split or expand it.
func Arg(path string) string {
	absolute := filepath.IsAbs(path)
	if path = Path(path); absolute && strings.HasPrefix(path, "-") {
		path = "./" + path // so that no command takes it for a flag
	}
	if isPlain(filepath.ToSlash(path)) {
		return path
	}
	return Word(path)
}

// Word quotes any text where a shell would split or expand it.
func Word[S ~string](text S) string {
	switch word := string(text); {
	case isPlain(word):
		return word
	case !utf8.ValidString(word) || strings.ContainsFunc(word, unicode.IsControl):
		quoted := strconv.Quote(word) // messages escape such bytes, and a shell reads escapes only inside $'…'
		return "$'" + strings.ReplaceAll(quoted[1:len(quoted)-1], "'", `\'`) + "'"
	}
	return "'" + strings.ReplaceAll(string(text), "'", `'\''`) + "'"
}
