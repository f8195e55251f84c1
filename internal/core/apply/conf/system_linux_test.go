package conf

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestFileKeepsModeOwnerAndLink(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "include link.conf")
	f.write("users.conf", twoUsers)
	f.check(errors.Join(os.Symlink("users.conf", f.path("link.conf")), os.Chmod(f.path("users.conf"), 0o640)))
	if os.Geteuid() == 0 {
		f.check(os.Chown(f.path("users.conf"), 1234, 4321))
	}
	stat := func(name string) []uint32 {
		var s syscall.Stat_t
		f.check(syscall.Lstat(f.path(name), &s))
		return []uint32{s.Mode, s.Uid, s.Gid}
	}
	file, link := stat("users.conf"), stat("link.conf")
	f.apply(alice)
	f.matches(f.read("users.conf"), "web.alice")
	f.equal(stat("users.conf"), file)
	f.equal(stat("link.conf"), link)
	f.check(os.Link(f.path("users.conf"), f.path("hard.conf")))
	_, err := f.try(aliceBob)
	f.matches(fmt.Sprint(err), "other hard links")
}

func TestSignal(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers+"pid_file: 'HERE/pid'")
	other := exec.CommandContext(t.Context(), "tail", "-f", f.path("nats.conf"))
	f.check(other.Start())
	t.Cleanup(func() { _ = other.Wait() })
	f.equal(signalServer(other.Process.Pid, f.path("nats.conf"), syscall.SIGHUP), false)
	if testing.Short() {
		t.Skip("builds nats-server")
	}
	stock := natstest.StartStock(t, f.path("nats.conf"))
	f.says(f.plan(alice), "no server answers")
	f.write("copy.conf", f.read("nats.conf"))
	f.equal(signalServer(stock.PID(), f.path("copy.conf"), syscall.SIGHUP), false)
	f.equal(f.apply(alice, noReload, func(_ *Target, r *target.Request) { r.Server = stock.URL() }).Servers, []string{stock.URL()})
	f.refused("signaled, but not found", aliceBob)
}
