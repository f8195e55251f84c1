//go:build integration && unix

package changes

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// serverConfig is the server's configuration, as seen from the checkout.
const serverConfig = "../server/nats.conf"

// shortWait is for a command that may use its whole timeout. It is still enough for an answer on a busy machine.
const shortWait = 10 * time.Second

// site is a team's checkout and its server. A check edits the design, and then calls change.
type site struct {
	*testing.T
	design
	path     changePath
	checkout string
	env      []string
	flags    []string      // of every change
	wait     time.Duration // how long a change waits for the server
	port     int
	server   *server.Server
	first    *member                    // has the place of server in a cluster
	running  atomic.Pointer[os.Process] // the latest command
}

func newSite(t *testing.T, path changePath) *site {
	s := &site{T: t, design: shop(), path: path, wait: natstest.Patience, port: natstest.FreePorts(t, 1)[0]}
	s.checkout = filepath.Join(t.TempDir(), "checkout")
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir(), "GIT_CONFIG_NOSYSTEM=1",
		"GOMAXPROCS=1", "GOGC=400"}
	s.write(".gitignore", "*\n")
	s.git("init", "--template=")
	return s
}

func (s *site) url() string             { return fmt.Sprint("nats://127.0.0.1:", s.port) }
func (s *site) file(name string) string { return filepath.Join(s.checkout, name) }
func (s *site) read(name string) string { return string(natstest.Must(os.ReadFile(s.file(name)))(s)) }

func (s *site) write(name, text string) {
	natstest.OK(s, os.MkdirAll(filepath.Dir(s.file(name)), 0o700))
	natstest.OK(s, os.WriteFile(s.file(name), []byte(text), 0o600))
}

func (s *site) program(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), name, args...)
	cmd.Dir = s.checkout
	cmd.Env = s.env
	return cmd
}

func (s *site) git(args ...string) {
	s.Helper()
	options := []string{"-c", "user.name=ci", "-c", "user.email=ci@example.com", "-c", "maintenance.auto=false"}
	if out, err := s.program("git", append(options, args...)...).CombinedOutput(); err != nil {
		s.Fatalf("git %v: %v\n%s", args, err, out)
	}
}

// outcome is how a command ended.
type outcome struct {
	t              *testing.T
	code           int // -1 if it was killed
	stdout, stderr string
}

func (o outcome) want(codes ...int) outcome {
	o.t.Helper()
	if !slices.Contains(codes, o.code) {
		o.t.Fatalf("got exit %d, want one of %v", o.code, codes)
	}
	return o
}

// names reports whether the output has one of the words.
func (o outcome) names(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(o.stdout+o.stderr, word) })
}

// run runs cotalctl in the checkout, and reloads the server when it asks for that.
func (s *site) run(args ...[]string) outcome {
	s.Helper()
	var stdout, stderr strings.Builder
	cmd := s.program("cotalctl", slices.Concat(args...)...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if s.server != nil {
		cmd.Stderr = io.MultiWriter(&stderr, natstest.Reloader(s, s.server))
	}
	natstest.OK(s, cmd.Start())
	s.running.Store(cmd.Process)
	_ = cmd.Wait() // the exit code says it
	o := outcome{s.T, cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	s.Logf("%s: exit %d\n%s", strings.Join(cmd.Args, " "), o.code, wholeJWT.ReplaceAllString(o.stdout+o.stderr, "JWT"))
	return o
}

var wholeJWT = regexp.MustCompile(`eyJ[\w.-]+`)

// commit writes the design, and commits it.
func (s *site) commit() {
	files := s.path.files(s.design)
	for name, value := range files {
		s.write(name, string(natstest.Must(json.MarshalIndent(value, "", "  "))(s)))
	}
	s.git(append([]string{"add", "--force"}, sorted.Keys(files)...)...)
	s.git("commit", "--allow-empty", "--message", "Change the design")
}

// deploy starts the server, and makes the first change.
func (s *site) deploy() {
	s.Helper()
	s.commit()
	config := s.path.prepare(s)
	s.write(serverConfig, listenOn(config, s.port))
	s.start()
	s.job().want(0)
}

func listenOn(config string, port int) string {
	return regexp.MustCompile(`(?m)^listen: .*`).ReplaceAllString(config, fmt.Sprintf(`listen: "127.0.0.1:%d"`, port))
}

// change commits the design, and runs the job.
func (s *site) change(flags ...string) outcome {
	s.Helper()
	s.commit()
	return s.job(flags...)
}

// job runs the command of the team's pipeline on the checkout as it is.
func (s *site) job(flags ...string) outcome {
	s.Helper()
	return s.run(s.path.command(), s.path.target(), s.path.delivery(), s.connection(), s.flags, flags)
}

func (s *site) connection() []string { return append(s.path.patience(s.wait), "--server", s.url()) }

func (s *site) doctor() outcome {
	s.Helper()
	return s.run([]string{"doctor", "--timeout", shortWait.String()}, s.path.doctor(s))
}

// digests has a checksum for each file below some folders of the checkout.
func (s *site) digests(folders ...string) map[string]string {
	sums := map[string]string{}
	visit := func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case entry.Name() == ".git":
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		data, err := os.ReadFile(path)
		sums[path] = fmt.Sprintf("%.8x", sha256.Sum256(data))
		return err
	}
	for _, folder := range folders {
		natstest.OK(s, filepath.WalkDir(s.file(folder), visit))
	}
	return sums
}
