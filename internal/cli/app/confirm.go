package app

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

// AskYes fails unless the user answers yes. It first shows the lines, unless the caller has printed them and standard output is
// a terminal.
func AskYes(a *App, question string, lines []string, printed bool) error {
	no := exit.Refused(errors.New("not confirmed; nothing was changed"), "answer y on a terminal, or add --yes")
	if !CanAnswer(a.Stdin) {
		return no
	}
	if !printed || !IsTerminal(a.Stdout) {
		PrintLines(a.Stderr, lines...)
	}
	fmt.Fprint(a.Stderr, question+" [y/N] ")
	if word, _ := ReadAnswer(a.Ctx, bufio.NewReader(a.Stdin)); word != "y" && word != "yes" { // EOF means no
		return cmp.Or(a.Ctx.Err(), no)
	}
	return nil
}

// ReadAnswer reads one line, in lower case and without blanks around it.
func ReadAnswer(ctx context.Context, from *bufio.Reader) (string, error) {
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

// CanAnswer reports whether standard input is a terminal. The null device does not count, although it is a character device.
func CanAnswer(stdin io.Reader) bool {
	f, ok := stdin.(*os.File)
	if !ok || !IsTerminal(f) {
		return false
	}
	info, _ := f.Stat()
	null, _ := os.Stat(os.DevNull)
	return !os.SameFile(info, null)
}
