//go:build integration

package slips

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// onDirectory runs a command on the directory and its server.
func (w *world) onDirectory(args ...string) result {
	args = append(args, "--dir", w.place)
	switch {
	case w.target == "dir":
	case w.stop == nil:
		args = append(args, "--offline")
	default:
		args = append(args, "--server", w.url())
	}
	return w.run("work", args...)
}

// mint draws from few names, so that the copy, the backup and the gap have credentials of the same user.
func (w *world) mint() {
	w.step("mint")
	w.serial++
	profile := pick(w, w.inForce.profiles...)
	name := pick(w, "minted1", "minted1", "minted2")
	file := w.path(fmt.Sprint("minted-", w.serial, ".creds"))
	w.must("mint", profile, "--set", "user="+name, "-o", file, "--no-context", "--dir", w.place)
	w.receive(profile+"."+name, file)
	w.judge()
}

func (w *world) revoke() {
	if users := w.usersOnRecord(); len(users) > 0 {
		w.revokeName(pick(w, users...))
	}
}

func (w *world) revokeName(user string) {
	w.step("revoke NAME")
	r := w.onDirectory("revoke", user)
	w.mark(ended, func(c credential) bool { return c.user == user })
	w.revoked[user] = !isMinted(user)
	w.judge()
	if !w.gap {
		w.wantExit(r, 0)
		return
	}
	w.wantExit(r, 0, 3)
	if r.code == 0 && slices.ContainsFunc(w.credentials, func(c credential) bool { return c.user == user && w.works(c) }) {
		w.Fatalf("revoke has exited with 0, but %s still logs in", user)
	}
}

// rotate tries to remove the old key after the job of only one folder. No file that a folder has may stop working.
func (w *world) rotate() {
	w.step("rotate signing-key")
	w.settle()
	w.wantExit(w.onDirectory("rotate", "signing-key"), 0)
	for _, folder := range slices.Clone(w.folders) {
		w.runJob(job{folder: folder})
		r := w.onDirectory("rotate", "signing-key", "--remove-old")
		w.wantExit(r, 0, 3)
		w.mark(recorded, func(c credential) bool { return c.user == queueUser && !w.isDelivered(c) })
		w.judge()
		if r.code == 0 {
			return
		}
		w.step("removal of a key that another folder has")
	}
	w.Fatal("the old key stays although every folder has the new one")
}

func (w *world) isDelivered(c credential) bool {
	return slices.ContainsFunc(w.folders, func(folder string) bool {
		text, _ := os.ReadFile(w.path(folder + "/" + filepath.Base(c.file))) // the folder may lack it
		return string(text) == c.text
	})
}

// drill restores the backup elsewhere, and forgets --out there.
func (w *world) drill() {
	w.step("drill")
	w.serial++
	folder := fmt.Sprint("drill", w.serial)
	w.write(w.path(folder+"/policy.yaml"), w.inForce.text())
	w.wantExit(w.run(folder, "space", "restore", "--from", w.path("backups"), "--identity", w.path("age.key"), "--yes", "--dir", "dir"), 0)
	w.wantExit(w.run(folder, "apply", "policy.yaml", "--yes", "--dir", "dir", "--renew", "web.one"), 3) // for the gap
	w.runJob(job{})
}

// copyDirectory stops a broker that writes into the directory meanwhile.
func (w *world) copyDirectory() model {
	w.step("copy of the directory")
	if w.target == "dir" {
		w.halt()
		defer w.start()
	}
	natstest.OK(w, w.process("", "cp", "-Rp", w.place, "copy").Run())
	return w.snapshot()
}

func (w *world) backUp() model {
	w.step("backup")
	w.wantExit(w.onDirectory("space", "backup", "--to", w.path("backups"), "--recipient", w.newKey()), 0)
	return w.snapshot()
}

// loseMachine puts the copy in the place of the directory. The server's data is gone. The folders of credentials may be on another machine.
func (w *world) loseMachine(copied model, withFolders bool) {
	w.step("loss of the machine")
	w.halt()
	gone := []string{w.place, w.path("store"), w.path("user")}
	if withFolders {
		w.step("loss of the folders")
		gone = append(gone, w.path("out"), w.path("other"), w.path("work/creds"))
	}
	for _, folder := range gone {
		natstest.OK(w, os.RemoveAll(folder))
	}
	natstest.OK(w, os.Rename(w.path("copy"), w.place))
	w.model = copied
	w.lost = true
	if w.oneIn(2) {
		w.start()
	}
}

// jobInCopy first removes the files that are newer than the copy, because apply overwrites only those that it has on record.
func (w *world) jobInCopy() {
	w.step("job")
	nextSecond(w)
	for i, c := range w.credentials {
		file := w.path("out/" + filepath.Base(c.file)) // within one second, two folders get the same text
		text, _ := os.ReadFile(file)                   // it may be gone
		if w.status[i] == unrecorded && string(text) == c.text {
			natstest.OK(w, os.Remove(file))
		}
	}
	w.draw(w.dice.IntN(2), w.edit)
	w.runJob(job{})
}

func (w *world) restore(saved model) {
	w.step("restore")
	switch {
	case w.target != "stock" || w.stop != nil:
	case w.oneIn(2):
		w.step("start on the first configuration")
		w.startConfigured()
	default:
		w.start()
	}
	r := w.onDirectory("space", "restore", "--from", w.path("backups"), "--identity", w.path("age.key"), "--yes")
	w.wantExit(r, 0)
	w.start()
	w.join(saved)
	if r.says("stop working") { // only the first profiles have the same key on both sides for sure
		w.mark(recorded, func(c credential) bool { return c.profile() != "web" && c.profile() != "root" })
	}
	w.judge()
}

// join gives the model the records and revocations of both sides.
func (w *world) join(saved model) {
	copied := w.model
	w.model = saved.snapshot()
	w.gap = true
	w.reapplied = copied.reapplied
	w.leavers = slice.Filter(saved.inForce.listed(), func(user string) bool { return !slices.Contains(copied.inForce.listed(), user) })
	for i := range w.credentials {
		w.status[i] = max(saved.status[i], copied.status[i])
	}
	for i, gone := range w.credentials {
		if copied.status[i] == ended {
			w.mark(ended, func(c credential) bool { return c.key == gone.key })
		}
	}
	// A revocation in the copy ends all keys of a listed user, unless the backup has replaced the one that it hit.
	for user, revoked := range copied.revoked {
		if revoked && !w.hasReplaced(saved, copied, user) {
			w.mark(ended, func(c credential) bool { return c.user == user })
		}
		if revoked && !slices.Contains(w.usersOnRecord(), user) {
			w.revoked[user] = true
		}
	}
	// A job in the copy must not bring back a key or a listed user that the backup has revoked.
	for i, gone := range w.credentials {
		if saved.status[i] == ended {
			w.mark(ended, func(c credential) bool { return c.key == gone.key || saved.revoked[c.user] })
		}
	}
}

// nextSecond waits until a new credential is younger than the revocations so far, as after a real loss. JWTs count in seconds.
func nextSecond(w *world) {
	began := time.Now().Unix()
	natstest.Until(w, "the next second", func() bool { return time.Now().Unix() > began })
}

// hasReplaced reports whether the backup has ended the last key that the copy has of a user.
func (w *world) hasReplaced(saved, copied model, user string) bool {
	last := ""
	gone := map[string]bool{}
	for i, c := range w.credentials {
		if c.user == user && copied.status[i] != unrecorded {
			last = c.key
		}
		gone[c.key] = gone[c.key] || saved.status[i] == ended
	}
	return gone[last]
}
