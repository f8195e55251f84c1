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
	toggle := func(user string) func(*world) {
		return func(w *world) {
			v := w.head()
			v.users = toggled(v.users, user)
			w.commit(v)
		}
	}
	listEve := toggle("web.eve")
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
		{name: "the copy revokes a leaver, who is listed again", beforeBackup: steps{toggle("web.ann"), apply}, inCopy: steps{revokeAnn, toggle("web.ann")}},
		{name: "the copy revokes a user whom both have added", beforeBackup: steps{listEve, apply}, inCopy: steps{apply, revokeEve}},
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

// TestBranchFromUnappliedCommit has a branch that starts where no job has run, so that no log knows its policy.
func TestBranchFromUnappliedCommit(t *testing.T) {
	for _, kind := range []string{"--no-single-branch", "--single-branch"} {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t, "dir", 1)
			toggle := func(v version, user string) version {
				v.users = toggled(v.users, user)
				return v
			}
			w.commit(toggle(w.head(), "web.eve"))
			fork := w.head()
			w.commit(toggle(w.head(), "web.eve"))
			w.newSetting()
			w.runJob(job{})

			j := job{checkout: w.clone(fork, kind)}
			own := toggle(w.head(), "web.stray")
			w.commitIn(j.checkout, toggle(own, "web.eve"))
			w.refused(j, 3, "--replace")
			w.commitIn(j.checkout, own)
			w.accepted(j, own)
		})
	}
}

// TestRestoreNamesLostSigner mints in a copy, with the key of a profile that the backup has removed.
func TestRestoreNamesLostSigner(t *testing.T) {
	w := newWorld(t, "dir", 1)
	toggleProfile := func() {
		v := w.head()
		v.profiles = toggled(v.profiles, "old")
		w.commit(v)
		w.runJob(job{})
	}
	toggleProfile()
	copied := w.copyDirectory()
	toggleProfile()
	saved := w.backUp()
	w.loseMachine(copied, true)
	w.inForce.profiles = []string{"old"}
	w.mint()
	w.restore(saved)
}

// TestRollbackFromShallowClone is no hotfix, although a shared state cannot tell its commit.
func TestRollbackFromShallowClone(t *testing.T) {
	w := newWorld(t, "state", 1)
	first := w.head()
	v := w.head()
	v.users = toggled(v.users, "web.eve")
	w.commit(v)
	w.runJob(job{})
	w.accepted(job{checkout: w.clone(first, "--depth=1"), with: []string{"--replace"}}, first)
	w.newSetting()
	w.runJob(job{})
}

// TestGoingBackToRevokedUser has a --previous with nothing to do, which must not stop the next job.
func TestGoingBackToRevokedUser(t *testing.T) {
	w := newWorld(t, "dir", 1)
	copied := w.copyDirectory()
	v := w.head()
	v.users = toggled(v.users, "web.eve")
	w.commit(v)
	w.runJob(job{})
	saved := w.backUp()
	w.loseMachine(copied, true)
	w.restore(saved)
	w.revokeName("web.eve")
	w.runJob(job{})
	w.goBack()
	w.goBack()
}
