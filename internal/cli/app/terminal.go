package app

import (
	"io"
	"os"
	"strconv"

	"golang.org/x/term"
)

// The size of a terminal that reports none.
const (
	usualColumns = 80
	usualRows    = 24
)

// TerminalSize returns the size that the terminal reports, else COLUMNS and LINES, else the usual size.
func TerminalSize(w io.Writer, env func(string) string) (columns, rows int) {
	if f := FileOf(w); f != nil {
		columns, rows, _ = term.GetSize(int(f.Fd()))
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

// Steers reports whether w is a terminal with cursor control.
func Steers(w io.Writer, env func(string) string) bool { return IsTerminal(w) && obeys(env) }

func obeys(env func(string) string) bool { return env("TERM") != "" && env("TERM") != "dumb" }

// IsTerminal reports whether w is a character device.
func IsTerminal(w io.Writer) bool {
	f := FileOf(w)
	if f == nil {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Colors reports whether to write colours to w.
func Colors(w io.Writer, env func(string) string) bool { return IsTerminal(w) && wantsColors(env) }

// wantsColors checks NO_COLOR (https://no-color.org) and TERM.
func wantsColors(env func(string) string) bool {
	return env("NO_COLOR") == "" && obeys(env)
}
