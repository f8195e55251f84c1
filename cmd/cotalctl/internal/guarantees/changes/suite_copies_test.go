//go:build integration && unix

package changes

import (
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file has the checks in which a message has a copy or a second reader.

func (s *site) awaitHeld(stream string, messages uint64) {
	natstest.Until(s, "the copies in "+stream, func() bool { return s.stores()[stream].State.Msgs == messages })
}

// deployProcessed leaves one message on orders.us, which the packer has processed.
func (s *site) deployProcessed() {
	s.Helper()
	s.deploy()
	s.login("till").store("orders.us")
	if got := s.login("packer").takes("ORDERS.packing"); got != "orders.us" {
		s.Fatalf("the control got %q", got)
	}
}

// checkRepeat lets a change through with consent, if it asks for that. The reader must then get the message again, as the plan has said.
func (s *site) checkRepeat(t *guarantee.T, code int, profile, stream, consumer string) {
	t.Helper()
	run := s.change().want(0, 3)
	if run.code != code || !run.names("processed message again") {
		t.Violated("got exit %d, want %d and a line about the repeat", run.code, code)
	}
	s.job("--force").want(0)
	s.awaitHeld(stream, 1)
	if got := s.login(profile).takes(stream + "." + consumer); got != "orders.us" {
		t.Errorf("the plan names a repeat, but the reader gets %q", got)
	}
}

// The server acknowledges the jobs that it copies, so a work queue deletes those for which no worker has a consumer yet.
func archivedWorkQueue(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["retention"] = "workqueue"
	removeReader(s)
	s.deploy()
	s.login("till").store("orders.eu")
	s.streams["ARCHIVE"] = settings{"sources": []string{"ORDERS"}}
	if s.change().want(0, 3).code == 0 {
		t.Violated("without consent the queue loses its job")
	}
	s.job("--force").want(0)
	s.awaitHeld("ORDERS", 0)
}

func archivedBesideWorker(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["retention"] = "workqueue"
	s.deployWithBacklog()
	s.streams["ARCHIVE"] = settings{"sources": []string{"ORDERS"}}
	s.change().want(0)
	s.awaitHeld("ARCHIVE", 3)
	s.checkBacklog(t)
	s.doctor().want(0)
}

// The new stream copies the old one, and the reader gets a new consumer on it.
func renamedWithSource(t *guarantee.T, s *site) {
	s.deployProcessed()
	s.streams["ORDERS"]["subjects"] = []string{"retired"}
	s.streams["SALES"] = settings{"subjects": []string{"orders.>"}, "sources": []string{"ORDERS"}}
	s.profiles["packer"].consume.stream = "SALES"
	s.checkRepeat(t, 3, "packer", "SALES", "packing")
}

func doubledArchive(t *guarantee.T, s *site) {
	s.streams["ARCHIVE"] = settings{"sources": []string{"ORDERS"}}
	s.streams["COPY"] = settings{"mirror": "ORDERS"}
	s.deployProcessed()
	s.awaitHeld("ARCHIVE", 1)
	s.awaitHeld("COPY", 1)
	s.streams["ARCHIVE"]["sources"] = []string{"COPY"}
	if run := s.change().want(0, 3); run.code == 0 || !run.names("a second time") {
		t.Violated("without consent the archive gets its message twice")
	}
	s.job("--force").want(0)
	s.awaitHeld("ARCHIVE", 2)
}

// A new consumer begins with the stored messages, as the manual says. So the plan only names the repeat.
func movedToMirror(t *guarantee.T, s *site) {
	s.streams["COPY"] = settings{"mirror": "ORDERS"}
	s.deployProcessed()
	s.awaitHeld("COPY", 1)
	s.profiles["packer"].consume.stream = "COPY"
	s.checkRepeat(t, 0, "packer", "COPY", "packing")
}

func splitReader(t *guarantee.T, s *site) {
	s.deployProcessed()
	s.profiles["packer"].consume.filter = "orders.eu"
	s.profiles["mailer"] = &profile{consume: &consumer{stream: "ORDERS", name: "mailing", filter: "orders.us"}}
	s.checkRepeat(t, 0, "mailer", "ORDERS", "mailing")
}

func mergedReaders(t *guarantee.T, s *site) {
	s.profiles["packer"].consume.filter = "orders.us"
	s.profiles["mailer"] = &profile{consume: &consumer{stream: "ORDERS", name: "mailing", filter: "orders.eu"}}
	s.deployProcessed()
	removeReader(s)
	s.profiles["mailer"].consume.filter = "orders.>"
	s.checkRepeat(t, 3, "mailer", "ORDERS", "mailing")
}

// A stream in memory returns with the sequence 1 after a restart. Its mirror skips new messages until that passes the old position.
func mirrorOfLostStream(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["storage"] = "memory"
	s.streams["COPY"] = settings{"mirror": "ORDERS"}
	s.deploy()
	s.login("till").store("orders.eu")
	s.awaitHeld("COPY", 1)
	s.doctor().want(0)
	s.stop()
	s.start()
	checkNamed(t, s.job().want(0), "COPY")
	if run := s.doctor().want(0, 3); run.code == 0 || !run.names("skips its first 1 message") {
		t.Violated("the doctor does not fail for the mirror")
	}
}

// adoptedSource takes over another program's stream, whose source has something that a policy cannot state.
func adoptedSource(source nats.StreamSource) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deploy()
		natstest.Must(s.path.stranger(s).AddStream(&nats.StreamConfig{Name: "EU", Sources: []*nats.StreamSource{new(source)}}))(t)
		plain := func(got *server.StreamSource) bool { return got.FilterSubject == "" && got.External == nil }
		wasPlain := plain(s.stores()["EU"].Config.Sources[0])
		s.streams["EU"] = settings{"sources": []string{"ORDERS"}}
		run := s.change("--adopt", "EU").want(0, 3)
		if plain(s.stores()["EU"].Config.Sources[0]) != wasPlain {
			t.Violated("without consent the source has lost its settings")
		}
		if wasPlain {
			run.want(0)
		}
	}
}
