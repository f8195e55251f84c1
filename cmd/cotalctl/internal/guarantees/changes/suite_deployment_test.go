//go:build integration && unix

package changes

import (
	"os"
	"sync"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

func TestRunMeetsItsDeployment(t *testing.T) { rightDeployment.Run(t, changePaths) }

var rightDeployment = changeSuite{Name: "6 right deployment", Checks: []changeCheck{
	{Name: "older commit", Run: olderCommit},
	{Name: "outdated copy", Run: outdatedCopy, NotApplicable: guarantee.On("its records exist once, beside the server's file", onConf)},
	{Name: "forgotten target", Run: forgottenTarget},
	{Name: "forgotten --out", Run: forgottenOut, NotApplicable: listsNoUsers},
	{Name: "other environment", Run: otherEnvironment, NotApplicable: guarantee.On("a contract has no environments", onContract)},
	{Name: "other servers", Run: otherServers},
	{Name: "revoked by hand", Run: revokedByHand},
	{Name: "two runs at once", Run: twoRunsAtOnce},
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

// A colleague has a copy of the checkout with all its records, and makes an unrelated change there.
func outdatedCopy(t *guarantee.T, s *site) {
	s.deploy()
	colleague := s.file("../colleague")
	rig.CopyTree(t, s.checkout, colleague)
	s.withdrawNews()
	s.checkout = colleague
	s.design = shop()
	s.profiles["packer"].publish = []string{"packed", "labels"}
	if s.change().want(0, 3).code == 0 && s.login("till").may("news") {
		t.Violated("a withdrawn grant is back after a run in an outdated copy")
	}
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

func otherServers(t *guarantee.T, s *site) {
	s.deploy()
	other := newSite(t.T, s.path)
	other.deploy()
	before := other.everything()
	s.grow()
	s.port = other.port
	s.wait = shortWait
	run := s.change().want(0, 1, 3)
	if run.code == 0 || !run.names("refuses the credential", "applied on 0 of 1") {
		t.Violated("the run does not say that the server has not taken the change")
	}
	if diff := gocmp.Diff(before, other.everything()); diff != "" {
		t.Violated("the other deployment has changed (-before +after):\n%s", diff)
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
