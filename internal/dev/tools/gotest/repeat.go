package main

import (
	"regexp"
	"slices"
	"strings"
)

// repeat returns the shell command that runs one test again with the same flags. Arguments that begin with a dot are packages.
func repeat(t test, args []string) string {
	words := []string{"go", "test"}
	if slices.Contains(args, "-race") {
		words = slices.Insert(words, 0, "CGO_ENABLED=1")
	}
	named := false
	for _, arg := range args {
		switch {
		case !strings.HasPrefix(arg, "."):
			words = append(words, quoted(arg))
		case !named: // the flags of the test binary must come after it
			words = append(words, t.Package)
			named = true
		}
	}
	if t.Test != "" {
		words = append(words, "-run", quoted("^"+strings.ReplaceAll(regexp.QuoteMeta(t.Test), "/", "$/^")+"$"))
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w,./=-]+$`)

func quoted(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
