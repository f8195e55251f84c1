//go:build integration

package slips

import (
	"testing"
)

// TestRestoreIntoCopy has short histories that few seeds draw.
func TestRestoreIntoCopy(t *testing.T) {
	type steps []func(*world)
	apply := func(w *world) { w.runJob(job{}) }
	renewAnn := func(w *world) { w.runJob(job{renew: "web.ann"}) }
	revokeAnn := func(w *world) { w.revokeName("web.ann") }
	revokeEve := func(w *world) { w.revokeName("web.eve") }
	listEve := func(w *world) {
		v := w.head()
		v.users = toggled(v.users, "web.eve")
		w.commit(v)
	}
	for _, c := range []struct {
		name                              string
		beforeBackup, afterBackup, inCopy steps
		keepsFolders                      bool
	}{
		{name: "both sides mint", beforeBackup: steps{(*world).mint}, inCopy: steps{(*world).mint}},
		{name: "the copy revokes a replaced key", beforeBackup: steps{renewAnn}, inCopy: steps{revokeAnn}},
		{name: "the copy renews a revoked user", beforeBackup: steps{revokeAnn}, inCopy: steps{nextSecond, apply}},
		{name: "the copy renews a replaced key", beforeBackup: steps{renewAnn}, inCopy: steps{nextSecond, apply}},
		{name: "the copy adds a revoked user", beforeBackup: steps{listEve, apply, revokeEve}, inCopy: steps{apply}},
		{name: "a user has joined in the gap", afterBackup: steps{listEve, apply}, keepsFolders: true},
		{name: "a user was renewed in the gap", afterBackup: steps{renewAnn}, keepsFolders: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, "dir", 1)
			play := func(all steps) {
				for _, step := range all {
					step(w)
				}
			}
			copied := w.copyDirectory()
			play(c.beforeBackup)
			saved := w.backUp()
			play(c.afterBackup)
			w.loseMachine(copied, !c.keepsFolders)
			play(c.inCopy)
			w.restore(saved)
			apply(w)
			w.revokeMinted()
		})
	}
}
