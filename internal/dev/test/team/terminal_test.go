//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// ctrlC is the key that interrupts a command.
const ctrlC = "\x03"

// sitting is what a person at a terminal gets from a command.
type sitting struct {
	Code   int
	Screen string // what the terminal shows; the command's standard streams are redirected
	Output string
	Echo   bool // at the end
}

// onTerminal runs a command on a new pseudo-terminal. It types each answer when the echo is off, and the terminal shows another prompt.
func (c *clone) onTerminal(command string, answers ...string) sitting {
	c.t.Helper()
	keyboard := must.Get(os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0))
	defer keyboard.Close()
	must.OK(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	tty := must.Get(os.OpenFile(fmt.Sprint("/dev/pts/", must.Get(unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN))), os.O_RDWR|syscall.O_NOCTTY, 0))
	defer tty.Close()
	echoes := func() bool { return must.Get(unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)).Lflag&unix.ECHO != 0 }
	screen, drained := new(natstest.Log), make(chan struct{})
	go func() {
		defer close(drained)
		_, _ = io.Copy(screen, keyboard) // it ends with EIO when the terminal is closed
	}()

	ctx, cancel := context.WithTimeout(c.t.Context(), natstest.Patience) // it ends a command that asks once too often
	defer cancel()
	var out bytes.Buffer
	cmd := c.command(ctx, "exec "+command)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &out, &out, []*os.File{tty}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 3}
	natstest.OK(c.t, cmd.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		_ = cmd.Wait() // the code says how it ended
	}()
	for i, answer := range answers {
		natstest.Until(c.t, "a prompt", func() bool { return ctx.Err() != nil || strings.Count(screen.String(), ": ") > i && !echoes() })
		if ctx.Err() == nil {
			must.Get(keyboard.WriteString(answer))
		}
	}
	<-ended
	echo := echoes()
	tty.Close()
	<-drained
	return sitting{cmd.ProcessState.ExitCode(), strings.ReplaceAll(screen.String(), "\r\n", "\n"), out.String(), echo}
}

// withoutTerminal returns a command that has none, even if the tests run on one.
func withoutTerminal(command string) string { return "setsid --wait " + command }

// The remote is reached through a program that asks as ssh does, and whose user takes longer than a wait stays quiet.
func TestNoNoteLandsInAPrompt(t *testing.T) {
	t.Parallel()
	c := newTeam(t, "git").begin("alice")
	write(t, c.path("ask"), `printf 'Password: ' >/dev/tty; sleep 2; echo >/dev/tty; exec git upload-pack "$@"`)
	c.sh(0, "git config remote.origin.uploadpack 'sh "+c.path("ask")+"'")
	const note = "cotalctl: note: waiting for the store of the shared state\n"
	c.wantSitting(sitting{Screen: note + "Password: \n", Output: "alice"}, "cotalctl users 2>/dev/tty")
	c.wantSitting(sitting{Screen: "Password: \n", Output: note}, "cotalctl users")
}

// A coding agent would show the note as the reason of a failure.
func TestHookSaysThatItWaitsOnlyToAPerson(t *testing.T) {
	t.Parallel()
	c := newTeam(t, "git").begin("alice")
	silent := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	hook := "cotalctl aep hook codex --limit 4s --url http://" + silent.Addr().String()
	const note = "waiting for the answer of the AEP endpoint"
	if got := c.onTerminal(hook + " 2>/dev/tty"); got.Code != 1 || !strings.Contains(got.Screen, note) {
		t.Errorf("on a terminal: got %+v, want the note and exit 1", got)
	}
	if got := c.onTerminal(hook); got.Code != 1 || strings.Contains(got.Screen+got.Output, note) {
		t.Errorf("in a pipe: got %+v, want no note and exit 1", got)
	}
}
