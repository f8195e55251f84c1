//go:build system

package system_test

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var wine = flag.String("wine", "", "test this cotalctl.exe, in a session of .ci/exec/in-wine")

// settings match the user's variables that must not reach a command.
var settings = regexp.MustCompile(`^(COTALCTL|NATS|AEP|AWS|GIT|SSH|XDG)_`)

// laptop has its own working, home and temporary folders.
type laptop struct {
	t        *testing.T
	program  []string
	dir, tmp string
	env      []string  // a later entry wins
	watcher  io.Writer // also gets standard error
}

// newLaptop returns a laptop with the program under test.
func newLaptop(t *testing.T) *laptop {
	l := nativeLaptop(t)
	if *wine != "" {
		l.program = []string{"in-wine", *wine}
		l.tmp = filepath.Join(os.Getenv("WINE_SESSION"), "prefix/drive_c/users/root/AppData/Local/Temp") // Wine sets TMP itself
	}
	return l
}

// nativeLaptop returns a laptop with the program for the system that runs the tests.
func nativeLaptop(t *testing.T) *laptop {
	home := filepath.Join(t.TempDir(), "Zoë Smith")
	l := &laptop{t: t, dir: filepath.Join(home, "my work"), tmp: filepath.Join(home, "temp"), watcher: io.Discard}
	natstest.OK(t, cmp.Or(os.MkdirAll(l.dir, 0o700), os.Mkdir(l.tmp, 0o700)))
	l.program = []string{natstest.Must(binaries.Cotalctl())(t)}
	l.env = append(slices.DeleteFunc(os.Environ(), settings.MatchString), "HOME="+home, "USERPROFILE="+home, "APPDATA="+home,
		"LOCALAPPDATA="+home, "TMPDIR="+l.tmp, "TMP="+l.tmp, "TEMP="+l.tmp)
	return l
}

func (l *laptop) path(name string) string { return filepath.Join(l.dir, name) }

func (l *laptop) read(name string) string {
	l.t.Helper()
	return string(natstest.Must(os.ReadFile(l.path(name)))(l.t))
}

func (l *laptop) write(name, text string) {
	l.t.Helper()
	natstest.OK(l.t, os.WriteFile(l.path(name), []byte(text), 0o600))
}

func (l *laptop) command(words []string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(l.t.Context(), 5*time.Minute)
	l.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = l.dir, l.env, 5*time.Second
	return cmd
}

// exec runs any program, which must exit with a code, and returns its standard output.
func (l *laptop) exec(want int, words ...string) string {
	l.t.Helper()
	var stderr strings.Builder
	cmd := l.command(words)
	cmd.Stderr = io.MultiWriter(&stderr, l.watcher)
	stdout, err := cmd.Output()
	l.t.Logf("%s\n%s%s", strings.Join(words, " "), stdout, &stderr)
	if got := cmd.ProcessState.ExitCode(); got != want {
		l.t.Fatalf("got exit code %d (%v), want %d", got, err, want)
	}
	return string(stdout)
}

// run is exec for cotalctl, which must leave nothing in the temporary folder. Only the arguments in more may have spaces.
func (l *laptop) run(want int, args string, more ...string) string {
	l.t.Helper()
	stdout := l.exec(want, slices.Concat(l.program, strings.Fields(args), more)...)
	if left := natstest.Must(os.ReadDir(l.tmp))(l.t); len(left) > 0 {
		l.t.Fatalf("the temporary folder still has %v", left)
	}
	return stdout
}

// serve starts a broker on a free port. It runs until it is killed or the test ends.
func (l *laptop) serve(args string) (url string, kill func()) {
	l.t.Helper()
	cmd := l.command(slices.Concat(l.program, strings.Fields(args), []string{"--listen", "127.0.0.1:-1"}))
	cmd.Stderr = l.t.Output()
	stdout := natstest.Must(cmd.StdoutPipe())(l.t)
	natstest.OK(l.t, cmd.Start())
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	l.t.Cleanup(kill)
	return strings.TrimSpace(natstest.Must(bufio.NewReader(stdout).ReadString('\n'))(l.t)), kill
}

func (l *laptop) creds(name string) nats.Option { return nats.UserCredentials(l.path(name)) }

func connect(t *testing.T, url string, options ...nats.Option) *nats.Conn {
	t.Helper()
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	nc := natstest.Must(natstest.Dial(url, append(options, quiet, nats.ReconnectWait(50*time.Millisecond))...))(t)
	t.Cleanup(nc.Close)
	return nc
}

// wantPublish checks whether the server takes a message. A client that reconnects after a change gets the time for that.
func wantPublish(t *testing.T, nc *nats.Conn, subject string, allowed bool) {
	t.Helper()
	natstest.Until(t, "the client to be connected", func() bool { return nc.Flush() == nil })
	before := nc.LastError()
	natstest.OK(t, cmp.Or(nc.Publish(subject, nil), nc.Flush()))
	err := nc.LastError()
	if refused := err != nil && err != before && strings.Contains(err.Error(), `Publish to "`+subject); refused == allowed {
		t.Fatalf("publish to %s: got %v, want allowed = %t", subject, err, allowed)
	}
}

// wantRevoked checks that a client loses its connection, and that its login no longer works.
func wantRevoked(t *testing.T, nc *nats.Conn, url string, login nats.Option) {
	t.Helper()
	natstest.Until(t, "the client to be disconnected", func() bool { return !nc.IsConnected() })
	again, err := natstest.Dial(url, login)
	again.Close()
	if err == nil || !strings.Contains(strings.ToLower(err.Error()), "authorization violation") {
		t.Fatalf("a new login: got %v, want a refusal", err)
	}
}
