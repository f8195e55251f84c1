package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	pageFile    = regexp.MustCompile("(?s)```\\w+\n((?:#|//) (\\w+\\.\\w+)\n.*?)```")
	pageConsole = regexp.MustCompile("(?s)```console(\n.*?)\n```")
	pageExit    = regexp.MustCompile(`# exit (\d+)$`)
)

// pageSection returns the text under a second-level heading of a page in docs; for "", the text before the first one.
func pageSection(t *testing.T, page, heading string) string {
	t.Helper()
	for _, section := range strings.Split(string(must(os.ReadFile("../docs/"+page))(t)), "\n## ") {
		if heading == "" || strings.HasPrefix(section, heading+"\n") {
			return section
		}
	}
	t.Fatalf("%s has no section %q", page, heading)
	return ""
}

// terminal follows the instructions of a page in an empty folder.
type terminal struct {
	home, path string
	address    string            // replaces 127.0.0.1:4222
	replace    *strings.Replacer // maps the page's addresses to the test's
	exports    string
	jobs       map[string]*shellJob // keyed by program
}

func newTerminal(t *testing.T, built programs, replace ...string) *terminal {
	address := fmt.Sprint("127.0.0.1:", natstest.FreePorts(t, 1)[0])
	return &terminal{home: t.TempDir(), path: built.path(), address: address,
		replace: strings.NewReplacer(append(replace, "127.0.0.1:4222", address)...), jobs: map[string]*shellJob{}}
}

// write replaces a file in one step.
func (m *terminal) write(name, text string) error {
	file := filepath.Join(m.home, name)
	if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// follow saves the blocks that begin with a file name, runs the console blocks, and returns the number of commands.
func (m *terminal) follow(t *testing.T, section string) (commands int) {
	t.Helper()
	section = m.replace.Replace(section)
	for _, file := range pageFile.FindAllStringSubmatch(section, -1) {
		check(t, m.write(file[2], file[1]))
	}
	for _, block := range pageConsole.FindAllStringSubmatch(section, -1) {
		for _, step := range strings.Split(block[1], "\n$ ")[1:] {
			line, output, _ := strings.Cut(step, "\n")
			m.enter(t, line, output)
			commands++
		}
	}
	return commands
}

// enter runs a command, which must print the lines of output in that order. "…" stands for any text within a line.
func (m *terminal) enter(t *testing.T, line, output string) {
	t.Helper()
	want := strings.NewReplacer("…", ".*", "\n", "$(?s:.*)^").Replace(regexp.QuoteMeta(output))
	if want != "" {
		want = "(?m)^" + want + "$"
	}
	if strings.HasPrefix(line, "export ") {
		m.exports += line + "\n"
		return
	}
	if line, background := strings.CutSuffix(line, " &"); background {
		m.start(t, line).await(t, want, 1)
		return
	}
	code := 0
	if stated := pageExit.FindStringSubmatch(line); stated != nil {
		code = must(strconv.Atoi(stated[1]))(t)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if r := finish(t, m.command(ctx, line)); r.code != code || !regexp.MustCompile(want).MatchString(r.stdout+r.stderr) {
		t.Fatalf("%s: got exit %d and\n%s%s\nwant exit %d and\n%s", line, r.code, r.stdout, r.stderr, code, output)
	}
}

func (m *terminal) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", m.exports+line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = m.home, []string{"HOME=" + m.home, "PATH=" + m.path}, patience
	return cmd
}

// shellJob is a command in the background.
type shellJob struct {
	line    string
	stop    func()
	ended   chan struct{}
	printed chan struct{}
	code    int // set when it has ended

	mu     sync.Mutex
	output strings.Builder
}

func (m *terminal) start(t *testing.T, line string) *shellJob {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	j := &shellJob{line: line, ended: make(chan struct{}), printed: make(chan struct{}, 1)}
	j.stop = func() { cancel(); <-j.ended }
	cmd := m.command(ctx, "exec "+line)
	cmd.Stdout, cmd.Stderr, cmd.Cancel = j, j, func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	check(t, cmd.Start())
	go func() { _ = cmd.Wait(); j.code = cmd.ProcessState.ExitCode(); close(j.ended) }()
	t.Cleanup(func() {
		if j.stop(); t.Failed() {
			t.Logf("%s printed:\n%s", line, j.output.String())
		}
	})
	m.jobs[strings.Fields(line)[0]] = j
	return j
}

func (j *shellJob) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	select {
	case j.printed <- struct{}{}:
	default:
	}
	return j.output.Write(p)
}

func (j *shellJob) count(pattern string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(regexp.MustCompile(pattern).FindAllString(j.output.String(), -1))
}

// await waits until the output has n matches of pattern. The job must keep running.
func (j *shellJob) await(t *testing.T, pattern string, n int) {
	t.Helper()
	for deadline := time.After(patience); j.count(pattern) < n; {
		select {
		case <-j.printed:
		case <-j.ended:
			t.Fatalf("%s ended, want it to run and print %s", j.line, pattern)
		case <-deadline:
			t.Fatalf("%s: got %d matches of %s, want %d", j.line, j.count(pattern), pattern, n)
		}
	}
}
