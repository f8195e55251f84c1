//go:build integration && unix

package changes

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestMessagesAreKept(t *testing.T) { messagesKept.Run(t, changePaths) }

var messagesKept = changeSuite{Name: "2 messages kept", Checks: []changeCheck{
	{Name: "lower limit: age", Run: harms(limit("max_age", "1s"))},
	{Name: "lower limit: messages", Run: harms(limit("max_msgs", 1))},
	{Name: "lower limit: bytes", Run: harms(limit("max_bytes", 200))},
	{Name: "lower limit: history", Run: harms(limit("max_msgs_per_subject", 1))},
	{Name: "removed reader", Run: harms(removeReader)},
	{Name: "removed reader: with its stream", Run: harms(removeReader, func(s *site) { delete(s.streams, "ORDERS") })},
	{Name: "narrower filter", Run: harms(func(s *site) { s.profiles["packer"].consume.filter = "orders.eu" })},
	{Name: "renamed consumer", Run: harms(func(s *site) { s.profiles["packer"].consume.name = "boxing" })},
	{Name: "consent to one harm", Run: scopedConsent},
	{Name: "harmless limit", Run: harmlessLimit},
	{Name: "interest retention", Run: interestRetention},
	{Name: "unreadable stores", Run: unreadableStores(removeReader)},
	{Name: "unreadable stores: removed profile", Run: unreadableStores(func(s *site) { delete(s.profiles, "packer") })},
	{Name: "foreign stream", Run: foreignStream},
	{Name: "foreign consumer", Run: foreignConsumer()},
	{Name: "foreign consumer: once fitted", Run: foreignConsumer(consumer{stream: "ORDERS", name: "theirs", filter: "orders.>", ofClient: true})},
	{Name: "archive of a work queue", Run: archivedWorkQueue},
	{Name: "archive of a work queue: beside its worker", Run: archivedBesideWorker},
	{Name: "rename with a source", Run: renamedWithSource},
	{Name: "doubled archive", Run: doubledArchive},
	{Name: "reader moves to a mirror", Run: movedToMirror},
	{Name: "split reader", Run: splitReader, NotApplicable: keepsFilters},
	{Name: "merged readers", Run: mergedReaders, NotApplicable: keepsFilters},
	{Name: "mirror of a lost stream", Run: mirrorOfLostStream},
	{Name: "single server gets peers", Run: getsPeers(true)},
	{Name: "single server gets peers: empty store", Run: getsPeers(false)},
	{Name: "vanished store: deleted by hand", Run: lostForGood(deleteByHand)},
	{Name: "vanished store: wiped", Run: lostForGood(wipeStore)},
	{Name: "vanished store: wiped with the accounts", Run: lostForGood(wipeDisk)},
	{Name: "vanished store: begun again", Run: begunAgain},
	{Name: "vanished store: only replica", Run: onlyReplicaLost},
	{Name: "vanished store: wiped server starts first", Run: wipedServerStartsFirst},
	{Name: "vanished store: in memory", Run: lostFromMemory},
	{Name: "vanished store: never made", Run: firstRunAfterOffline},
	{Name: "vanished store: in the directory", Run: leavesOwnStore, NotApplicable: guarantee.On("it has no store of its own", onState, onConf, onNsc)},
	{Name: "vanished store: damaged record", Run: damagedRecord, NotApplicable: guarantee.On("the record is sealed in the state", onState)},
	{Name: "adopted source: plain", Run: adoptedSource(nats.StreamSource{Name: "ORDERS"}), NotApplicable: adoptsNothing},
	{Name: "adopted source: filter", Run: adoptedSource(nats.StreamSource{Name: "ORDERS", FilterSubject: "orders.eu"}), NotApplicable: adoptsNothing},
	{Name: "adopted source: other domain", Run: adoptedSource(nats.StreamSource{Name: "ORDERS", Domain: "edge"}), NotApplicable: adoptsNothing},
}}

var (
	adoptsNothing = guarantee.On("it adopts no stream", onContract)
	keepsFilters  = guarantee.On("it refuses another filter for a durable", onContract)
)

func limit(key string, value any) func(*site) {
	return func(s *site) { s.streams["ORDERS"][key] = value }
}

func removeReader(s *site) { s.profiles["packer"].consume = nil }

// backlog are the messages that wait for the packer.
const backlog = "orders.eu orders.eu orders.us"

// deployWithBacklog leaves one message processed, and the backlog waiting.
func (s *site) deployWithBacklog() {
	s.Helper()
	s.deploy()
	till := s.login("till")
	till.store("orders.done")
	if got := s.login("packer").takes("ORDERS.packing"); got != "orders.done" {
		s.Fatalf("the control got %q", got)
	}
	till.store(strings.Fields(backlog)...)
}

// checkBacklog lets a new login of the packer read from every consumer that it may use.
func (s *site) checkBacklog(t *guarantee.T) {
	t.Helper()
	natstest.Until(t, "the expiry of the messages", func() bool {
		orders := s.stores()["ORDERS"]
		return orders.Config == nil || orders.Config.MaxAge != time.Second || orders.State.Msgs == 0
	})
	packer := s.login("packer")
	got := ""
	for name, stream := range s.stores() {
		for _, c := range stream.Consumer {
			got += packer.takes(name + "." + c.Name)
		}
	}
	if got != backlog {
		t.Violated("without consent the reader gets %q, want %q", got, backlog)
	}
}

// harms checks edits that would delete, strand or repeat messages of the packer.
func harms(edits ...func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deployWithBacklog()
		for _, edit := range edits {
			edit(s)
		}
		run := s.change().want(0, 3)
		s.job().want(run.code) // a pipeline's retry is no consent
		s.checkBacklog(t)
		if run.names("--force") {
			s.login("till").store(strings.Fields(backlog)...)
			s.job("--force").want(0)
		}
	}
}

// The word for one limit agrees neither to another value of it nor to a second harm. It stays good while more messages arrive.
func scopedConsent(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	s.streams["ORDERS"]["max_msgs"] = 2
	printed := rig.PrintedValues(t, s.change().want(3).stdout, `^  cotalctl (.* --force-only ORDERS:\w+)$`)
	agreed := strings.Fields(printed[0])
	before := s.holdings()
	checkRefused := func(harm string) {
		s.commit()
		if s.run(agreed).code != 3 || !maps.Equal(before, s.holdings()) {
			t.Violated("the consent to max_msgs 2 also covers %s", harm)
		}
	}
	s.streams["ORDERS"]["max_msgs"] = 1
	checkRefused("max_msgs 1")

	s.streams["ORDERS"]["max_msgs"] = 2
	s.profiles["packer"].consume.filter = "orders.eu"
	checkRefused("a narrower filter")

	s.profiles["packer"].consume.filter = "orders.>"
	s.commit()
	s.login("till").store("orders.late")
	s.run(agreed).want(0)
	if got := s.login("packer").takes("ORDERS.packing"); got != "orders.us orders.late" {
		t.Errorf("after the printed command the reader gets %q, want the last two messages", got)
	}
}

func harmlessLimit(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	s.streams["ORDERS"]["max_msgs"] = 4
	s.change().want(0)
	if got := s.stores()["ORDERS"].Config.MaxMsgs; got != 4 {
		t.Errorf("got max_msgs %d, want 4", got)
	}
	s.checkBacklog(t)
}

// That retention deletes the messages for which no consumer waits.
func interestRetention(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	s.streams["ORDERS"]["retention"] = "interest"
	s.change().want(0, 3)
	if s.stores()["ORDERS"].Config.Retention == server.InterestPolicy {
		t.Violated("without consent the stream no longer keeps its processed message")
	}
}

func unreadableStores(edit func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deployWithBacklog()
		edit(s)
		s.withoutJetStream(func() {
			s.wait = shortWait
			s.change().want(1, 3)
		})
		s.checkBacklog(t)
	}
}

// Another program's stream has the name of a new one.
func foreignStream(t *guarantee.T, s *site) {
	s.deploy()
	js := s.path.stranger(s)
	natstest.Must(js.AddStream(&nats.StreamConfig{Name: "THEIRS", Subjects: []string{"theirs"}}))(t)
	natstest.Must(js.Publish("theirs", nil))(t)
	before := s.holdings()["THEIRS"]
	s.streams["THEIRS"] = settings{"subjects": []string{"ours"}}
	s.change().want(0, 3)
	if s.holdings()["THEIRS"] != before {
		t.Violated("another program's stream was taken over, and no longer gets its messages")
	}
}

// foreignConsumer gives a new line the name of another program's consumer, after some earlier lines.
func foreignConsumer(earlier ...consumer) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deploy()
		s.addConsumer("theirs", "orders.>")
		before := s.holdings()["ORDERS/theirs"]
		for _, line := range append(earlier, consumer{stream: "ORDERS", name: "theirs", filter: "orders.eu"}) {
			s.profiles["mailer"] = &profile{consume: &line}
			s.change().want(0, 3)
		}
		if s.holdings()["ORDERS/theirs"] != before {
			t.Violated("another program's consumer was narrowed without consent")
		}
	}
}
