package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// askYes fails unless the user answers yes. It first shows the lines, unless they were already printed on standard output and that is
// a terminal.
func askYes(a *app, question string, lines []string, printed bool) error {
	no := exit.Refused(errors.New("not confirmed; nothing was changed"), "answer y on a terminal, or add --yes")
	if !canAnswer(a.stdin) {
		return no
	}
	if !printed || !isTerminal(a.stdout) {
		printLines(a.stderr, lines...)
	}
	fmt.Fprint(a.stderr, question+" [y/N] ")
	if word, _ := readAnswer(a.ctx, bufio.NewReader(a.stdin)); word != "y" && word != "yes" { // EOF means no
		return cmp.Or(a.ctx.Err(), no)
	}
	return nil
}

// readAnswer reads one line, in lower case and without blanks around it.
func readAnswer(ctx context.Context, from *bufio.Reader) (string, error) {
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = from.ReadString('\n')
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		return strings.ToLower(strings.TrimSpace(line)), err
	}
}

// canAnswer reports whether standard input is a terminal. The null device is a character device too.
func canAnswer(stdin io.Reader) bool {
	f, ok := stdin.(*os.File)
	if !ok || !isTerminal(f) {
		return false
	}
	info, _ := f.Stat()
	null, _ := os.Stat(os.DevNull)
	return !os.SameFile(info, null)
}
