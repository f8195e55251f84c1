//go:build integration && unix

package changes

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file checks the runs that are killed, fail or meet other work.

func (s *transferScene) targetAdmits() bool {
	_, err := s.to.connect(s.user)
	return err == nil
}

func transferKilled(t *guarantee.T, h transferHarness) {
	for _, point := range []transferPoint{transferFirstPush, transferUnproven, transferOpening} {
		s := transferPlain(t, h)
		s.killAt(point)
		if s.targetAdmits() {
			t.Violated("killed %s: the target admits clients", point.name)
		}
		s.finish("killed " + point.name)
	}
}

// transferKilledWithLittleRoom kills a run that has copied a stream which fits the target once, but not twice.
func transferKilledWithLittleRoom(t *guarantee.T, h transferHarness) {
	s := transferOnto(t, h, transferSetup{jetstream: "max_file_store: 10MB"})
	s.addStream(jetstream.StreamConfig{Name: "LARGE", MaxBytes: 6 << 20})
	s.killAt(transferLastStream)
	s.finish("killed " + transferLastStream.name)
}

// transferLostConnection expects a run that leaves the space closed to say so.
func transferLostConnection(t *guarantee.T, h transferHarness) {
	saysSo := regexp.MustCompile(`(space stays closed|unable to connect).* again`)
	for _, point := range []transferPoint{transferFirstStream, transferOpening} {
		s := transferPlain(t, h)
		r := s.holdAt(point).cut()
		if r.code == 0 {
			s.wantWaiting("exit 0 after a cut "+point.name, s.to, "23")
			continue
		}
		if !saysSo.MatchString(r.stderr) {
			t.Violated("cut %s: the run does not say that the space stays closed: %s", point.name, r)
		}
		s.finish("cut " + point.name)
	}
}

// transferLostStore takes from the target the streams that a killed run has copied. One run may fail, to report that.
func transferLostStore(t *guarantee.T, h transferHarness) {
	for _, point := range []transferPoint{transferLastStream, transferCopied, transferOpening} {
		s := transferPlain(t, h)
		s.killAt(point)
		s.to.loseStreams()
		if s.run().code == 0 {
			s.wantWaiting("exit 0 after a loss "+point.name, s.to, "23")
		} else {
			s.finish("second run after a loss " + point.name)
		}
	}
}

func transferUndo(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.killAt(transferLastStream)
	s.run("--undo").must(t)
	if s.targetAdmits() {
		t.Violated("the target admits clients after the undo")
	}
	for name := range s.state() {
		if strings.HasPrefix(name, "target") && strings.HasSuffix(name, " ORDERS") {
			t.Violated("the undo leaves %s", name)
		}
	}
	if _, err := os.Stat(filepath.Join(s.to.dir, "spaces", "shop")); err == nil {
		t.Violated("the undo leaves the space in the target's directory")
	}
	if _, err := s.from.connect(s.user); err != nil {
		t.Violated("the source refuses clients after the undo: %v", err)
	}
	s.finish("after the undo")
}

// transferKilledWhenOpen kills a run that has opened the target and does not know it. Nothing may then take a client's new message.
func transferKilledWhenOpen(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	held := s.holdAt(transferOpening)
	held.kill()
	held.pass()
	natstest.Until(t, "the target admits clients", s.targetAdmits)
	s.publishAtTarget()
	if r := s.run("--undo"); r.code != 3 {
		t.Violated("the undo is not refused: %s", r)
	}
	transferRun(h(t.T, s.from, s.to)...) // a new command may finish the run or be refused
	if r := s.run(); r.code != 0 {
		t.Violated("the next run fails: %s", r)
	}
	s.wantWaiting("after the next run", s.to, "234")
}

func transferRepeated(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.run().must(t)
	s.publishAtTarget()
	s.run() // it may do nothing or be refused
	if r := s.run("--undo"); r.code != 3 {
		t.Violated("the undo of a finished run is not refused: %s", r)
	}
	s.wantWaiting("after the second run", s.to, "234")
}

// transferLateMessage stores a message in an empty space at the target, after the run has checked it and before it is shut.
func transferLateMessage(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	s.restoreEarlier()
	s.emptyTarget()
	held := s.holdAt(transferFirstPush)
	s.publishAtTarget()
	if r := held.pass(); r.code != 3 {
		t.Violated("the run is not refused: %s", r)
	}
	s.wantWaiting("after the run", s.to, "4")
}

func transferTwoAtOnce(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	held := s.holdAt(transferLastStream)
	for _, flags := range [][]string{nil, {"--undo"}} {
		r, changes := s.watch(flags...)
		refused := r.code != 0 && strings.Contains(r.stderr, "another command")
		if !refused || changes != "" {
			t.Violated("a second run with %q is not kept out: %s%s", flags, r, changes)
		}
	}
	held.pass().must(t)
	s.wantWaiting("after the first run", s.to, "23")
}
