//go:build integration && unix

package changes

import (
	"os"
	"strings"
	"sync"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestRunMeetsItsDeployment(t *testing.T) { rightDeployment.Run(t, changePaths) }

var rightDeployment = changeSuite{Name: "6 right deployment", Checks: []changeCheck{
	{Name: "older commit", Run: olderCommit},
	{Name: "shallow old job", Run: shallowOldJob},
	{Name: "stale branch", Run: staleBranch},
	{Name: "job after --previous", Run: jobAfterPrevious, NotApplicable: guarantee.On("it has no --previous", onContract)},
	{Name: "outdated copy", Run: outdatedCopy},
	{Name: "copy lacks a renewal", Run: copyLacksRenewal, NotApplicable: listsNoUsers},
	{Name: "copy lacks a user", Run: copyLacksUser, NotApplicable: listsNoUsers},
	{Name: "copy lacks a setting", Run: copyLacksSetting},
	{Name: "stale record", Run: staleRecord, NotApplicable: guarantee.ByPath{
		onContract: "version 1.0.0 notes no commit of a contract",
		onState:    "every version notes the commit in its header",
	}},
	{Name: "applied before the commit", Run: appliedBeforeCommit, NotApplicable: listsNoUsers},
	{Name: "branch from before a hotfix", Run: branchBeforeHotfix, NotApplicable: listsNoUsers},
	{Name: "amended first commit", Run: amendedFirstCommit},
	{Name: "unrelated commit after a hotfix", Run: unrelatedCommitAfterHotfix, NotApplicable: withoutHotfix},
	{Name: "hotfix in an old checkout", Run: hotfixInOldCheckout, NotApplicable: withoutHotfix},
	{Name: "colleague's commit after a hotfix", Run: colleagueAfterHotfix, NotApplicable: listsNoUsers},
	{Name: "return after a committed hotfix", Run: returnAfterCommittedHotfix, NotApplicable: withoutHotfix},
	{Name: "old branch merged after a hotfix", Run: oldBranchAfterHotfix, NotApplicable: withoutHotfix},
	{Name: "hotfix undone", Run: hotfixUndone, NotApplicable: withoutHotfix},
	{Name: "hotfix by amending", Run: hotfixByAmending, NotApplicable: withoutHotfix},
	{Name: "generated and squashed", Run: generatedAndSquashed, NotApplicable: withoutHotfix},
	{Name: "forgotten target", Run: forgottenTarget},
	{Name: "forgotten --out", Run: forgottenOut, NotApplicable: listsNoUsers},
	{Name: "another --out", Run: anotherOut, NotApplicable: listsNoUsers},
	{Name: "no --out to infer", Run: noOutToInfer, NotApplicable: listsNoUsers},
	{Name: "folder of another deployment", Run: folderOfAnother, NotApplicable: listsNoUsers},
	{Name: "manifests of another deployment", Run: manifestsOfAnother, NotApplicable: listsNoUsers},
	{Name: "other environment", Run: otherEnvironment, NotApplicable: guarantee.On("a contract has no environments", onContract)},
	{Name: "folder of another environment", Run: folderOfOtherEnvironment, NotApplicable: listsNoUsers},
	{Name: "other servers", Run: otherServers},
	{Name: "revoked by hand", Run: revokedByHand},
	{Name: "two runs at once", Run: twoRunsAtOnce},
	{Name: "wrong name first", Run: wrongNameFirst, NotApplicable: hasNoPolicy},
	{Name: "wrong name later", Run: wrongNameLater, NotApplicable: hasNoPolicy},
}}

// withdrawNews makes the newer change, which no later run may undo unasked.
func (s *site) withdrawNews() {
	s.Helper()
	s.login("till").control("news")
	s.profiles["till"].publish = []string{"orders.>"}
	s.change().want(0)
}

func olderCommit(t *guarantee.T, s *site) {
	s.deploy()
	s.withdrawNews()
	s.git("checkout", "HEAD~")
	run := s.job().want(0, 3)
	if s.login("till").control("orders.new").may("news") {
		t.Violated("a withdrawn grant is back after the job of an older commit")
	}
	if run.code == 3 {
		s.job("--replace").want(0)
		s.login("till").control("news")
	}
}

func (s *site) isShared() bool { return s.path == statePath{} }

// cloneShallow replaces the checkout's repository by a clone with only the last commit of a branch. The records stay.
func (s *site) cloneShallow(branch string) {
	clone := s.TempDir()
	s.git("clone", "--template=", "--depth=1", "--branch", branch, "file://"+s.file("../full.git"), clone)
	natstest.OK(s, os.RemoveAll(s.file(".git")))
	natstest.OK(s, os.Rename(clone+"/.git", s.file(".git")))
	s.git("remote", "set-url", "origin", s.file("../origin.git"))
	s.git("reset", "--hard")
}

func shallowOldJob(t *guarantee.T, s *site) {
	s.deploy()
	s.git("branch", "old")
	s.withdrawNews()
	s.profiles["till"].publish = []string{"orders.>", "offers"}
	s.commit()
	s.git("branch", "new")
	s.git("clone", "--template=", "--bare", ".", "../full.git")
	s.cloneShallow("old")
	if s.job().want(0, 3).code == 0 || s.login("till").may("news") {
		t.Violated("the job of an older commit is not refused in a shallow clone")
	}
	s.cloneShallow("new")
	if s.isShared() { // it refuses every shallow clone
		s.git("fetch", "--unshallow", "file://"+s.file("../full.git"))
	}
	s.job().want(0)
	s.login("till").control("offers")
}

// A branch from before the newer change has a later commit of its own.
func staleBranch(t *guarantee.T, s *site) {
	s.deploy()
	s.withdrawNews()
	s.git("branch", "applied")
	s.git("checkout", "-b", "stale", "HEAD~")
	s.design = shop()
	s.profiles["packer"].publish = []string{"packed", "labels"}
	if !s.change().want(0, 3).names("this checkout is out of date") || s.login("till").may("news") {
		t.Violated("a branch that takes back a change is not refused")
	}

	// Now the branch only adds to what is applied. A shared state and a contract also need the commit.
	s.profiles["till"].publish = []string{"orders.>"}
	s.commit()
	if s.isShared() || s.path == (contractPath{}) {
		s.job().want(3)
		s.git("merge", "--strategy=ours", "--no-edit", "applied")
	}
	s.job().want(0)
	s.login("packer").control("labels")
}

func jobAfterPrevious(t *guarantee.T, s *site) {
	const warning = "brings back what --previous"
	s.deploy()
	s.profiles["till"].publish = []string{"orders.>", "news", "debug"}
	if s.change().want(0).names(warning) {
		t.Violated("the run warns although nothing was undone")
	}
	s.job("--previous").want(0)
	if s.isShared() { // it needs a new commit
		s.job().want(3)
		s.profiles["packer"].publish = []string{"packed", "labels"}
		s.commit()
	}
	if s.login("till").may("debug") {
		t.Fatal("the change is not undone")
	}
	_, plan, _ := strings.Cut(s.job().want(0).stdout, "\n")
	first, _, _ := strings.Cut(plan, "\n")
	if !strings.Contains(first, warning) || !strings.Contains(first, "debug") {
		t.Violated("the plan begins with %q, and not with the change that comes back", first)
	}
	s.login("till").control("debug")
}

func forgottenTarget(t *guarantee.T, s *site) {
	s.deploy()
	s.profiles["till"].publish = []string{"orders.>"}
	s.commit()
	run := s.run(s.path.command()).want(0, 2, 3)
	if run.code == 0 && s.login("till").may("news") {
		t.Violated("exit 0, but the change went to a second deployment")
	}
	s.job().want(0)
}

// One run by hand replaces a credential, and writes it to the default folder.
func forgottenOut(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").control("news")
	s.run(s.path.command(), s.path.target(), s.connection(), []string{"--renew", "till.ann"}).want(0, 3)
	if s.job().want(0, 3).code == 0 && !s.login("till").may("news") {
		t.Violated("exit 0, but the job's folder has a credential that the server refuses")
	}
}

// One run by hand replaces a credential, and writes it to a folder of its own.
func anotherOut(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").control("news")
	run := s.run(s.path.command(), s.path.target(), s.connection(), []string{"--renew", "till.ann", "--out", "mine"}).want(0)
	if !run.names("delivered lacks the new credentials") {
		t.Violated("the run does not name the job's folder")
	}
	if s.login("till").may("news") {
		t.Violated("the job's folder still has a working credential after --renew with another folder")
	}
	s.job().want(0)
	if !s.login("till").may("news") {
		t.Violated("the job has not replaced the outdated file")
	}
}

// A folder that was named once for a vendor must not get the secret of a later user. A shared state does not even infer its only folder.
func noOutToInfer(t *guarantee.T, s *site) {
	s.deploy()
	if !s.isShared() {
		s.run(s.path.command(), s.path.target(), s.connection(), []string{"--renew", "packer.ann", "--out", "vendor"}).want(0)
	}
	before := s.digests("delivered", "vendor")
	s.profiles["till"].users = []string{"ann", "bob"}
	s.commit()
	run := s.run(s.path.command(), s.path.target(), s.connection()).want(0)
	if diff := gocmp.Diff(before, s.digests("delivered", "vendor")); diff != "" || run.names("using --out") {
		t.Violated("the run has guessed a folder (-before +after):\n%s", diff)
	}
	want := !s.isShared()
	if got := len(s.digests("creds")) > 0; got != want {
		t.Violated("the default folder has files: got %t, want %t", got, want)
	}
	s.job("--renew", "till.bob").want(0)
	s.login("till.bob").control("news")
}

// A run with the folder of staging must neither write into it, nor later advise that.
func folderOfAnother(t *guarantee.T, s *site) {
	s.deploy()
	other := newSite(t.T, s.path)
	other.deploy()
	before := other.digests("delivered")
	slip := func() outcome {
		return s.run(s.path.command(), s.path.target(), s.connection(), []string{"--out", other.file("delivered")})
	}
	slip().want(0, 3)
	s.profiles["till"].users = []string{"ann", "bob"}
	s.commit()
	slip().want(0, 3)
	if diff := gocmp.Diff(before, other.digests("delivered")); diff != "" {
		t.Violated("the other deployment's folder has changed (-before +after):\n%s", diff)
	}
	if s.job("--renew", "till.ann").want(0).names(other.file("delivered")) {
		t.Violated("the job advises delivering to the other deployment's folder")
	}
	s.login("till.bob").control("news")
}

func manifestsOfAnother(t *guarantee.T, s *site) {
	s.deploy()
	other := newSite(t.T, s.path)
	other.deploy()
	other.job("--manifests", "sealed").want(0)
	before := other.digests("sealed")
	s.job("--manifests", other.file("sealed"), "--renew", "till.ann").want(0, 3)
	if diff := gocmp.Diff(before, other.digests("sealed")); diff != "" {
		t.Violated("the other deployment's folder has changed (-before +after):\n%s", diff)
	}
	if s.job("--manifests", "sealed", "--renew", "till.ann").want(0).names(other.file("sealed")) {
		t.Violated("the job advises delivering to the other deployment's folder")
	}
	s.job("--manifests", "sealed", "--renew", "till.ann", "--renew", "packer.ann", "--renew", "root.ann").want(0)
	if s.path == (confPath{}) { // its secrets name no account
		return
	}

	// The other deployment has taken over a folder that this one remembers.
	natstest.OK(s, os.RemoveAll(s.file("sealed")))
	other.job("--manifests", s.file("sealed")).want(0)
	if s.job("--manifests", "sealed").want(0, 3).code == 0 {
		t.Violated("the job has replaced the files of the other deployment")
	}
}

func otherEnvironment(t *guarantee.T, s *site) {
	s.environments = []string{"staging", "prod"}
	s.flags = []string{"--env", "prod"}
	s.deploy()
	s.flags = nil
	s.profiles["till"].publish = []string{"orders.>", "debug"}
	run := s.change("--env", "staging").want(0, 3)
	if run.code == 0 || s.login("till").may("debug") {
		t.Violated("the run for staging has changed prod")
	}
	s.job("--env", "prod").want(0)
	s.login("till").control("debug")
}

// The two environments have no user in common, so no file is in the way.
func folderOfOtherEnvironment(t *guarantee.T, s *site) {
	staging := newSite(t.T, s.path)
	for _, p := range staging.profiles {
		p.users = []string{"tester"}
	}
	for env, each := range map[string]*site{"staging": staging, "prod": s} {
		each.environments = []string{"staging", "prod"}
		each.flags = []string{"--env", env}
		each.deploy()
	}
	before := staging.digests("delivered")
	s.run(s.path.command(), s.path.target(), s.connection(), []string{"--out", staging.file("delivered"), "--renew", "till.ann"}).want(0, 3)
	if diff := gocmp.Diff(before, staging.digests("delivered")); diff != "" {
		t.Violated("the folder of staging has changed (-before +after):\n%s", diff)
	}
	s.job("--renew", "till.ann").want(0)
	s.login("till").control("news")
}

func otherServers(t *guarantee.T, s *site) {
	s.deploy()
	other := newSite(t.T, s.path)
	other.deploy()
	before := other.everything()
	s.grow()
	own := s.port
	s.port = other.port
	s.wait = shortWait
	plan := s.job("--plan").want(0, 1, 3)
	if !plan.names("another deployment") || plan.names("to repair that") {
		t.Violated("the plan does not say that the server is of another deployment, or advises a repair")
	}
	run := s.change().want(0, 1, 3)
	if run.code == 0 || !run.names("refuses the credential", "applied on 0 of 1") {
		t.Violated("the run does not say that the server has not taken the change")
	}
	if !run.names("another deployment") || run.names("restart") {
		t.Violated("the run does not say that the server is of another deployment, or advises a restart")
	}
	if diff := gocmp.Diff(before, other.everything()); diff != "" {
		t.Violated("the other deployment has changed (-before +after):\n%s", diff)
	}
	s.port = own
	s.wait = natstest.Patience
	if s.job().want(0).names("another deployment") {
		t.Violated("the run takes its own server for that of another deployment")
	}
}

// deployWithBob gives till a second user, and returns its client and its credential file.
func (s *site) deployWithBob() (holder, string) {
	s.Helper()
	s.profiles["till"].users = []string{"ann", "bob"}
	s.deploy()
	file := s.path.issue(s, "till", "bob")
	return s.holderOf("till", file).control("news"), file
}

// The design still has the user when its profile changes.
func revokedByHand(t *guarantee.T, s *site) {
	bob, file := s.deployWithBob()
	s.path.revoke(s, file)
	s.profiles["till"].publish = []string{"orders.>", "news", "offers"}
	s.change().want(0)
	s.job().want(0)
	s.login("till").control("offers")
	if bob.may("news") {
		t.Violated("a run has undone the revocation")
	}
	if _, err := os.Stat(file); err == nil && s.holderOf("till", file).may("news") {
		t.Violated("a run has given the revoked user a new credential")
	}
}

// Neither run may replace the keys and credentials that the other has made.
func twoRunsAtOnce(t *guarantee.T, s *site) {
	s.deploy()
	s.grow()
	s.commit()
	var codes [2]int
	var runs sync.WaitGroup
	for i := range codes {
		runs.Go(func() { codes[i] = s.job().code })
	}
	runs.Wait()
	if codes != [2]int{} {
		t.Violated("got the exit codes %v, want 0 for both", codes)
	}
	if !s.hasGrown() {
		t.Violated("the two runs have not finished the change")
	}
	before := s.everything()
	s.job().want(0)
	if diff := gocmp.Diff(before, s.everything()); diff != "" {
		t.Violated("a third run has changed something (-before +after):\n%s", diff)
	}
}
