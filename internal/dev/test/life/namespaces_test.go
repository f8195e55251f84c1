//go:build integration && linux

package life_test

import (
	"bufio"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// An invitation and one command make an MCP agent on a second machine a member, for longer than a credential lasts.
func TestSecondMachine(t *testing.T) {
	t.Parallel()
	const ttl = 2 * time.Second
	program := natstest.Must(binaries.Cotalctl())(t)
	enterFirst, enterSecond := twoNamespaces(t)
	first, second := newMachine(t, append(enterFirst, program)...), newMachine(t, append(enterSecond, program)...)

	space := first.up("--public", firstAddress, "--ttl", ttl.String())
	first.run("principal", "activate", "alice", "--channel", "team", "-o", "alice.creds")
	first.run("principal", "activate", "bob", "--channel", "team", "--invite", second.path("bob.invite"))
	alice := first.start("agent", "--creds", "alice.creds").await("hears")
	bob := second.mcp("bob.invite")
	talk := func(word string) {
		t.Helper()
		first.run("say", "--creds", "alice.creds", "team", "post-"+word)
		first.run("say", "--creds", "alice.creds", "@bob", "direct-"+word)
		bob.receive("post-"+word, "direct-"+word)
		bob.use("send", `{"to":"#team","text":"answer-`+word+`"}`)
		alice.await("bob: answer-" + word)
	}
	talk("early")
	// A tool looks at its arguments only once it has the connection. So these calls, which send nothing, notice a renewal that fails a tool.
	for end := time.Now().Add(3*ttl + ttl/4); time.Now().Before(end); {
		if text, _ := bob.try("send", `{"to":"#team","text":""}`); !strings.Contains(text, "a message needs a text") {
			t.Fatalf("during the renewals: %s", text)
		}
	}
	talk("late")

	// Another space takes the address, with a principal of the same name.
	space.stop(syscall.SIGTERM)
	other := newMachine(t, first.program...)
	other.up("--public", firstAddress)
	other.run("principal", "activate", "bob", "--channel", "team", "--invite", second.path("other.invite"))
	second.run("say", "--creds", "other.invite", "team", "the address works")
	const refusal = "the certificate is not that of the space"
	out, err := second.command("say", "--creds", "bob.invite", "team", "hello").CombinedOutput()
	if err == nil || !strings.Contains(string(out), refusal) {
		t.Errorf("say: got %v and %q, want %q", err, out, refusal)
	}
	if text, failed := second.mcp("bob.invite").try("peers", "{}"); !failed || !strings.Contains(text, refusal) {
		t.Errorf("mcp: got %q, want %q", text, refusal)
	}
}

// The addresses are from the range for documentation.
const firstAddress, secondAddress = "192.0.2.1", "192.0.2.2"

// twoNamespaces makes two network namespaces that reach only each other. It returns the commands that run a program in them.
func twoNamespaces(t *testing.T) (first, second []string) {
	hold := func(command ...string) (pid string, enter []string) {
		cmd := exec.Command(command[0], append(command[1:], "sh", "-c", "echo made; exec cat")...)
		input, output := must.Get(cmd.StdinPipe()), must.Get(cmd.StdoutPipe())
		cmd.Stderr = t.Output()
		if err := cmd.Start(); err != nil {
			t.Skipf("cannot make a network namespace: %v", err)
		}
		t.Cleanup(func() { input.Close(); cmd.Wait() })
		if !bufio.NewScanner(output).Scan() {
			t.Skip("cannot make a network namespace")
		}
		pid = strconv.Itoa(cmd.Process.Pid)
		return pid, []string{"nsenter", "--target", pid, "--user", "--net", "--preserve-credentials"}
	}
	_, first = hold("unshare", "--user", "--map-root-user", "--net")
	pid, second := hold(slices.Concat(first, []string{"unshare", "--net"})...)
	ip := func(enter []string, commands ...string) {
		cmd := exec.Command(enter[0], slices.Concat(enter[1:], []string{"ip", "-batch", "-"})...)
		cmd.Env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
		cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Skipf("cannot connect two network namespaces: %v: %s", err, out)
		}
	}
	ip(first, "link add cable type veth peer name cable netns "+pid)
	ip(first, "address add "+firstAddress+"/30 dev cable", "link set cable up", "link set lo up")
	ip(second, "address add "+secondAddress+"/30 dev cable", "link set cable up", "link set lo up")
	return first, second
}
