//go:build integration && long && linux

package life_test

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

const endCredentials = "--end-credentials"

var restoreKinds = []kind{
	{"backup", 3, allServers, nil, (*world).takeBackup},
	{"restore", 3, noServer, nil, func(w *world, _ string) error { return w.restore() }},
	{"restore-end", 1, noServer, nil, func(w *world, _ string) error { return w.restore(endCredentials) }},
	{"restore-stores", 1, noServer, nil, func(w *world, _ string) error { return w.restoreStores() }},
	{"restore-stores-end", 1, noServer, nil, func(w *world, _ string) error { return w.restoreStores(endCredentials) }},
}

func (w *world) takeBackup(string) error {
	if w.backup == nil {
		r := w.cotalctl("space", "key", "../backup.key")
		if r.code != 0 {
			return r.expect(no)
		}
		writeFile(w.path("backup.pub"), r.stdout)
	}
	w.backup = w.snapshot()
	return w.mustWork("space", "backup", "--all", "--to", "../backups", "--recipient", "../backup.pub", "--keep", "2")
}

var restoreArgs = []string{"space", "restore", spaceName, "--from", "../backups", "--identity", "../backup.key", "--yes"}

// restore loses the directory, creds/ and the servers' stores, and restores the newest backup. The first restore makes the directory, so
// that broker config can print the servers' configurations. The second fills the servers. A team makes a new state instead of the first.
func (w *world) restore(flags ...string) error {
	if w.backup == nil {
		return nil
	}
	w.note("the directory, creds/ and the servers' stores are lost")
	w.wipeServers()
	must.OK(os.RemoveAll(w.path("work")))
	must.OK(os.Mkdir(w.path("work"), 0o700))

	w.directory, w.copied, w.renewed = w.backup.clone(), nil, w.clock.now()
	w.directory.rootOffline = false // the operator is new
	for _, c := range w.credentials {
		if c.unrecorded = ""; !w.backup.recorded[c] {
			c.unrecorded = afterBackup
		}
		// The manual says that later revocations are lost. So are later signing keys.
		lostKey := !slices.Contains([]int{scopedKey, w.backup.key, w.backup.oldKey}, c.signingKey)
		if c.state == revoked && c.revokedAt.After(w.backup.taken) || c.state == current && lostKey {
			c.state = unknown
		}
		// The plane forgets later lifecycles and later secrets.
		if c.state == current && (c.lifecycle != w.backup.lifecycles[c.user] || c.secret && c.unrecorded != "") {
			c.state = unknown
		}
	}
	if w.team != nil {
		if err := w.newState(); err != nil {
			return err
		}
	} else if r := w.cotalctl(slices.Concat(restoreArgs, flags, []string{"--replicas", "1"})...); r.code != 0 {
		return r.expect(no)
	}
	w.beginGap()
	return w.refillServers(flags)
}

// restoreStores loses only the servers' stores. The directory keeps what it knows.
func (w *world) restoreStores(flags ...string) error {
	if w.backup == nil || w.plane != nil { // a plane's ledger is in the stores, so only the step restore models its loss
		return nil
	}
	w.note("the servers' stores are lost")
	w.wipeServers()
	w.forgetStores()
	return w.refillServers(flags)
}

// forgetStores notes that the servers have lost what they knew.
func (w *world) forgetStores() {
	for _, c := range w.credentials {
		if c.state == revoked && strings.HasPrefix(c.revokedBy, "stale-revoke") { // perhaps only the servers knew
			c.state = unknown
		}
	}
	w.behind = max(w.behind, perhaps)
}

func (w *world) refillServers(flags []string) error {
	if slices.Contains(flags, endCredentials) {
		w.markRevoked(anyCredential)
		w.block(w.directory, anyCredential)
		w.directory.gapEnd = time.Time{}
	}
	if err := w.installServers(); err != nil {
		return err
	}
	return w.mustWork(slices.Concat(restoreArgs, flags, []string{"--replicas", strconv.Itoa(len(w.servers))})...)
}
