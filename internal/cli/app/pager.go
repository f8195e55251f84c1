package app

import (
	"cmp"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"

	"golang.org/x/term"
)

// Page prints a text. If a terminal is too small for it, it goes to the program in PAGER, else to less or more. An empty PAGER means none.
func (a *App) Page(text string) error {
	screen := FileOf(a.Stdout)
	if screen != nil && term.IsTerminal(int(screen.Fd())) && !a.fits(text) && a.runPager(screen, text) {
		return nil
	}
	_, err := io.WriteString(a.Stdout, text)
	return err
}

func (a *App) fits(text string) bool {
	columns, rows := TerminalSize(a.Stdout, os.Getenv)
	for line := range strings.SplitSeq(text, "\n") {
		rows -= 1 + (len([]rune(line))-1)/columns
	}
	return rows >= 0
}

// runPager reports whether a pager has shown the text.
func (a *App) runPager(screen *os.File, text string) bool {
	words := pager()
	if len(words) == 0 {
		return false
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdin = strings.NewReader(text)
	cmd.Stdout = screen
	cmd.Stderr = a.Stderr
	cmd.Env = append(cmd.Environ(), "LESS="+cmp.Or(os.Getenv("LESS"), "FRX")) // the text stays on the screen
	// Ctrl-C is for the pager. If this process ended, the shell and the pager would both read the terminal.
	a.LetFinish()
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)
	return cmd.Run() == nil || len(interrupts) > 0
}

// pager returns the command line of the pager, or nothing.
func pager() []string {
	switch line, set := os.LookupEnv("PAGER"); {
	case line != "" && runtime.GOOS != "windows":
		return []string{"sh", "-c", line}
	case set:
		return strings.Fields(line)
	}
	for _, name := range []string{"less", "more"} {
		if _, err := exec.LookPath(name); err == nil && os.Getenv("TERM") != "dumb" {
			return []string{name}
		}
	}
	return nil
}
