//go:build integration && unix

package changes

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// This file checks restores into a directory that has the space, which a move refuses.

func (r transferResult) wantNote(t testing.TB, text string, want bool) {
	t.Helper()
	if got := strings.Contains(r.stderr, text); got != want {
		t.Errorf("the run says %q: got %t, want %t: %s", text, got, want, r)
	}
}

func ordersFor(age string) string {
	return transferProfiles + "streams:\n  ORDERS: {subjects: orders, max_age: " + age + "}\n"
}

// With the backup's max_age, the server would delete messages that the later policy keeps.
func TestRestoreKeepsLongerMaxAge(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		later           string
		restored, final time.Duration
	}{
		"same":    {"2h", 2 * time.Hour, 2 * time.Hour},
		"longer":  {"9h", 9 * time.Hour, 9 * time.Hour},
		"shorter": {"1h", 2 * time.Hour, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			b := transferStart(t, "shop", transferSetup{})
			wantAge := func(want time.Duration) {
				t.Helper()
				js := natstest.Must(b.connect(b.user))(t)
				got := natstest.Must(js.Stream(t.Context(), "ORDERS"))(t).CachedInfo()
				if got.Config.MaxAge != want || got.State.Msgs != 1 {
					t.Errorf("got max_age %v and %d messages, want %v and 1", got.Config.MaxAge, got.State.Msgs, want)
				}
			}
			b.apply("shop", ordersFor("2h"))
			b.storeOrder()
			restore := transferByRestore(t, b, b)
			b.apply("shop", ordersFor(c.later), "--force")
			b.loseStreams()
			transferRun(restore...).must(t).wantNote(t, "afterwards, run cotalctl apply shop --stored", name != "same")
			wantAge(c.restored)
			b.run("apply", "shop", "--stored", "--yes", "--force")
			wantAge(c.final)
		})
	}
}

func (b *transferBroker) storeOrder() {
	js := natstest.Must(b.connect(b.user))(b.t)
	defer js.Conn().Close()
	natstest.Must(js.Publish(b.t.Context(), "orders", nil))(b.t)
}

// The second run has forgotten the flag.
func TestKilledRestoreStillEndsCredentials(t *testing.T) {
	t.Parallel()
	from := transferStart(t, "shop", transferSetup{})
	from.apply("shop", ordersFor("2h"))
	from.storeOrder()
	to := &transferBroker{t: t, dir: from.copyOfDir()}
	restore := transferByRestore(t, from, to)
	natstest.Must(from.connect(from.user))(t)
	from.servers.Stop(0)

	to.servers = natstest.StartServers(t, spaceservers.Plan(t, natstest.Must(keydir.Open(to.dir))(t), 1))
	s := &transferScene{T: &guarantee.T{T: t}, to: to}
	s.harness = func(*testing.T, *transferBroker, *transferBroker) []string {
		return append(restore, "--server", to.url, "--end-credentials")
	}
	s.killAt(transferFirstStream)
	transferRun(append(restore, "--server", to.url)...).must(t).wantNote(t, "had --end-credentials", true)
	if _, err := to.connect(from.user); err == nil {
		t.Error("a credential from before the restore still works")
	}
}

// The copy of the directory leads over the first backup, but not over the second, in which a profile is gone.
func TestKilledRestoreResumesWithNewerBackup(t *testing.T) {
	t.Parallel()
	from := transferStart(t, "shop", transferSetup{})
	from.apply("shop", ordersFor("2h"))
	from.storeOrder()
	file := filepath.Join(t.TempDir(), "web.creds")
	transferRun("mint", "web", "-o", file, "--no-context", "--dir", from.dir).must(t)
	natstest.Must(natstest.Dial(from.url, rig.LoginOf(t, file)))(t).Close()

	to := &transferBroker{t: t, dir: from.copyOfDir()}
	older := transferByRestore(t, from, to)
	from.apply("shop", strings.Replace(ordersFor("2h"), "web", "till", 1), "--force")
	newer := transferByRestore(t, from, to)
	from.servers.Stop(0)

	to.servers = natstest.StartServers(t, spaceservers.Plan(t, natstest.Must(keydir.Open(to.dir))(t), 1))
	s := &transferScene{T: &guarantee.T{T: t}, to: to}
	s.harness = func(*testing.T, *transferBroker, *transferBroker) []string { return append(older, "--server", to.url) }
	s.killAt(transferFirstStream)
	transferRun(append(newer, "--server", to.url)...).must(t)

	natstest.Must(to.connect(from.user))(t)
	if nc, err := natstest.Dial(to.servers.URL(), rig.LoginOf(t, file), nats.NoReconnect()); err == nil {
		nc.Close()
		t.Error("the credential of a removed profile works again")
	}
	transferRun("mint", "till", "-o", file+".new", "--no-context", "--dir", to.dir).must(t)
}

// The daily jobs go on after the servers have lost their store.
func TestBackupBeforeLossIsKeptAndNamed(t *testing.T) {
	t.Parallel()
	b := transferStart(t, "shop", transferSetup{})
	backups := t.TempDir()
	key := filepath.Join(t.TempDir(), "backup.key")
	recipient := strings.TrimSpace(transferRun("space", "key", key).must(t).stdout)
	backUp := append([]string{"space", "backup", "shop", "--to", backups, "--recipient", recipient, "--keep", "1"}, b.flags()...)
	restore := func(flags ...string) transferResult {
		return transferRun(slices.Concat([]string{"space", "restore", "shop", "--from", backups, "--identity", key}, b.flags(), flags)...).must(t)
	}
	b.apply("shop", ordersFor("2h"))
	b.storeOrder()
	transferRun(backUp...).must(t)
	id := filepath.Base(natstest.Must(filepath.Glob(filepath.Join(backups, "shop", "*")))(t)[0])
	b.loseStreams()
	restore("--plan").wantNote(t, "seem to have lost", false)

	b.apply("shop", ordersFor("2h"), "--force")
	for range 2 {
		transferRun(backUp...).must(t).wantNote(t, "backup "+id+" of space shop is kept", true)
	}
	restore("--plan").wantNote(t, "--id "+id+" lacks all later ones", true)
	restore("--yes", "--id", id).wantNote(t, "seem to have lost", false)
	js := natstest.Must(b.connect(b.user))(t)
	orders := natstest.Must(js.Stream(t.Context(), "ORDERS"))(t)
	natstest.Must(orders.GetMsg(t.Context(), 1))(t)
}
