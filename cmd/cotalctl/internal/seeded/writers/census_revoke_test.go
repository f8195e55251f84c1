//go:build integration && unix

package writers

import (
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// holdAtPush returns when a command stands at its first push. release lets it go on, and returns its exit code.
func holdAtPush(t *testing.T, address string, args ...string) (release func() int) {
	t.Helper()
	lane := newWriterLane(t, address)
	lane.gating.Store(true)
	var said natstest.Log
	ended := make(chan int, 1)
	go func() {
		ended <- runs("", append(args, "--server", lane.url, "--timeout", rig.Patience.String())...)(&said)
	}()
	const stands = -1
	passUntil := func(last string) int {
		for {
			select {
			case gate := <-lane.arrivals:
				if gate == last {
					return stands
				}
				lane.verdicts <- passes
			case code := <-ended:
				t.Logf("the held command: exit %d\n%s", code, said.String())
				return code
			}
		}
	}
	if passUntil(gatePush) != stands {
		t.Fatal("the command has not pushed")
	}
	release = sync.OnceValue(func() int {
		lane.verdicts <- passes
		return passUntil("")
	})
	t.Cleanup(func() { release() })
	return release
}

func TestRevokeBesideAStuckPush(t *testing.T) {
	t.Parallel()
	w := newPlainWorld(t, "dir")
	ann, bob := w.mint("web", "ann"), w.mint("web", "bob")
	rig.CopyTree(t, w.path("dir"), w.path("copy"))
	release := holdAtPush(t, w.cluster[0].Addr().String(), "revoke", w.credsFile(ann.name), "--dir", w.path("copy"))

	rig.WantText(t, 3, []string{"revoke", w.credsFile(bob.name), "--dir", w.path("dir"), "--server", w.cluster[0].URL(), "--timeout", "3s"}, "stuck in a push")
	w.wantRevoked("beside the stuck push", bob)
	w.wantAdmitted("beside the stuck push", ann, w.cluster)
	if code := release(); code != 0 {
		t.Errorf("the held command: got exit %d, want 0", code)
	}
	w.wantRevoked("after the release", ann, bob)
	rig.WantText(t, 0, w.revocation(bob))
	w.wantRevoked("after the rerun", ann, bob)
}

func TestEmptyDiskAfterRotateSystem(t *testing.T) {
	t.Parallel()
	dir, ann, bob := twoUsers(t)
	at := natstest.Places(t, 1)[0]
	configure := func(store string) string {
		text, _ := rig.Command(t, 0, "broker", "config", "--dir", dir, "--name", at.Name, "--listen", at.Address(), "--store", store)
		return text
	}
	start := func(config string) *natstest.Server {
		opts := &server.Options{}
		natstest.OK(t, opts.ProcessConfigString(config))
		opts.PidFile, opts.PortsFileDir = "", ""
		return natstest.Run(t, opts)
	}
	target := []string{"--dir", dir, "--server", at.URL(), "--timeout", rig.Patience.String()}
	revoke := append([]string{"revoke", ann}, target...)
	empty := filepath.Join(t.TempDir(), "empty")
	old := configure(empty)
	s := start(configure(t.TempDir()))
	rig.WantText(t, 0, append([]string{"rotate", "system"}, target...))
	s.Stop()

	s = start(old)
	const hint = "hint: .*empty disk.*rotate system.*cotalctl broker config --dir"
	rig.WantText(t, 1, append([]string{"doctor"}, target...), hint)
	rig.WantText(t, 1, revoke, hint)
	s.Stop()

	start(configure(empty)) // as the hint says
	rig.WantText(t, 0, revoke)
	wantAdmitted(t, at.URL(), ann, false)
	wantAdmitted(t, at.URL(), bob, true)
}

func TestRevokeNotesTheLag(t *testing.T) {
	t.Parallel()
	dir, ann, bob := twoUsers(t)
	cluster := natstest.StartServers(t, spaceservers.Plan(t, must.Get(keydir.Open(dir)), 3))
	n1, n2 := cluster.Embedded[0], cluster.Embedded[1]
	target := []string{"--dir", dir, "--server", n1.URL(), "--timeout", rig.Patience.String()}
	const lag = "a server that returns admits revoked users for up to its resolver's interval"
	rig.WantText(t, 0, slices.Concat([]string{"revoke", ann, "--servers", "3"}, target), "!"+lag)
	wantAdmitted(t, n2.URL(), bob, true)

	cluster.Stop(2)
	natstest.Until(t, "the routes to close", func() bool { return n1.NumRemotes() == 1 && n2.NumRemotes() == 1 })
	rig.WantText(t, 3, slices.Concat([]string{"revoke", bob}, target), "hint: .*--servers N.*"+lag)
	rig.WantText(t, 0, slices.Concat([]string{"revoke", bob, "--servers", "2"}, target), "note: .*"+lag)
	wantAdmitted(t, n2.URL(), bob, false)
}
