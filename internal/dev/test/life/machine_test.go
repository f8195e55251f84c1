//go:build integration && linux

package life_test

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// machine runs cotalctl in a folder that is also its home.
type machine struct {
	t       *testing.T
	dir     string
	program []string // the command line up to the arguments of cotalctl
}

func newMachine(t *testing.T, program ...string) machine { return machine{t, t.TempDir(), program} }

func (m machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m machine) command(args ...string) *exec.Cmd {
	cmd := exec.Command(m.program[0], slices.Concat(m.program[1:], args)...)
	cmd.Dir, cmd.WaitDelay = m.dir, time.Second
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir, "TMPDIR=" + os.TempDir()}
	if path := os.Getenv("LIFE_CLOCK"); path != "" {
		cmd.Env = append(cmd.Env, "LIFE_CLOCK="+path)
	}
	return cmd
}

// run returns the output of a command that must succeed.
func (m machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.command(args...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("cotalctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// daemon is a command that runs until it is stopped, or the test ends.
type daemon struct {
	t           *testing.T
	cmd         *exec.Cmd
	input       io.Writer
	out, errors natstest.Log
	exited      chan struct{}
}

func (m machine) start(args ...string) *daemon {
	d := &daemon{t: m.t, cmd: m.command(args...), exited: make(chan struct{})}
	d.input, d.cmd.Stdout, d.cmd.Stderr = must.Get(d.cmd.StdinPipe()), &d.out, &d.errors
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must.OK(d.cmd.Start())
	go func() {
		d.cmd.Wait()
		close(d.exited)
	}()
	m.t.Cleanup(func() {
		d.stop(syscall.SIGKILL)
		if text := d.printed(); m.t.Failed() {
			m.t.Logf("cotalctl %s:\n%s", strings.Join(args, " "), text[max(len(text)-4000, 0):])
		}
	})
	return d
}

// up starts a space, and returns when it is ready.
func (m machine) up(args ...string) *daemon {
	m.t.Helper()
	return m.start(append([]string{"up"}, args...)...).await("is ready")
}

// loopbackFlags returns the flags of up for two free ports.
func loopbackFlags(t *testing.T) []string {
	ports := natstest.FreePorts(t, 2)
	return []string{"--broker", fmt.Sprint("127.0.0.1:", ports[0]), "--exchange", fmt.Sprint("127.0.0.1:", ports[1])}
}

func (d *daemon) printed() string { return d.out.String() + d.errors.String() }

func (d *daemon) running() bool {
	select {
	case <-d.exited:
		return false
	default:
		return true
	}
}

// await returns when the daemon has printed a text.
func (d *daemon) await(text string) *daemon {
	d.t.Helper()
	natstest.Until(d.t, fmt.Sprintf("%s prints %q", d.cmd, text), func() bool { return !d.running() || strings.Contains(d.printed(), text) })
	if !strings.Contains(d.printed(), text) {
		d.t.Fatalf("%s has exited without printing %q: %v", d.cmd, text, d.cmd.ProcessState)
	}
	return d
}

func (d *daemon) stop(signal syscall.Signal) {
	d.t.Helper()
	d.cmd.Process.Signal(signal) // it may have exited
	natstest.Until(d.t, fmt.Sprintf("%s exits", d.cmd), func() bool { return !d.running() })
}

// mcpServer is cotalctl mcp, as a coding agent uses it.
type mcpServer struct {
	*daemon
	requests int
}

func (m machine) mcp(creds string) *mcpServer {
	m.t.Helper()
	s := &mcpServer{daemon: m.start("mcp", "--creds", creds)}
	s.request("initialize", `{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"test","version":"1"}}`)
	fmt.Fprintln(s.input, `{"jsonrpc":"2.0","method":"notifications/initialized"}`)
	return s
}

func (s *mcpServer) request(method, params string) (text string, failed bool) {
	s.t.Helper()
	s.requests++
	fmt.Fprintf(s.input, `{"jsonrpc":"2.0","id":%d,"method":%q,"params":%s}`+"\n", s.requests, method, params)
	natstest.Until(s.t, "an answer to "+params, func() bool {
		for line := range strings.Lines(s.out.String()) {
			var reply struct {
				ID     int
				Result struct{ IsError bool }
				Error  any
			}
			if json.Unmarshal([]byte(line), &reply) == nil && reply.ID == s.requests {
				text, failed = line, reply.Result.IsError || reply.Error != nil
				return true
			}
		}
		return false
	})
	return text, failed
}

func (s *mcpServer) try(tool, args string) (text string, failed bool) {
	s.t.Helper()
	return s.request("tools/call", fmt.Sprintf(`{"name":%q,"arguments":%s}`, tool, args))
}

// use calls a tool that must succeed.
func (s *mcpServer) use(tool, args string) string {
	s.t.Helper()
	text, failed := s.try(tool, args)
	if failed {
		s.t.Fatalf("tool %s %s: %s", tool, args, text)
	}
	return text
}

// receive reads the inbox until it has given all of some texts.
func (s *mcpServer) receive(texts ...string) {
	s.t.Helper()
	var got string
	natstest.Until(s.t, fmt.Sprintf("the inbox has %q", texts), func() bool {
		got += s.use("inbox", `{"wait_seconds":5}`)
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) })
	})
}

// streamBytes returns the size on disk of each stream and bucket of the space.
func (m machine) streamBytes() map[string]int64 {
	sizes := map[string]int64{}
	for _, stream := range must.Get(filepath.Glob(m.path(".cotal/jetstream/*/streams/*"))) {
		filepath.Walk(stream, func(_ string, info os.FileInfo, err error) error {
			if err == nil && !info.IsDir() { // the broker removes files meanwhile
				sizes[filepath.Base(stream)] += info.Size()
			}
			return nil
		})
	}
	return sizes
}
