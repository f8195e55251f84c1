//go:build integration && long && linux

package life_test

import (
	"os"
	"os/exec"
	"strings"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A copy is stale once it has missed a change other than a revocation. It must then refuse everything but revoke.
var staleKinds = []kind{
	{"copy", 4, noServer, nil, (*world).copyDirectory},
	{"stale-revoke", 2, allServers, oneOf(allUsers...), (*world).staleRevoke},
	{"stale-revoke-file", 1, allServers, oneOf(allUsers...), (*world).staleRevokeFile},
	{"stale-remove", 2, allServers, oneOf(listedUsers...), (*world).staleRemove},
	{"stale-rotate", 1, allServers, oneOf("signing-key", "system"), (*world).staleRotate},
	{"adopt", 2, allServers, nil, (*world).adopt},
}

func (w *world) copyDirectory(string) error {
	w.note("copy the directory and creds/")
	w.copied, w.behind = w.snapshot(), no
	if w.team != nil {
		w.git("origin.git", "update-ref", copyRef, stateRef)
		return nil
	}
	must.OK(os.RemoveAll(w.path("copy")))
	return exec.Command("cp", "-a", w.path("work"), w.path("copy")).Run()
}

// swap exchanges the folders "work" and "copy". So the copy runs under the original's path, as it would on another machine.
func (w *world) swap(note string) {
	w.note("%s", note)
	if w.team != nil {
		w.swapStates()
		return
	}
	must.OK(os.Rename(w.path("work"), w.path("swap")))
	must.OK(os.Rename(w.path("copy"), w.path("work")))
	must.OK(os.Rename(w.path("swap"), w.path("copy")))
}

// hasCopy reports whether there is a copy that can still reach the servers.
func (w *world) hasCopy() bool {
	return w.copied != nil && w.clock.now().Sub(w.copied.taken) < rescueLifetime/2
}

// fromCopy runs a command from the copy, and then returns to the original.
func (w *world) fromCopy(args ...string) result {
	w.swap("change to the copy")
	defer w.swap("change back to the original")
	r := w.online(args...)
	r.name += " from a copy"
	return r
}

func (w *world) staleRevoke(user string) error {
	if !w.hasCopy() || !w.canName(w.copied, user) {
		return w.staleRevokeFile(user)
	}
	incomplete := max(w.behind, w.inGap(w.copied.directory))
	r := w.fromCopy("revoke", user)
	if err := r.expect(incomplete); err != nil {
		return err
	}
	w.directory.blocked[user], w.copied.blocked[user] = true, true
	w.excuseMinted(user, func(c *credential) bool { return !w.copied.recorded[c] })
	w.markRevokedByName(r, w.copied, func(c *credential) bool { return c.user == user && c.state == current })
	return nil
}

func (w *world) staleRevokeFile(user string) error {
	c := w.newestUnrevoked(user)
	if !w.hasCopy() || c == nil {
		return nil
	}
	w.markRevoked(sameKey(c))
	w.block(w.directory, sameKey(c))
	w.block(w.copied.directory, sameKey(c))
	return w.fromCopy("revoke", c.file).expect(no)
}

func (w *world) staleRotate(what string) error {
	if !w.hasCopy() || w.behind != yes {
		return nil
	}
	return w.fromCopy("rotate", what).expect(yes)
}

// staleNote is a part of the error with which a stale copy refuses a command.
const staleNote = "out of date"

// staleRemove removes a user from the policy, and applies that from the copy. If the copy is not stale, the operator stays with it.
// Otherwise the operator applies the policy from the original.
func (w *world) staleRemove(user string) error {
	if !w.hasCopy() || !w.policy.users[user] {
		return nil
	}
	delete(w.policy.users, user)
	w.swap("change to the copy")
	incomplete := w.applyIsIncomplete(w.copied.directory, "")
	r := w.runApply("")
	r.name += " from a copy"
	switch refused := r.code == exitIncomplete && strings.Contains(r.stderr, staleNote); {
	case refused && w.behind != no:
		w.swap("change back to the original")
		return w.apply("")
	case refused, w.behind == yes:
		return fault{"apply is wrong about whether its directory is stale", r.stdout + r.stderr}
	}
	if err := r.expect(incomplete); err != nil {
		return err
	}
	w.stayWithCopy()
	return w.noteApplied(r, "")
}

// adopt loses the original, and goes on with the copy.
func (w *world) adopt(string) error {
	if !w.hasCopy() {
		return nil
	}
	w.swap("the original is lost; change to the copy")
	r := w.online("provision", "space", spaceName, "--adopt")
	if err := r.expect(no); err != nil {
		return err
	}
	gap := is(strings.Contains(r.stderr, gapNote))
	if w.behind != perhaps && gap != w.behind {
		return fault{"provision space --adopt is wrong about whether there is a gap", r.stdout + r.stderr}
	}
	lost, copied := w.directory, w.copied.taken
	w.stayWithCopy()
	if gap == yes {
		w.beginGap()
		for _, c := range w.credentials {
			if c.revokedAt.After(copied) && c.expires.Before(w.clock.now()) {
				c.state = unknown // the original may have dropped the revocation, and then the copy renews the key
			}
		}
	}
	// A signing key that the original has removed stays removed.
	gone := func(key int) bool { return key != lost.key && key != lost.oldKey }
	if gone(w.directory.key) {
		w.keys++
		w.directory.key = w.keys
	}
	if gone(w.directory.oldKey) {
		w.directory.oldKey = w.directory.key
	}
	return nil
}

// stayWithCopy makes the copy the model's directory.
func (w *world) stayWithCopy() {
	for _, c := range w.credentials {
		if w.copied.recorded[c] {
			c.unrecorded = ""
		} else if c.unrecorded == "" {
			c.unrecorded = afterCopy
		}
		if c.listed && c.state != current && c.revokedAt.After(w.copied.taken) {
			w.copied.blocked[c.user] = true // to the copy, a later revocation by the original is one outside apply
		}
	}
	w.directory, w.copied = w.copied.directory, nil
}
