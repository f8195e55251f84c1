//go:build integration && unix

package changes

import (
	"maps"
	"os"
	"path/filepath"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file has the checks of rightDeployment in which the records of a target lack a run or a commit.

// saveFiles copies the checkout and the target's files, and returns a function that puts them back. The server keeps running.
func (s *site) saveFiles() (goBack func()) {
	folders := []string{s.checkout}
	if s.path == (confPath{}) {
		folders = append(folders, s.file("../server/cotalctl"))
	}
	for _, folder := range folders {
		rig.CopyTree(s, folder, folder+".saved")
	}
	config := s.read(serverConfig)
	return func() {
		s.write(serverConfig, config)
		for _, folder := range folders {
			s.moveOver(folder+".saved", folder)
		}
	}
}

func (s *site) moveOver(from, to string) {
	natstest.OK(s, os.RemoveAll(to))
	natstest.OK(s, os.Rename(from, to))
}

// wantRefused runs the job, which must give a reason and change nothing.
func (s *site) wantRefused(t *guarantee.T, reasons ...string) {
	s.Helper()
	before := s.everything()
	if run := s.job().want(0, 3); run.code == 0 || !run.names(reasons...) {
		t.Violated("got exit %d, want a refusal with one of %q", run.code, reasons)
	}
	after := s.everything()
	maps.DeleteFunc(after, func(path, _ string) bool { return before[path] == "" && filepath.Base(path) == "superseded.lock" }) // it warns later runs
	if diff := gocmp.Diff(before, after); diff != "" {
		t.Violated("the run has changed something (-before +after):\n%s", diff)
	}
}

// takeOver makes an outdated copy the current one, and runs the job.
func (s *site) takeOver() outcome {
	s.Helper()
	if s.path == (dirPath{}) || s.path == (contractPath{}) {
		s.run([]string{"provision", "space", "shop", "--adopt"}, s.path.target(), s.connection()).want(0)
		return s.job()
	}
	return s.job("--replace")
}

// Someone makes an unrelated change in an old copy of the checkout with all its records.
func outdatedCopy(t *guarantee.T, s *site) {
	s.deploy()
	goBack := s.saveFiles()
	s.withdrawNews()
	till := s.login("till")
	goBack()
	s.design = shop()
	s.profiles["packer"].publish = []string{"packed", "labels"}
	s.commit()
	s.wantRefused(t, "out of date")
	if till.control("orders.new").may("news") {
		t.Violated("a withdrawn grant is back after a run in an outdated copy")
	}
	s.profiles["till"].publish = []string{"orders.>"}
	s.commit()
	s.takeOver().want(0)
	s.job().want(0)
	s.login("packer").control("labels")
}

// The target's files come from before a leaked credential was replaced. The folder of credentials has survived.
func copyLacksRenewal(t *guarantee.T, s *site) {
	s.deploy()
	leaked := s.login("till").control("news")
	packer := s.login("packer")
	goBack := s.saveFiles()
	s.job("--renew", "till.ann").want(0)
	s.moveOver(s.file("delivered"), s.file("../survived"))
	goBack()
	s.moveOver(s.file("../survived"), s.file("delivered"))
	if s.path == (confPath{}) || s.path == (dirPath{}) { // a shared state has missed nothing, and a store accepts the same policy
		s.wantRefused(t, "out of date")
		s.takeOver().want(0)
	}
	s.job().want(0)
	if leaked.may("news") {
		t.Violated("the replaced credential works again")
	}
	s.login("till").control("news")
	packer.control("packed")
}

// The copy has missed only a longer max_age, which changes no login.
func copyLacksSetting(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["max_age"] = "24h"
	s.deploy()
	goBack := s.saveFiles()
	s.streams["ORDERS"]["max_age"] = "48h"
	s.change().want(0)
	goBack()
	s.wantRefused(t, "out of date")
	s.commit()
	s.takeOver().want(0)
}

// The copy has missed only a new user, who leaves again later.
func copyLacksUser(t *guarantee.T, s *site) {
	s.deploy()
	goBack := s.saveFiles()
	s.profiles["till"].users = []string{"ann", "bob", "eve"}
	s.change().want(0)
	bob := s.login("till.bob")
	goBack()
	s.wantRefused(t, "out of date")
	bob.control("news")
	s.commit()
	s.takeOver().want(0)

	s.profiles["till"].users = []string{"ann", "eve"}
	removal := s.change()
	if removal.code == 0 && bob.may("news") {
		t.Violated("exit 0, but the leaver's credential from the lost copy works")
	}
	switch p := s.path.(type) {
	case nscPath:
		if !removal.want(3).names("another copy of the store may have issued more") {
			t.Violated("the removal does not say why it fails")
		}
		bob.control("news")
		s.job().want(0)
		s.job("--renew", "till.eve").want(3)
		p.removeKey(s, "shop/till")
	case dirPath:
		if !removal.want(3).names("are not on record") {
			t.Violated("the removal does not say why it fails")
		}
		p.revoke(s, "*")
		s.job("--renew", "till", "--force").want(0)
	default:
		removal.want(0)
	}
	s.job().want(0)
	s.profiles["till"].users = []string{"ann"}
	s.change().want(0)
	if bob.may("news") {
		t.Violated("the advice has not locked the leaver out")
	}
	s.login("till").control("news")
}

func (s *site) deploymentFile() string {
	for path := range s.digests(".", "../server/cotalctl") {
		if filepath.Base(path) == target.DeploymentFile {
			return natstest.Must(filepath.Rel(s.checkout, path))(s)
		}
	}
	s.Fatal("the target has no " + target.DeploymentFile)
	return ""
}

// A run of version 1.0.0 writes the log, and leaves deployment.json as it is.
func staleRecord(t *guarantee.T, s *site) {
	s.deploy()
	file := s.deploymentFile()
	record := s.read(file)
	s.withdrawNews()
	s.write(file, record)
	s.git("checkout", "HEAD~")
	s.wantRefused(t, "this checkout is out of date")
	s.git("checkout", "-")
	s.job().want(0)
}

// hotfix removes a user, applies that, and commits only then.
func (s *site) hotfix(t *guarantee.T) (bob holder) {
	bob, _ = s.deployWithBob()
	s.profiles["till"].users = []string{"ann"}
	s.commit()
	s.git("reset", "HEAD~")
	if s.isShared() {
		s.wantRefused(t, "not committed")
		s.job("--replace").want(0)
	}
	s.job().want(0)
	s.commit()
	return bob
}

func appliedBeforeCommit(t *guarantee.T, s *site) {
	bob := s.hotfix(t)
	s.git("checkout", "HEAD~")
	s.wantRefused(t, "was applied without a commit", "has not changed since")
	if bob.may("news") {
		t.Violated("the leaver is back")
	}
	s.git("checkout", "-")
	s.job().want(0)
}

// The log has the hotfix under the commit before it. A branch of that commit lacks it all the same.
func branchBeforeHotfix(t *guarantee.T, s *site) {
	s.hotfix(t)
	s.job().want(0)
	s.git("checkout", "-b", "stale", "HEAD~")
	s.profiles["till"].users = []string{"ann", "bob", "eve"}
	s.commit()
	s.wantRefused(t, "this checkout is out of date")
	s.job("--replace").want(0)
	s.login("till.eve").control("news")
}

// The only commit that was ever applied is gone. The new one only adds to it.
func amendedFirstCommit(t *guarantee.T, s *site) {
	s.git("commit", "--allow-empty", "--message", "Begin")
	s.deploy()
	s.git("reset", "HEAD~")
	s.profiles["packer"].publish = []string{"packed", "labels"}
	s.commit()
	if s.isShared() || s.path == (contractPath{}) { // they need the commit
		s.wantRefused(t, "this checkout is out of date")
		s.job("--replace").want(0)
	}
	s.job().want(0)
	s.login("packer").control("labels")

	// One that takes something back may be a stale branch.
	s.git("reset", "HEAD~")
	s.profiles["till"].publish = []string{"orders.>"}
	s.commit()
	s.wantRefused(t, "this checkout is out of date")
}
