package main

import (
	"io"
	"os"
	"strconv"
)

// The size of a terminal that reports none.
const (
	usualColumns = 80
	usualRows    = 24
)

// terminalSize returns the size that the terminal reports, else COLUMNS and LINES, else the usual size.
func terminalSize(w io.Writer, env func(string) string) (columns, rows int) {
	if f := fileOf(w); f != nil {
		columns, rows = windowSize(f)
	}
	return firstAbove(columns, env("COLUMNS"), usualColumns), firstAbove(rows, env("LINES"), usualRows)
}

func firstAbove(n int, text string, usual int) int {
	if n > 0 {
		return n
	}
	if n, err := strconv.Atoi(text); err == nil && n > 0 {
		return n
	}
	return usual
}

// steers reports whether w is a terminal with cursor control.
func steers(w io.Writer, env func(string) string) bool { return isTerminal(w) && obeys(env) }

func obeys(env func(string) string) bool { return env("TERM") != "" && env("TERM") != "dumb" }

func isTerminal(w io.Writer) bool {
	f := fileOf(w)
	if f == nil {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// colors reports whether to write colours to w.
func colors(w io.Writer, env func(string) string) bool { return isTerminal(w) && wantsColors(env) }

// wantsColors checks NO_COLOR (https://no-color.org) and TERM.
func wantsColors(env func(string) string) bool {
	return env("NO_COLOR") == "" && obeys(env)
}
