//go:build integration && unix

package rig

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// PlaneShell runs command lines as processes in one folder.
type PlaneShell struct {
	*LoginSite
	Broker, Exchange string // URLs
}

// NewPlaneShell returns a shell in an empty folder. It calls t.Parallel.
func NewPlaneShell(t *testing.T) *PlaneShell {
	t.Parallel()
	return &PlaneShell{LoginSite: NewLoginSite(t)}
}

// ShellJob is a process of a PlaneShell.
type ShellJob struct {
	*exec.Cmd
	Output func() string
}

func (s *PlaneShell) Start(line string) ShellJob {
	log, err := os.CreateTemp(s.Work, "*.log")
	s.OK(err)
	defer log.Close()
	cmd := exec.CommandContext(s.Context(), "sh", "-c", "exec "+line)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Work, log, log
	s.OK(cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() })
	return ShellJob{cmd, func() string { return s.Read(filepath.Base(log.Name())) }}
}

func (s *PlaneShell) Read(name string) string {
	text, err := os.ReadFile(filepath.Join(s.Work, name))
	s.OK(err)
	return strings.TrimSpace(string(text))
}

func (s *PlaneShell) Ends(job ShellJob, code int, text string) string {
	s.Helper()
	_ = job.Wait()
	if job.ProcessState.ExitCode() != code || !strings.Contains(job.Output(), text) {
		s.Fatalf("%s: %s, want exit %d and %q:\n%s", job, job.ProcessState, code, text, job.Output())
	}
	return job.Output()
}

func (s *PlaneShell) Run(line string) string { s.Helper(); return s.Ends(s.Start(line), 0, "") }

func (s *PlaneShell) Await(pattern string, output func() string) (match string) {
	s.Helper()
	natstest.Await(s, func() string {
		text := output()
		if match = regexp.MustCompile("(?m)" + pattern).FindString(text); match != "" {
			return ""
		}
		return pattern + " in " + text
	})
	return match
}

// Service starts a server on a free port and waits until it is ready.
func (s *PlaneShell) Service(line string) (job ShellJob) {
	s.Helper()
	switch {
	case strings.Contains(line, "broker run"):
		job = s.Start(line + " --listen 127.0.0.1:-1")
		s.Broker = s.Await(`^nats://\S+`, job.Output)
	case strings.Contains(line, "plane serve"):
		job = s.Start(line + " --exchange 127.0.0.1:0")
		s.Exchange = s.Await(`^http://\S+`, job.Output)
	default:
		job = s.Start(line)
		s.Await(`"msg":"ready"`, job.Output)
	}
	return job
}

// Connect reads a .creds or a .token file.
func (s *PlaneShell) Connect(file string) (*nats.Conn, error) {
	options := []nats.Option{nats.UserCredentialBytes([]byte(s.Read(file) + "\n"))}
	if filepath.Ext(file) == ".token" {
		_, options = api.Bearer{Token: s.Read(file), Sentinel: s.Read("sentinel.creds") + "\n"}.Login()
	}
	nc, err := nats.Connect(s.Broker, append(options, nats.NoReconnect(), nats.Timeout(Patience), connect.Quiet())...)
	s.Cleanup(nc.Close)
	return nc, err
}

func (s *PlaneShell) Online(file string) *nats.Conn {
	s.Helper()
	nc, err := s.Connect(file)
	s.OK(err)
	return nc
}

func (s *PlaneShell) LockedOut(was *nats.Conn, file string) {
	s.Helper()
	if _, err := s.Connect(file); !errors.Is(err, nats.ErrAuthorization) || was.Flush() == nil {
		s.Errorf("%s: a new login got %v and the old one is %s, want both out", file, err, was.Status())
	}
}

// Refuses waits until the server refuses a credential file.
func (s *PlaneShell) Refuses(file string) {
	s.Helper()
	cotaltest.Await(s.T, file+" to be refused", func() bool {
		nc, err := s.Connect(file)
		nc.Close()
		return err != nil && strings.Contains(strings.ToLower(err.Error()), "auth")
	})
}
