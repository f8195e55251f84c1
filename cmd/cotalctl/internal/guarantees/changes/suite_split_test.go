//go:build integration && unix

package changes

import (
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file follows docs/cluster.md#revoking-during-a-split for the targets of apply. Servers that take turns stand in for the two sides.

const minorityWarning = "known servers answered; if the others still run"

// changeOn goes on with a number of servers. A space directory also wants a reason, because its doctor misses the others.
func (s *site) changeOn(servers string) outcome {
	switch s.path.(type) {
	case dirPath, statePath:
		return s.change("--servers", servers, "--skip-doctor", "the others are cut off")
	}
	return s.change("--servers", servers)
}

// changeAfterSplit goes on when the sides have met. Their resolvers exchange accounts at a moment of their choice. A run that meets that
// moment stops without a change, and asks to be repeated.
func (s *site) changeAfterSplit() outcome {
	run := s.change("--servers", "3")
	if run.code == 3 && run.names("during this run; it was not overwritten") {
		return s.change("--servers", "3")
	}
	return run
}

// removeOnMinority removes a user while only the first member runs.
func (s *site) removeOnMinority(t *guarantee.T, user holder) {
	t.Helper()
	s.wait = shortWait
	run := s.changeOn("1")
	s.wait = natstest.Patience
	if run.code != 3 || !run.names(minorityWarning) {
		t.Violated("a removal on a minority exits with %d, want 3 and the warning", run.code)
	}
	if user.may("news") {
		t.Error("the removed user logs in at the server that has answered")
	}
}

// The majority removes Bob. Then the minority removes others, one in each run, from a copy of the checkout that still lists Bob.
func bothSidesRemove(t *guarantee.T, s *site) {
	s.streams = nil
	removeReader(s)
	till := s.profiles["till"]
	leavers := []string{"cy", "di", "ed"}
	till.users = append([]string{"ann", "bob"}, leavers...)
	s.deploy()
	all := s.moveToCluster()
	s.job().want(0)
	if _, plain := s.path.(confPath); plain { // each server has its own file, so nothing meets again
		cy := s.login("till.cy").control("news")
		all[1:].stop()
		till.users = []string{"ann", "bob"}
		s.removeOnMinority(t, cy)
		return
	}
	ann := s.login("till")
	bob := s.login("till.bob").control("news")
	held := slice.Map(leavers, func(name string) holder { return s.login("till." + name).control("news") })
	main := s.checkout
	standby := filepath.Join(filepath.Dir(main), "standby")
	rig.CopyTree(t, main, standby)

	all[:1].stop()
	all[1:].awaitReady(s)
	s.server = all[1].Server.Server
	port := s.port
	s.port = all[1].Options().Port
	till.users = append([]string{"ann"}, leavers...)
	if s.changeOn("2").want(0).names(minorityWarning) {
		t.Error("the majority's run warns")
	}

	all[1:].stop()
	all[:1].start(s)
	s.port = port
	staying := []string{"ann"}
	if _, shared := s.path.(statePath); !shared { // all checkouts of a shared state have the same keys
		s.checkout = standby
		staying = []string{"ann", "bob"}
	}
	for i, leaver := range held {
		till.users = slices.Concat(staying, leavers[i+1:])
		if i == 1 { // this JWT is signed without a server
			s.commit()
			s.run(s.path.command(), s.path.target(), s.path.delivery(), []string{"--offline"})
		}
		s.removeOnMinority(t, leaver)
	}

	all[1:].start(s)
	all.awaitReady(s)
	natstest.Until(t, "all servers to refuse bob", func() bool { return !all.admit(bob) })
	if s.checkout == standby { // its policy still lists Bob
		if repeated := s.changeAfterSplit(); repeated.code != 3 || !repeated.names("is undone") {
			t.Violated("the minority's copy exits with %d, want 3 and that its changes are undone", repeated.code)
		}
	}
	s.checkout = main
	till.users = []string{"ann"}
	s.changeAfterSplit().want(0)
	if all.admit(bob) || slices.ContainsFunc(held, all.admit) {
		t.Violated("after the repeated run a removed user logs in")
	}
	ann.control("news")
}

// One checkout widens a grant on the majority, and goes on with the minority. Its JWT is then dated before the majority's.
func oneCopyOnBothSides(t *guarantee.T, s *site) {
	s.streams = nil
	removeReader(s)
	till := s.profiles["till"]
	till.users = []string{"ann", "bob", "cy"}
	s.deploy()
	all := s.moveToCluster()
	s.job().want(0)
	bob := s.login("till.bob").control("news")
	cy := s.login("till.cy").control("news")

	all[:1].stop()
	all[1:].awaitReady(s)
	s.server = all[1].Server.Server
	port := s.port
	s.port = all[1].Options().Port
	till.users = []string{"ann", "cy"}
	till.publish = append(till.publish, "offers")
	s.changeOn("2").want(0)

	all[1:].stop()
	all[:1].start(s)
	s.port = port
	till.users = []string{"ann"}
	till.publish = append(till.publish, "prices")
	s.removeOnMinority(t, cy)

	all[1:].start(s)
	all.awaitReady(s)
	s.changeAfterSplit().want(0)
	if all.admit(bob) || all.admit(cy) {
		t.Violated("after the repeated run a removed user logs in")
	}
	s.login("till").control("prices")
}
