// Package person lets code far below a command talk to whoever started it, for a passphrase or the login of another program. A library
// and a service have nobody, and so never print or ask.
package person

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	"golang.org/x/term"
)

type key struct{}

// With returns a context whose person reads stderr.
func With(ctx context.Context, stderr io.Writer) context.Context {
	return context.WithValue(ctx, key{}, stderr)
}

// Present reports whether the context has a person.
func Present(ctx context.Context) bool { return ctx.Value(key{}) != nil }

// Stderr returns what the person reads, or [io.Discard].
func Stderr(ctx context.Context) io.Writer {
	if w, ok := ctx.Value(key{}).(io.Writer); ok {
		return w
	}
	return io.Discard
}

// Stdin returns the standard input if the person types on it, or else nil.
func Stdin(ctx context.Context) io.Reader {
	if Present(ctx) && term.IsTerminal(int(os.Stdin.Fd())) {
		return os.Stdin
	}
	return nil
}

// ErrNoTerminal means that nobody can be asked.
var ErrNoTerminal = errors.New("there is no terminal to ask on")

// Secret asks on the terminal, even if the standard streams are redirected. What is typed does not show.
func Secret(ctx context.Context, prompt string) ([]byte, error) {
	if !Present(ctx) {
		return nil, ErrNoTerminal
	}
	name := "/dev/tty"
	if runtime.GOOS == "windows" {
		name = "CONIN$"
	}
	tty, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, ErrNoTerminal
	}
	defer tty.Close()
	fd := int(tty.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, ErrNoTerminal
	}
	var out io.Writer = tty
	if runtime.GOOS == "windows" {
		out = Stderr(ctx)
	}
	fmt.Fprint(out, prompt+" ")
	defer fmt.Fprintln(out)
	var typed []byte
	done := make(chan error, 1)
	go func() {
		var err error
		typed, err = term.ReadPassword(fd)
		done <- err
	}()
	select {
	case err := <-done:
		return typed, err
	case <-ctx.Done(): // otherwise the shell would be left without its echo
		return nil, errors.Join(ctx.Err(), term.Restore(fd, before))
	}
}
