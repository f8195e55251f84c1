package natstest

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

// Process is a stock nats-server in a process of its own.
type Process struct {
	Patience time.Duration // timeout for a restart or stop; the default suits a small store

	t       testing.TB
	program string
	config  string
	place   Place // zero for StartStock

	mu     sync.Mutex
	cmd    *exec.Cmd
	url    string
	said   []string      // the log so far
	ready  chan struct{} // closed when the server is ready
	ended  chan struct{} // closed when the process is reaped
	frozen bool
}

// StartStock runs nats-server on a configuration file until the test ends, and returns when it is ready. It first writes the storage
// limits of [Limited] into the file.
func StartStock(t testing.TB, config string) *Process {
	t.Helper()
	OK(t, os.WriteFile(config, []byte(Limited(string(Must(os.ReadFile(config))(t)))), 0o600))
	p := startProcess(t, Place{}, "", config)
	OK(t, p.awaitReady())
	return p
}

// startAt runs nats-server in a place, on the text of a configuration. It does not wait, because the servers of a cluster must start
// together to win their first election.
func startAt(t testing.TB, at Place, text string) *Process {
	t.Helper()
	config := filepath.Join(t.TempDir(), "nats.conf")
	OK(t, os.WriteFile(config, []byte(text), 0o600))
	return startProcess(t, at, "", config)
}

func startProcess(t testing.TB, at Place, program, config string) *Process {
	t.Helper()
	if program == "" {
		program = Must(binaries.Server())(t)
	}
	p := &Process{t: t, place: at, program: program, config: config}
	OK(t, p.launch())
	showOnFailure(t, cmp.Or(at.Name, config), p.Log)
	t.Cleanup(p.Kill)
	return p
}

// runningNodes returns the processes that have not ended.
func runningNodes(processes []*Process) (nodes []Node) {
	for _, p := range processes {
		if !p.Ended() {
			nodes = append(nodes, p)
		}
	}
	return nodes
}

// Ended reports whether the process has exited.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Frozen reports whether the process is frozen.
func (p *Process) Frozen() bool { return p.frozen }

// launch starts the process and follows its log.
func (p *Process) launch() error {
	cmd := p.place.machine().server(p.program, p.config)
	if p.place.Monitor != 0 {
		cmd.Args = append(cmd.Args, "-m", strconv.Itoa(p.place.Monitor)) // on the host of the client listener
	}
	log, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	ready, ended := make(chan struct{}), make(chan struct{})
	p.mu.Lock()
	p.cmd, p.url, p.said, p.ready, p.ended = cmd, "", nil, ready, ended
	p.mu.Unlock()
	go func() {
		defer close(ended)
		isReady := sync.OnceFunc(func() { close(ready) })
		for lines := bufio.NewScanner(log); lines.Scan(); {
			if p.heard(lines.Text()) {
				isReady()
			}
		}
		_ = cmd.Wait()
	}()
	return nil
}

// heard records a log line and reports whether it says that the server is ready.
func (p *Process) heard(line string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.said = append(p.said, line)
	if _, address, ok := strings.Cut(line, "Listening for client connections on "); ok {
		p.url = "nats://" + address
	}
	return strings.Contains(line, "Server is ready")
}

func (p *Process) patience() time.Duration { return max(p.Patience, Patience) }

func (p *Process) awaitReady() error {
	select {
	case <-p.ready:
		return nil
	case <-p.ended:
		return fmt.Errorf("nats-server on %s ended:\n%s", p.config, p.Log())
	case <-time.After(p.patience()):
		return fmt.Errorf("nats-server on %s is not ready within %v:\n%s", p.config, p.patience(), p.Log())
	}
}

// URL is the client URL. A server on port -1 has another one after Restart.
func (p *Process) URL() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.url
}

// Name is the server's name in a fleet.
func (p *Process) Name() string { return p.place.Name }

// MonitorPort is 0 unless the server is part of a cluster. It overrides the port of the configuration.
func (p *Process) MonitorPort() int { return p.place.Monitor }

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Log is what the server has logged since it was started.
func (p *Process) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.said, "\n")
}

// Stop shuts the server down gracefully and waits for it to exit.
func (p *Process) Stop() {
	p.t.Helper()
	p.end(syscall.SIGTERM)
}

// Kill sends SIGKILL and waits for the process to exit. It is safe on a frozen or exited process, and runs when the test ends.
func (p *Process) Kill() {
	p.t.Helper()
	p.end(os.Kill)
}

func (p *Process) end(sig os.Signal) {
	p.t.Helper()
	if p.frozen {
		p.Thaw() // a stopped process would not handle SIGTERM
	}
	_ = p.cmd.Process.Signal(sig) // the process may have ended
	select {
	case <-p.ended:
	case <-time.After(p.patience()):
		_ = p.cmd.Process.Kill()
		<-p.ended
		p.t.Errorf("nats-server on %s did not end within %v of %v", p.config, p.patience(), sig)
	}
}

// Restart starts the server again after Stop or Kill, on the same configuration, and returns when it is ready.
func (p *Process) Restart() {
	p.t.Helper()
	OK(p.t, p.TryRestart())
}

// TryRestart is Restart for a server that may refuse to start.
func (p *Process) TryRestart() error {
	if err := p.launch(); err != nil {
		return err
	}
	return p.awaitReady()
}
