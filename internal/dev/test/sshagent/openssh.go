//go:build clients || bench

package sshagent

import (
	"bufio"
	"net"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/ssh/agent"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Program returns the path of a program of OpenSSH that make openssh has installed. The one on PATH may be too old for a token.
func Program(name string) string {
	return filepath.Join(filepath.Dir(must.Get(binaries.Cotalctl())), "openssh", name)
}

// OpenSSH is a running ssh-agent, and a connection to it.
type OpenSSH struct {
	agent.Agent
	Socket string
}

// Start runs OpenSSH's agent with some keys until the test ends. It has only the variables of env, and may load the system's tokens.
func Start(t testing.TB, keys Keys, env ...string) OpenSSH {
	t.Helper()
	socket := NewSocket(t)
	cmd := exec.Command(Program("ssh-agent"), "-D", "-s", "-a", socket, "-P", "/usr/lib/*")
	cmd.Env = append([]string{"HOME=" + filepath.Dir(socket)}, env...)
	out := must.Get(cmd.StdoutPipe())
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v; make openssh installs it", err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil { // it prints its variables once it listens
		t.Fatalf("the ssh-agent has ended: %v", err)
	}
	conn := must.Get(net.Dial("unix", socket))
	t.Cleanup(func() { conn.Close() })
	return OpenSSH{keys.AddTo(agent.NewClient(conn)), socket}
}
