package natstest

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

// Network is a bridge in a network namespace that reaches nothing else. The test and the programs that it starts are in that namespace.
// Each server process of [StartServers] has a namespace of its own, with a cable to the bridge.
type Network struct {
	t        testing.TB
	machines []machine
}

// ownNetwork is set only in the process that InNetwork starts, which runs one test.
var ownNetwork *Network

// networkVariable has the name of that test.
const networkVariable = "TEST_IN_NETWORK"

// machine is the namespace of a server. The zero value is the test's own.
type machine struct {
	host  string
	enter []string // the command that runs a program there
}

func (m machine) address(port int) string {
	return net.JoinHostPort(cmp.Or(m.host, "127.0.0.1"), strconv.Itoa(port))
}

func (m machine) server(program, config string) *exec.Cmd {
	if m.host == "" {
		return exec.Command(program, "-c", config)
	}
	return m.command(program, "-c", config, "--addr", m.host)
}

func (m machine) command(words ...string) *exec.Cmd {
	words = slices.Concat(m.enter, words)
	return exec.Command(words[0], words[1:]...)
}

// InNetwork runs the calling test again in a child process with a [Network], and calls test only there. It skips the test if the system
// cannot make one. The test may start one cluster.
func InNetwork(t *testing.T, test func(*Network)) {
	t.Helper()
	if os.Getenv(networkVariable) == t.Name() {
		ownNetwork = &Network{t: t}
		ownNetwork.ip(machine{}, "link set lo up", "link add name near address "+macOf(0)+" type bridge", "link add name far type bridge",
			"address add "+hostOf(0)+"/24 dev near", "link set near up", "link set far up")
		test(ownNetwork)
		return
	}
	env := append(os.Environ(), "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin", networkVariable+"="+t.Name())
	apart := machine{enter: []string{"unshare", "--user", "--map-root-user", "--net"}}
	trial := apart.command("sh", "-c", "ip link add name near type bridge && ip link add name n1 type veth && nsenter --version")
	trial.Env = env
	out, err := trial.CombinedOutput()
	if err != nil {
		t.Skipf("cannot make a network: %v: %s", err, out)
	}
	Must(binaries.Server())(t) // the child cannot download it
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	child := apart.command(Must(os.Executable())(t), "-test.v", "-test.run", only, "-test.timeout", (15 * time.Minute).String())
	child.Env = env
	out, err = child.CombinedOutput()
	t.Logf("in the network:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Errorf("the test has not passed in the network: %v", err)
	}
}

// hostOf returns an address from the range for documentation. The test has number 0, and the servers count from 1.
func hostOf(number int) string { return fmt.Sprint("192.0.2.", 10+number) }

func macOf(number int) string { return fmt.Sprintf("02:00:00:00:00:%02x", 10+number) }

// plugIn makes the machines of a cluster. All know their neighbours for good, or a sender would soon learn that a host is unreachable.
func (n *Network) plugIn(servers int) []machine {
	n.t.Helper()
	meet := func(m machine, device string) {
		for number := range servers + 1 {
			n.ip(m, fmt.Sprintf("neighbour replace %s lladdr %s dev %s nud permanent", hostOf(number), macOf(number), device))
		}
	}
	meet(machine{}, "near")
	for number := 1; number <= servers; number++ {
		pid := n.holdNamespace()
		m := machine{host: hostOf(number), enter: []string{"nsenter", "--target", pid, "--net"}}
		n.ip(machine{}, fmt.Sprintf("link add name n%d type veth peer name cable address %s netns %s", number, macOf(number), pid),
			fmt.Sprintf("link set n%d master near up", number))
		n.ip(m, "address add "+m.host+"/24 dev cable", "link set cable up", "link set lo up")
		meet(m, "cable")
		n.machines = append(n.machines, m)
	}
	return n.machines
}

// holdNamespace returns the id of a process in a new network namespace. It ends with the test.
func (n *Network) holdNamespace() string {
	cmd := exec.Command("unshare", "--net", "sh", "-c", "echo made; exec cat")
	input := Must(cmd.StdinPipe())(n.t)
	output := Must(cmd.StdoutPipe())(n.t)
	OK(n.t, cmd.Start())
	n.t.Cleanup(func() {
		input.Close()
		OK(n.t, cmd.Wait())
	})
	if !bufio.NewScanner(output).Scan() {
		n.t.Fatal("cannot make the namespace of a server")
	}
	return strconv.Itoa(cmd.Process.Pid)
}

func (n *Network) ip(m machine, commands ...string) {
	n.t.Helper()
	cmd := m.command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.t.Fatalf("ip %q: %v: %s", commands, err, out)
	}
}

// Split leaves some servers, counted from 0, only each other. Packets between them and the rest, which includes the test, vanish.
func (n *Network) Split(far ...int) {
	n.t.Helper()
	for _, i := range far {
		n.ip(machine{}, fmt.Sprintf("link set n%d master far", i+1))
	}
}

// Heal lets all packets pass again. It does not wait for the routes.
func (n *Network) Heal() {
	n.t.Helper()
	for i := range n.machines {
		n.ip(machine{}, fmt.Sprintf("link set n%d master near", i+1))
	}
}
