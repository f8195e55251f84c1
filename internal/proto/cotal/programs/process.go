package programs

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cotal/program"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// CredsVariable is the environment variable that has the path of a program's credential file.
const CredsVariable = "COTAL_CREDS"

// lastWords is how many bytes of output are kept to find the last line of a failed process.
const lastWords = 4 << 10

// process is a running program, in its own process group.
type process struct {
	io.Writer
	cmd   *exec.Cmd
	creds string
	done  chan struct{}
	err   error
}

// launch starts the program. Its credential file is in a private directory, which is removed when it ends.
func (p Program) launch(file []byte, output io.Writer) (manager.Process, error) {
	dir, err := os.MkdirTemp("", "cotal-")
	if err != nil {
		return nil, err
	}
	creds, screen := filepath.Join(dir, p.Name+".creds"), &recorder{to: output}
	child := &process{creds: creds, done: make(chan struct{})}
	if child.cmd, err = p.command(creds, screen); err == nil {
		child.Writer, err = child.cmd.StdinPipe()
	}
	if err == nil {
		err = os.WriteFile(creds, file, 0o600)
	}
	started := make(chan error)
	go func(err error) {
		runtime.LockOSThread() // on Linux the child is killed when the thread that started it exits
		defer runtime.UnlockOSThread()
		defer close(child.done)
		defer os.RemoveAll(dir)
		if err == nil {
			err = child.cmd.Start()
		}
		if started <- err; err == nil {
			child.wait(screen)
		}
	}(err)
	if err := <-started; err != nil {
		<-child.done
		return nil, err
	}
	return child, nil
}

func (p Program) command(creds string, output io.Writer) (*exec.Cmd, error) {
	args := p.Command
	if p.Run != runSelf {
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		args = slices.Concat([]string{self, "serve", "--creds", creds, fmt.Sprint("--lines=", p.Run == runLines), "--"}, args)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p.Dir, output, output, time.Second // WaitDelay covers a grandchild that keeps the pipe open
	cmd.Env = slices.Concat(cmd.Environ(), p.Env, []string{CredsVariable + "=" + creds})
	bind(cmd)
	return cmd, nil
}

func (p *process) wait(screen *recorder) {
	err := p.cmd.Wait()
	_ = program.Kill(p.cmd) // kill any children that it left running
	if state := p.cmd.ProcessState; state == nil || !state.Success() {
		p.err = fmt.Errorf("%w%s", err, screen.lastLine())
	}
}

func (p *process) Done() <-chan struct{} { return p.done }

func (p *process) Err() error { return p.err }

// Renew implements [manager.Renewable].
func (p *process) Renew(file []byte) error { return files.Replace(p.creds, file) }

// Stop sends SIGTERM, kills the process after grace, and returns when it has ended.
func (p *process) Stop(grace time.Duration) {
	if p.cmd.Process.Signal(syscall.SIGTERM) != nil { // Windows has no SIGTERM
		grace = 0
	}
	select {
	case <-p.done:
	case <-time.After(grace):
		_ = p.cmd.Process.Kill() // fails only if the process has just exited
		<-p.done
	}
}

// recorder forwards output and keeps its last bytes.
type recorder struct {
	to   io.Writer
	last []byte
	cut  bool
}

func (r *recorder) Write(output []byte) (int, error) {
	if r.last = append(r.last, output...); len(r.last) > lastWords {
		r.last, r.cut = r.last[:copy(r.last, r.last[len(r.last)-lastWords:])], true
	}
	return r.to.Write(output)
}

// lastLine returns the last line of output, redacted, as a suffix for an error. It returns "" if the line is truncated, because a partial
// secret could not be redacted.
func (r *recorder) lastLine() string {
	text := strings.TrimSpace(string(r.last))
	start := strings.LastIndexByte(text, '\n') + 1
	if text == "" || start == 0 && r.cut {
		return ""
	}
	return fmt.Sprintf(", after %q", ep.Cut(problem.Redact(text[start:]), 200))
}
