//go:build integration && unix

package changes

import (
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file follows docs/cluster.md#revoking-during-a-split for the targets of apply. Servers that take turns stand in for the two sides.

const minorityWarning = "known servers answered; if the others still run"

// awaitLaterDate returns when a JWT with the present date is newer than a backdated successor of the server's.
func (s *site) awaitLaterDate() {
	issued := s.path.access(s).(accountText).claims().IssuedAt
	natstest.Until(s, "a later date", func() bool { return time.Now().Unix() > issued+1 })
}

// changeOn goes on with a number of servers. A space directory also wants a reason, because its doctor misses the others.
func (s *site) changeOn(servers string) outcome {
	switch s.path.(type) {
	case dirPath, statePath:
		return s.change("--servers", servers, "--skip-doctor", "the others are cut off")
	}
	return s.change("--servers", servers)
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

// The majority removes Bob. Then the minority removes Cy, from a copy of the checkout that still lists Bob.
func bothSidesRemove(t *guarantee.T, s *site) {
	s.streams = nil
	removeReader(s)
	till := s.profiles["till"]
	till.users = []string{"ann", "bob", "cy"}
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
	cy := s.login("till.cy").control("news")
	main := s.checkout
	standby := filepath.Join(filepath.Dir(main), "standby")
	rig.CopyTree(t, main, standby)

	s.awaitLaterDate()
	all[:1].stop()
	all[1:].awaitReady(s)
	s.server = all[1].Server.Server
	port := s.port
	s.port = all[1].Options().Port
	till.users = []string{"ann", "cy"}
	if s.changeOn("2").want(0).names(minorityWarning) {
		t.Error("the majority's run warns")
	}
	s.awaitLaterDate()

	all[1:].stop()
	all[:1].start(s)
	s.port = port
	till.users = []string{"ann"}
	if _, shared := s.path.(statePath); !shared { // all checkouts of a shared state have the same keys
		s.checkout = standby
		till.users = []string{"ann", "bob"}
	}
	s.removeOnMinority(t, cy)

	all[1:].start(s)
	all.awaitReady(s)
	natstest.Until(t, "all servers to refuse bob", func() bool { return !all.admit(bob) })
	s.checkout = main
	till.users = []string{"ann"}
	s.change("--servers", "3").want(0)
	if all.admit(bob) || all.admit(cy) {
		t.Violated("after the repeated run a removed user logs in")
	}
	ann.control("news")
}
