package interop

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const patience = 60 * time.Second // per process; only a hung one reaches it

// programs are the executables that the tests drive, each built once.
type programs struct {
	nats, server, nsc string // the unmodified upstream programs
	product           string
	foreign           []string // see buildForeign
}

// build returns the stock programs at the versions of go.mod, and the product.
func build(t testing.TB) programs {
	t.Helper()
	return programs{nats: natstest.Must(binaries.Nats())(t), server: natstest.Must(binaries.Server())(t),
		nsc: natstest.Must(binaries.Pinned(".", "github.com/nats-io/nsc/v2"))(t), product: natstest.Must(binaries.Cotalctl())(t)}
}

// path returns a PATH on which the programs come first.
func (p programs) path() string {
	path := os.Getenv("PATH")
	for _, program := range append([]string{p.nats, p.server, p.nsc, p.product}, p.foreign...) {
		path = filepath.Dir(program) + ":" + path
	}
	return path
}

// space is an operator with one account, and the seed of the signing key that the account lists.
type space struct {
	operator    string // JWT
	account     string // public key
	accountJWT  string
	signingSeed []byte
}

func newSpace(t *testing.T) *space {
	t.Helper()
	create := func(kind nkeys.PrefixByte) (nkeys.KeyPair, string) {
		pair, err := nkeys.CreatePair(kind)
		if err != nil {
			t.Fatal(err)
		}
		key, err := pair.PublicKey()
		if err != nil {
			t.Fatal(err)
		}
		return pair, key
	}
	operator, operatorKey := create(nkeys.PrefixByteOperator)
	_, account := create(nkeys.PrefixByteAccount)
	signing, signingKey := create(nkeys.PrefixByteAccount)
	s := &space{account: account}
	var errs [3]error
	operatorClaims, accountClaims := jwt.NewOperatorClaims(operatorKey), jwt.NewAccountClaims(account)
	accountClaims.Name = "main"
	accountClaims.SigningKeys.Add(signingKey)
	s.operator, errs[0] = operatorClaims.Encode(operator)
	s.accountJWT, errs[1] = accountClaims.Encode(operator)
	s.signingSeed, errs[2] = signing.Seed()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return s
}

// config is a configuration for a stock nats-server on a free port.
func (s *space) config() string {
	return fmt.Sprintf(`listen: "127.0.0.1:-1"
max_control_line: 65536
operator: %q
resolver: MEMORY
resolver_preload: { %s: %q }
`, s.operator, s.account, s.accountJWT)
}

var (
	listening = regexp.MustCompile(`Listening for client connections on (\S+)`)
	ready     = regexp.MustCompile(`Server is ready`)
)

// serve runs a nats-server process until the test ends and returns the URL from its log.
func serve(t *testing.T, program, config string) string {
	t.Helper()
	url, _ := serveUntil(t, program, config)
	return url
}

// serveUntil is serve with a function that ends the process before the test ends.
func serveUntil(t *testing.T, program, config string) (url string, stop func()) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "server.conf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	url, _, stop = serveFile(t, program, file)
	return url, stop
}

// serveFile is serveUntil for a configuration file. text is the startup log.
func serveFile(t testing.TB, program, file string) (url, text string, stop func()) {
	t.Helper()
	cmd := exec.Command(program, "-c", file)
	log, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	watchdog := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }) // ends the scan of a server that never gets ready
	url, text = scanLog(log)
	watchdog.Stop()
	drained := make(chan struct{})
	go func() { defer close(drained); _, _ = io.Copy(io.Discard, log) }()
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-drained
		_ = cmd.Wait()
	})
	t.Cleanup(stop)
	if url == "" {
		t.Fatalf("nats-server does not get ready:\n%s", text)
	}
	return url, text, stop
}

func scanLog(log io.Reader) (url, text string) {
	var seen bytes.Buffer
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		seen.Write(append(lines.Bytes(), '\n'))
		if m := listening.FindSubmatch(lines.Bytes()); m != nil {
			url = "nats://" + string(m[1])
		}
		if ready.Match(lines.Bytes()) {
			return url, seen.String()
		}
	}
	return "", seen.String()
}

// commandLine is a stock nats program with the user it acts for.
type commandLine struct {
	program, url, creds, home string
	inbox                     string // the inbox prefix that its credential allows
	timeout                   string // per request; "" for a generous default
}

// result is how a process ended.
type result struct {
	stdout, stderr string
	code           int
}

// command prepares one call. Its environment has only a temporary home, so the machine's contexts do not apply.
func (c *commandLine) command(ctx context.Context, args ...string) *exec.Cmd {
	common := []string{"--no-context", "--server", c.url, "--creds", c.creds, "--inbox-prefix", c.inbox, "--timeout", cmp.Or(c.timeout, "5s")}
	cmd := exec.CommandContext(ctx, c.program, slices.Concat(common, args)...)
	cmd.Env = []string{"HOME=" + c.home, "XDG_CONFIG_HOME=" + c.home, "NO_COLOR=1"}
	return cmd
}

// run waits for one call to end.
func (c *commandLine) run(t *testing.T, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return finish(t, c.command(ctx, args...))
}

// finish runs a process to its end.
func finish(t testing.TB, cmd *exec.Cmd) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Error(err) // not Fatal: this may run in another goroutine
		return result{code: -1}
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}
