//go:build integration

package slips

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// job says how a run of apply differs from the usual one.
type job struct {
	checkout, folder, renew string
	place                   string   // a copy of the target
	without, with           []string // flags
}

func (w *world) apply(j job) result {
	args := []string{"apply", "policy.yaml"}
	for _, group := range w.flags {
		switch {
		case slices.Contains(j.without, group[0]):
		case group[0] == "--out":
			args = append(args, "--out", w.path(cmp.Or(j.folder, "out")))
		case group[0] == "--server" && w.stop == nil:
			args = append(args, "--offline")
		case j.place != "":
			args = append(args, slice.Map(group, func(arg string) string { return strings.Replace(arg, w.place, w.path(j.place), 1) })...)
		default:
			args = append(args, group...)
		}
	}
	if j.renew != "" {
		args = append(args, "--renew", j.renew)
	}
	return w.run(cmp.Or(j.checkout, "work"), append(args, j.with...)...)
}

// runJob applies the last commit.
func (w *world) runJob(j job) result { return w.accepted(j, w.head()) }

// accepted runs a job that must bring a version into force.
func (w *world) accepted(j job, v version) result {
	r := w.apply(j)
	leaves := func(user string) bool { return !isMinted(user) && !slices.Contains(v.listed(), user) }
	revokes := w.mark(ended, func(c credential) bool { return c.user == j.renew || leaves(c.user) })
	w.mark(ended, func(c credential) bool { return isMinted(c.user) && !slices.Contains(v.profiles, c.profile()) })
	if w.gap && (revokes || slices.ContainsFunc(w.inForce.users, leaves)) {
		w.wantExit(r, 0, 3)
	} else {
		w.wantExit(r, 0)
	}
	if was := w.inForce; was.days > 0 && was.text() != v.text() {
		w.previous = &was
	}
	if w.reapplied {
		w.previous = nil
	}
	w.inForce = v
	w.reapplied = w.lost
	if folder := w.folderOf(j, r); folder != "" {
		w.folders = slice.AppendNew(w.folders, folder)
		w.collect(folder)
	}
	w.judge()
	return r
}

// folderOf returns where a job must have delivered to. A run without --out must use the only folder that a target has.
// With several, or with a shared state, it must say which one it uses, or which ones lack a renewed credential.
func (w *world) folderOf(j job, r result) string {
	if !slices.Contains(j.without, "--out") {
		return cmp.Or(j.folder, "out")
	}
	if len(w.folders) == 1 && w.target != "state" {
		return w.folders[0]
	}
	for _, folder := range w.folders {
		if r.says("using --out " + w.path(folder)) {
			return folder
		}
	}
	if j.renew != "" {
		w.wantText(r, w.path("out")+" lacks")
	}
	if w.target == "state" {
		return ""
	}
	return "work/creds"
}

// refused runs a job that must change nothing.
func (w *world) refused(j job, code int, reason string) {
	r := w.apply(j)
	w.judge()
	w.wantExit(r, code)
	w.wantText(r, reason)
}

func (w *world) merge() {
	w.step("commit and job")
	w.draw(1+w.dice.IntN(2), w.edit)
	w.runJob(job{})
}

// pending gives the next job something to do: a commit, a renewal or both.
func (w *world) pending() (j job) {
	renews := w.oneIn(2)
	if !renews || w.oneIn(2) {
		w.edit()
	}
	users := slice.Filter(w.usersOnRecord(), func(user string) bool { return slices.Contains(w.head().listed(), user) })
	if renews && len(users) > 0 {
		j.renew = pick(w, users...)
	}
	for j.renew == "" && w.head().text() == w.inForce.text() {
		w.edit()
	}
	return j
}

// omitFlag leaves out each flag in turn.
func (w *world) omitFlag() {
	w.omissions++
	name := w.flags[w.omissions%len(w.flags)][0]
	j := w.pending()
	j.without = []string{name}
	if j.renew == "" {
		w.step("job without " + name)
	} else {
		w.step("job without " + name + ", with --renew")
	}
	switch {
	case name == "--yes", name == "--server" && w.target == "stock" && !w.remembers:
		w.refused(j, 3, name)
	case name == w.flags[0][0]:
		w.omitTarget(j)
	case name == "--out":
		w.runJob(j)
		w.runJob(job{})
	default:
		w.runJob(j)
	}
}

func (w *world) omitTarget(j job) {
	if w.near { // a new runner
		natstest.OK(w, os.RemoveAll(w.path("user")))
	}
	if w.target == "conf" {
		w.refused(j, 2, "--conf")
		j.without = append(j.without, "--account")
	}
	if w.oneIn(2) { // otherwise the server could be what stops the run
		j.without = append(j.without, "--server")
	}
	w.refused(j, 3, filepath.Base(w.place))
}

func (w *world) otherFolder() {
	w.step("job with another --out")
	j := w.pending()
	j.folder = "other"
	w.runJob(j)
}

// older draws a commit from before the applied one, with another policy.
func (w *world) older() (v version, found bool) {
	all := slice.Filter(w.commits[:w.inForce.index], func(v version) bool { return v.text() != w.inForce.text() })
	if len(all) == 0 || w.reapplied {
		return v, false
	}
	return pick(w, all...), true
}

// oldJob runs the job of an earlier commit again. With --replace it shows that only the age of the commit has stopped it.
func (w *world) oldJob() {
	v, found := w.older()
	if !found {
		return
	}
	kind := pick(w, "--no-single-branch", "--single-branch", "--depth=1")
	w.step("old job in a clone with " + kind)
	j := job{checkout: w.clone(v, kind)}
	w.refused(j, 3, "--replace")
	if w.oneIn(3) {
		w.step("old job with --replace")
		j.with = []string{"--replace"}
		w.accepted(j, v)
		if w.target == "state" { // it may want a new commit, as after --previous
			w.newSetting()
		}
		w.runJob(job{})
	}
}

// newSetting commits a policy that no earlier commit has.
func (w *world) newSetting() {
	v := w.head()
	v.days++
	w.commit(v)
}

func (w *world) staleBranch() {
	v, found := w.older()
	if !found {
		return
	}
	w.step("job of a stale branch")
	checkout := w.clone(v, pick(w, "--no-single-branch", "--single-branch"))
	v.users = toggled(v.users, "web.stray")
	w.commitIn(checkout, v)
	w.refused(job{checkout: checkout}, 3, "--replace")
}

// goBack undoes the last change, and lets the scheduled job run before the policy is corrected.
func (w *world) goBack() {
	w.settle()
	if w.previous == nil {
		return
	}
	w.step("--previous, then the job")
	before := w.onServer()
	r := w.accepted(job{with: []string{"--previous"}}, *w.previous)
	unnoticed := r.says("nothing to do") || w.gap // in a gap, the run stores the policy to name the leaver
	if w.onServer() == before && unnoticed {      // the change has only concerned a revoked user, who stays out
		w.runJob(job{})
		return
	}
	if w.target == "state" {
		w.refused(job{}, 3, "--previous")
		w.newSetting()
		w.runJob(job{})
		return
	}
	w.wantText(w.runJob(job{}), "brings back")
}

// settle brings the last commit into force.
func (w *world) settle() {
	if w.inForce.index != w.head().index {
		w.runJob(job{})
	}
}

// withOtherUsers draws a version that differs from the last commit by one user.
func (w *world) withOtherUsers() version {
	v := w.head()
	if len(v.users) == 3 || len(v.users) > 0 && w.oneIn(2) {
		v.users = toggled(v.users, pick(w, v.users...))
	} else {
		v.users = toggled(v.users, fmt.Sprint("web.u", w.serial))
	}
	return v
}

// outdatedCopy runs a job on a copy of the target that has missed a run. Its checkout is as old, so only the server can show that.
func (w *world) outdatedCopy() {
	if w.target == "state" { // a copy has only its address
		return
	}
	w.settle()
	w.step("job from an outdated copy of the target")
	j := job{checkout: w.clone(w.head(), "--single-branch")}
	j.place = "target-of-" + j.checkout
	if w.target == "dir" { // its broker writes into it
		w.halt()
	}
	natstest.OK(w, w.process("", "cp", "-Rp", w.place, j.place).Run())
	w.start()
	if w.target == "dir" {
		j.with = []string{"--server", w.url()}
	}
	before := w.onServer()
	w.edit()
	w.runJob(job{})
	if w.onServer() == before { // the copy can undo nothing
		w.wantExit(w.apply(j), 0, 3)
		w.judge()
		return
	}
	w.refused(j, 3, "out of date")
}

// onServer returns the policy in force without what a server does not have: revoked users, and in a configuration the grants of nobody.
func (w *world) onServer() string {
	v := w.inForce
	v.users = slice.Filter(v.users, func(user string) bool { return !w.revoked[user] })
	if w.target == "conf" {
		v.profiles = slice.Filter(v.profiles, func(profile string) bool { return len(below(profile, v.listed())) > 0 })
	}
	return v.text()
}

// hotfix changes the users without a commit. The job of the last commit must not undo that, neither before the fix is committed nor after.
// It may only take away a user who came without a commit.
func (w *world) hotfix() {
	w.settle()
	w.step("uncommitted hotfix, then the old job")
	old := job{checkout: w.clone(w.head(), pick(w, "--single-branch", "--depth=1"))}
	v := w.withOtherUsers()
	w.write(w.path("work/policy.yaml"), v.text())
	var fix job
	if w.target == "state" {
		w.refused(fix, 3, "not committed")
		fix.with = []string{"--replace"}
	}
	w.accepted(fix, v)
	if len(v.users) > len(w.head().users) && w.target != "state" {
		w.step("the old job ends the trial of a user")
		w.accepted(old, w.head())
		w.write(w.path("work/policy.yaml"), w.head().text())
		return
	}
	w.refused(old, 3, "--replace")
	if w.oneIn(2) {
		w.step("unrelated commit after a hotfix")
		w.serial++
		w.git(old.checkout, "commit", "--allow-empty", "-m", "Change something else")
		w.refused(old, 3, "--replace")
		w.git(old.checkout, "reset", "HEAD~")
	}
	if len(v.users) < len(w.head().users) {
		w.step("colleague's commit after a hotfix")
		other := w.head()
		other.days++
		j := job{checkout: w.clone(w.head(), pick(w, "--single-branch", "--depth=1"))}
		w.commitIn(j.checkout, other)
		w.refused(j, 3, "--replace")
	}
	w.commit(v)
	w.runJob(job{})
	w.refused(old, 3, "--replace")
}
