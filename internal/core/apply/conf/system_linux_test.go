package conf

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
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
