//go:build integration && unix

package issuers

import (
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// restoreChecks are the checks of guarantee 5 in which the records go back in time.
func restoreChecks() []check {
	return []check{
		{Name: "revoked before backup", Run: revokedBeforeBackup, NotApplicable: withoutDirectory},
		{Name: "revoked after backup", Run: revokedAfterBackup, NotApplicable: withoutDirectory},
		{Name: "restore into a copy", Run: issuedAfterCopy, NotApplicable: withoutDirectory},
		{Name: "issued after backup", Run: issuedAfterBackup, NotApplicable: withoutDirectory},
		{Name: "issued before store loss", Run: issuedBeforeStoreLoss, NotApplicable: withoutDirectory},
		{Name: "outdated copy", Run: outdatedCopy, NotApplicable: withoutDirectory},
	}
}

const spareCopy = "copy"

// copyDirectory makes the spare copy, which has the operator's key. It leaves out the streams and the plane's socket.
func (h harness) copyDirectory() {
	h.shell.Run("tar -cf copy.tar --exclude jetstream --exclude '*.sock' -C " + h.dir + " .")
	natstest.OK(h.t, os.Mkdir(h.path(spareCopy), 0o700))
	h.shell.Run("tar -xpf copy.tar -C " + spareCopy)
}

func (h harness) backUp() {
	h.mustRun("space key backup.key > backup.pub")
	h.mustRun("space backup shop --to backups --recipient backup.pub" + h.reach(""))
}

// loseServer stops everything, and deletes the streams.
func (h harness) loseServer() {
	h.stopProcesses()
	h.stopServers()
	natstest.OK(h.t, os.RemoveAll(h.path(h.dir+"/jetstream")))
}

// loseMachine also deletes the directory.
func (h harness) loseMachine() {
	h.loseServer()
	natstest.OK(h.t, os.RemoveAll(h.path(h.dir)))
}

const restoreLine = "space restore shop --from backups --identity backup.key --yes"

func (h harness) startServerOn(store string) {
	directory{h.site}.configure(h.near(), store, "")
	h.startServers()
}

// restore brings the backup into the directory and a new server.
func (h harness) restore() {
	h.startServerOn(h.near().store())
	h.mustRun(restoreLine + h.reach(""))
	h.serve()
}

func (h harness) restoreIntoCopy() {
	h.loseMachine()
	natstest.OK(h.t, os.Rename(h.path(spareCopy), h.path(h.dir)))
	h.restore()
}

func revokedBeforeBackup(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	alice := h.admit("alice")
	carol := h.admit("carol")
	h.copyDirectory()
	h.enter(alice, h.near())
	result := h.must(h.revoke(alice))
	h.backUp()
	h.restoreIntoCopy()
	h.enter(carol, h.near())
	h.wantOut(t, result, alice, nil)
}

// revokedAfterBackup loses only the server. The directory, from which the revocation ran, survives.
func revokedAfterBackup(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	alice := h.admit("alice")
	carol := h.admit("carol")
	bob := h.admit("bob")
	h.enter(alice, h.near())
	h.backUp()
	result := h.must(h.revoke(alice))
	removal := h.must(h.remove(bob))
	h.loseServer()
	h.startServerOn(h.near().store())
	h.mustRun(restoreLine + h.reach(""))
	if h.matrix { // another instance of the callout is there before the plane, and only what was handed out can be tried
		h.replica()()
		h.enter(holding(carol), h.near())
		h.wantOut(t, result, holding(alice), nil)
		h.wantOut(t, removal, holding(bob), nil)
	}
	h.serve()
	h.enter(carol, h.near())
	h.wantOut(t, result, alice, nil)
	h.wantOut(t, removal, bob, nil)
}

func holding(p *person) *person {
	only := *p
	only.fetch = nil
	return &only
}

// issuedAfterCopy revokes a user with a credential that the backup has on record, and the copy does not.
func issuedAfterCopy(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	h.admit("alice")
	h.copyDirectory()
	alice := h.admit("alice")
	h.backUp()
	h.restoreIntoCopy()
	sessions := h.enter(alice, h.near())
	h.wantOut(t, h.revoke(alice), alice, sessions)
}

// issuedAfterBackup revokes users with credentials that are on no record. They are not connected, so no scan finds them either.
func issuedAfterBackup(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	h.admit("alice")
	h.admit("bob")
	h.backUp()
	alice := h.admit("alice")
	bob := h.admit("bob")
	h.loseMachine()
	h.mustRun(restoreLine)
	h.startServerOn(h.dir)
	h.serve()
	for _, open := range slices.Concat(h.enter(alice, h.near()), h.enter(bob, h.near())) {
		open.Close()
	}
	h.wantOut(t, h.revoke(alice), alice, nil)
	h.wantOut(t, h.remove(bob), bob, nil)
}

// issuedBeforeStoreLoss is like issuedAfterBackup, but the directory survives. Only the records in streams go back to the backup.
func issuedBeforeStoreLoss(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	h.admit("alice")
	h.backUp()
	alice := h.admit("alice")
	h.loseServer()
	h.restore()
	for _, open := range h.enter(alice, h.near()) {
		open.Close()
	}
	h.wantOut(t, h.remove(alice), alice, nil)
}

// outdatedCopy revokes from a copy that has missed a change and a credential.
func outdatedCopy(t *guarantee.T, h harness) {
	h.start(setup{})
	h.admit("alice")
	h.copyDirectory()
	h.mustRun("rotate signing-key" + h.reach(""))
	alice := h.admit("alice")
	sessions := h.enter(alice, h.near())
	h.dir = spareCopy
	h.wantOut(t, h.revoke(alice), alice, sessions)
}
