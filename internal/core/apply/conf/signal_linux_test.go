//go:build integration

package conf

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestSignal(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers+"pid_file: 'HERE/pid'")
	other := exec.CommandContext(t.Context(), "tail", "-f", f.path("nats.conf"))
	f.check(other.Start())
	t.Cleanup(func() { _ = other.Wait() })
	f.equal(signalServer(other.Process.Pid, f.path("nats.conf"), syscall.SIGHUP), false)
	stock := natstest.StartStock(t, f.path("nats.conf"))
	f.says(f.plan(alice), "no server answers")
	f.write("copy.conf", f.read("nats.conf"))
	f.equal(signalServer(stock.PID(), f.path("copy.conf"), syscall.SIGHUP), false)
	f.equal(f.apply(alice, noReload, func(_ *Target, r *target.Request) { r.Server = stock.URL() }).Servers, []string{stock.URL()})
	f.refused("signaled, but not found", aliceBob)

	t.Log("The hint is to run it again with --server.")
	f.equal(f.apply(aliceBob, noReload, func(_ *Target, r *target.Request) { r.Server = stock.URL() }).Servers, []string{stock.URL()})
	bob := natstest.Must(natstest.Dial(stock.URL(), f.key("web.bob"), connect.Quiet()))(t)
	defer bob.Close()
	f.equal(f.can(bob, "web.bob", "web.alice"), "pub web.bob")
}

// signaling reaches a server that only a signal can reload, and collects the notes.
func signaling(s *natstest.Process, notes *natstest.Log) option {
	return func(t *Target, r *target.Request) {
		t.Wait = 0
		r.Server = s.URL()
		r.Notes = notes
	}
}

func TestServerWithAnotherNameIsReloaded(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers+"pid_file: 'HERE/pid'")
	stock := natstest.StartStockAs(t, "broker", f.path("nats.conf"))
	f.equal(string(natstest.Must(os.ReadFile("/proc/"+strconv.Itoa(stock.PID())+"/comm"))(t)), "broker\n")
	notes := new(natstest.Log)
	f.equal(f.apply(alice, signaling(stock, notes)).Servers, []string{stock.URL()})
	f.equal(strings.Contains(notes.String(), "no server was reloaded"), false)
	natstest.Must(natstest.Dial(stock.URL(), f.key("web.alice")))(t).Close()
}

func TestOtherProgramIsNotSignaled(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers+"pid_file: 'HERE/pid'")
	stock := natstest.StartStockAs(t, "broker", f.path("nats.conf"))
	other := exec.CommandContext(t.Context(), "tail", "-f", f.path("nats.conf"))
	f.check(other.Start())
	f.write("pid", strconv.Itoa(other.Process.Pid))
	notes := new(natstest.Log)
	_, err := f.try(alice, signaling(stock, notes))
	f.equal(err != nil, true)
	f.matches(notes.String(), `no server was reloaded: \S+/pid names no nats-server that runs here on this configuration`)
	f.check(other.Process.Kill())
	f.matches(fmt.Sprint(other.Wait()), "signal: killed") // not "hangup"

	t.Log("This test is a Go program that links the server, but it is none.")
	f.equal(isServer("/proc/self"), false)

	t.Log("With the right number in the file, the same run succeeds.")
	f.write("pid", strconv.Itoa(stock.PID()))
	f.equal(f.apply(alice, signaling(stock, notes)).Servers, []string{stock.URL()})
}
