//go:build integration && unix

package changes

import "github.com/cotalctl/cotalctl/internal/dev/test/guarantee"

// These checks of guarantee 6 apply a text that no commit has.

var withoutHotfix = guarantee.ByPath{onContract: "it lists no users", onState: "it takes only what is committed"}

// editUsers changes the policy's file, and leaves the history as it is.
func (s *site) editUsers(names ...string) {
	s.profiles["till"].users = names
	s.commit()
	s.git("reset", "HEAD~")
}

func (s *site) commitOther() {
	s.git("commit", "--allow-empty", "--message", "Change something else")
}

// In a shallow clone, every commit looks as if it had changed the policy.
func unrelatedCommitAfterHotfix(t *guarantee.T, s *site) {
	bob, _ := s.deployWithBob()
	s.editUsers("ann")
	s.job().want(0)
	s.git("reset", "--hard")
	s.commitOther()
	s.commitOther()
	s.git("branch", "later")
	s.git("clone", "--template=", "--bare", ".", "../full.git")
	s.cloneShallow("later")
	s.wantRefused(t, "was applied without a commit")
	if bob.may("news") {
		t.Violated("the leaver is back")
	}
	s.job("--replace").want(0)
	s.login("till.bob").control("news")
}

// The applied commit has changed only a comment, so the checkout before it may apply its edit.
func hotfixInOldCheckout(t *guarantee.T, s *site) {
	s.deployWithBob()
	s.write("policy.yaml", s.read("policy.yaml")+"\n# reviewed\n")
	s.git("commit", "--all", "--message", "Add a comment")
	s.job().want(0)
	s.git("branch", "commented")
	s.git("checkout", "HEAD~")
	s.editUsers("ann")
	s.job().want(0)
	s.git("checkout", "--force", "commented")
	s.wantRefused(t, "was applied without a commit")
}

// The colleague has not seen the hotfix, and changes another line.
func colleagueAfterHotfix(t *guarantee.T, s *site) {
	s.deployWithBob()
	s.editUsers("ann")
	s.job("--replace").want(0)
	s.profiles["till"].users = []string{"ann", "bob"}
	s.profiles["packer"].publish = []string{"packed", "labels"}
	s.commit()
	s.wantRefused(t, "would bring back till.bob")
	s.editUsers("ann", "bob", "eve")
	s.wantRefused(t, "would bring back till.bob", "not committed")
	s.profiles["till"].users = []string{"ann"}
	s.change().want(0)
	s.login("packer").control("labels")
	s.profiles["till"].users = []string{"ann", "bob"}
	s.change().want(0)
	s.login("till.bob").control("news")
}

// No job has run on the commit with the hotfix, but the history shows it.
func returnAfterCommittedHotfix(t *guarantee.T, s *site) {
	s.deployWithBob()
	s.editUsers("ann")
	s.job().want(0)
	s.commit()
	s.profiles["till"].users = []string{"ann", "bob", "eve"}
	if s.change().want(0, 3).code != 0 {
		t.Violated("a user who is listed again on purpose is refused")
	}
	s.login("till.bob").control("news")
}

// The branch has never listed the leaver, and has not removed it either.
func oldBranchAfterHotfix(t *guarantee.T, s *site) {
	s.deploy()
	s.git("checkout", "-b", "topic")
	s.profiles["packer"].publish = []string{"packed", "labels"}
	s.commit()
	s.git("checkout", "-")
	s.design = shop()
	s.profiles["till"].users = []string{"ann", "bob"}
	s.change().want(0)
	s.editUsers("ann")
	s.job().want(0)
	s.git("reset", "--hard")
	s.git("merge", "--no-edit", "topic")
	s.wantRefused(t, "would bring back till.bob")
}

func hotfixUndone(t *guarantee.T, s *site) {
	s.deployWithBob()
	s.editUsers("ann")
	s.job().want(0)
	s.job("--previous").want(0)
	s.profiles["till"].users = []string{"ann", "bob", "eve"}
	if s.change().want(0, 3).code != 0 {
		t.Violated("a commit is refused for a user who is in force")
	}
	s.login("till.bob").control("news")
}

func hotfixByAmending(t *guarantee.T, s *site) {
	s.deploy()
	s.profiles["till"].users = []string{"ann", "bob"}
	s.change().want(0)
	bob := s.login("till.bob").control("news")
	s.editUsers("ann", "bob", "eve")
	s.job().want(0)
	s.git("branch", "replaced")
	s.git("commit", "--all", "--amend", "--no-edit")
	s.job().want(0)
	s.git("checkout", "replaced")
	s.wantRefused(t, "this checkout is out of date")
	s.git("checkout", "-")
	s.profiles["till"].users = []string{"ann", "eve"}
	if s.change().want(0, 3).code != 0 || bob.may("news") {
		t.Violated("the newest checkout cannot remove a user")
	}
}

// git has no history of a generated policy, so only the commit of its checkout can be older.
func generatedAndSquashed(t *guarantee.T, s *site) {
	s.commitOther()
	s.git("branch", "trunk")
	s.git("checkout", "-b", "topic")
	s.commitOther()
	s.deployWithBob()
	s.git("reset", "--mixed", "trunk")
	s.git("commit", "--allow-empty", "--message", "Generate the policy")
	s.job("--replace").want(0)
	bob := s.login("till.bob").control("news")

	s.git("checkout", "trunk")
	s.git("commit", "--allow-empty", "--message", "Squash the topic")
	s.editUsers("ann")
	if s.job().want(0, 3).code != 0 || bob.may("news") {
		t.Violated("the newest checkout cannot remove a user")
	}
	s.git("checkout", "HEAD~")
	s.editUsers("ann", "bob")
	s.wantRefused(t, "this checkout is out of date")
	s.git("checkout", "-")
	s.commitOther()
	s.job().want(0)
	s.login("till.bob").control("news")
}
