//go:build integration && unix

package changes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file follows docs/reference/apply.md#stores-that-have-vanished.

// lossOfOrders matches the lines that name the stream and its reader.
var lossOfOrders = regexp.MustCompile(`stream ORDERS(?::|\n(?: +.*\n)*? +!) .*its messages \(read by packer\)`)

func checkLossNamed(t *guarantee.T, run outcome) {
	t.Helper()
	if !lossOfOrders.MatchString(run.stdout + run.stderr) {
		t.Violated("the run does not say that the packer loses the messages of ORDERS")
	}
}

func checkNoLoss(t *guarantee.T, run outcome) {
	t.Helper()
	if run.names("has vanished", "starts empty", "its messages") {
		t.Error("the run speaks of a loss, and there is none")
	}
}

// getsPeers restarts the server as a member of a new cluster, which knows none of its streams.
func getsPeers(keepsStore bool) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.profiles["till"].users = []string{"ann", "bob"}
		s.deployWithBacklog()
		ann := s.login("till")
		bob := s.login("till.bob")
		all := s.planCluster()
		if !keepsStore {
			all[0].wipe(s)
		}
		all.form(s)
		checkRefused := func(run outcome) {
			if made := all.streams(s); run.code != 3 || len(made) > 0 {
				t.Violated("without consent the run exits with %d, and the cluster has the streams %v", run.code, made)
			}
			checkLossNamed(t, run)
		}
		checkRefused(s.job())
		switch s.path.(type) {
		case contractPath, confPath: // one lists no users, and the other changes only the file of one server
		default:
			bob.control("news")
			s.profiles["till"].users = []string{"ann"}
			checkRefused(s.change())
			if all.admit(bob) {
				t.Violated("the refusal has kept a removed user in")
			}
			ann.control("news")
		}
		s.job("--force").want(0)
		all.awaitReady(s)
		ann.store("orders.eu")
	}
}

// lostForGood loses the messages in a way that no consent could undo.
func lostForGood(lose func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deployWithBacklog()
		lose(s)
		checkLossNamed(t, s.job().want(0))
		s.login("till").store("orders.eu")
		checkNoLoss(t, s.job().want(0))
	}
}

func deleteByHand(s *site) { natstest.OK(s, s.path.stranger(s).DeleteStream("ORDERS")) }

func wipeStore(s *site) {
	s.stop()
	natstest.OK(s, os.RemoveAll(s.file("../server/jetstream")))
	s.start()
}

func wipeDisk(s *site) {
	s.stop()
	for _, folder := range []string{"jetstream", "resolver"} {
		natstest.OK(s, os.RemoveAll(s.file("../server/"+folder)))
	}
	s.start()
}

// A cluster does the same by itself to a stream whose only replica it has lost.
func begunAgain(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	s.streams["ORDERS"]["max_msgs"] = 100
	checkNoLoss(t, s.change().want(0))
	js := s.path.stranger(s)
	config := natstest.Must(js.StreamInfo("ORDERS"))(t).Config
	natstest.OK(t, js.DeleteStream("ORDERS"))
	natstest.Must(js.AddStream(&config))(t)
	checkNamed(t, s.job().want(0), "has begun again without its earlier messages (read by packer)")
	if s.job().want(0).names("has begun again") {
		t.Error("the next run reports the loss again")
	}
}

// No record has the sequence that the stream had reached, so only the doctor can speak of it.
func onlyReplicaLost(t *guarantee.T, s *site) {
	doubt := regexp.MustCompile(`no message from before a server started: .*ORDERS`)
	if _, byFlag := s.path.(contractPath); !byFlag {
		s.streams["ORDERS"]["replicas"] = 1
	}
	s.deploy()
	all := s.moveToCluster()
	s.job("--force").want(0)
	all.awaitReady(s)
	s.login("till").store("orders.eu")
	holder := all[slices.IndexFunc(all, func(m *member) bool { return slices.Contains(members{m}.streams(s), "ORDERS") })]
	restart := func(meanwhile func(*site)) outcome {
		holder.Stop()
		meanwhile(s)
		members{holder}.start(s)
		all.awaitReady(s)
		return s.doctor()
	}
	if doubt.MatchString(restart(func(*site) {}).stdout) {
		t.Error("the doctor doubts a stream that has kept its messages")
	}
	if !doubt.MatchString(restart(holder.wipe).stdout) {
		t.Violated("the doctor does not name the stream that has begun again")
	}
}

// The others have the messages, and are only stopped.
func wipedServerStartsFirst(t *guarantee.T, s *site) {
	s.deploy()
	all := s.moveToCluster()
	s.job("--force").want(0)
	all.stop()
	all[0].wipe(s)
	all[:1].start(s)
	report := s.run([]string{"doctor", "--timeout", "1s"}, s.path.doctor(s)).want(3)
	if report.names("its messages are lost") {
		t.Violated("the doctor calls messages lost that the other servers have")
	}
}

// A stream in memory was never meant to last.
func lostFromMemory(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["storage"] = "memory"
	s.deployWithBacklog()
	s.stop()
	s.start()
	checkNoLoss(t, s.job().want(0))
	s.login("till").store("orders.eu")
}

// startAfterOffline is deploy with --offline in place of its last run.
func (s *site) startAfterOffline(meanwhile func()) {
	s.commit()
	s.write(serverConfig, listenOn(s.path.prepare(s), s.port))
	s.run(s.path.command(), s.path.target(), s.path.delivery(), []string{"--offline"}).want(0)
	meanwhile()
	s.start()
}

func firstRunAfterOffline(t *guarantee.T, s *site) {
	s.startAfterOffline(func() {})
	checkNoLoss(t, s.job().want(0))
	s.login("till").store("orders.eu")
}

// The messages stay in the directory's own store, so a note is enough.
func leavesOwnStore(t *guarantee.T, s *site) {
	s.startAfterOffline(func() {
		rig.Visit(t, s.file("prod.cotal"), func(dir *keydir.Dir, url string) {
			js := rig.Admin(t, dir, url, "shop", keydir.AccountID(s.accounts, "app"))
			natstest.Must(js.Publish("orders.eu", nil))(t)
		})
	})
	run := s.job().want(0)
	checkLossNamed(t, run)
	checkNamed(t, run, "stay in the space directory")
}

func damagedRecord(t *guarantee.T, s *site) {
	const damage = `{"schema": "cotalctl/sto`
	s.profiles["till"].users = []string{"ann", "bob"}
	s.deploy()
	bob := s.login("till.bob").control("news")
	var record string
	for file := range s.digests(".", "../server") {
		if filepath.Base(file) == "stores.json" {
			record = file
		}
	}
	natstest.OK(t, os.WriteFile(record, []byte(damage), 0o600))
	s.profiles["till"].users = []string{"ann"}
	checkNamed(t, s.change().want(0), "stores.json cannot be read")
	if got := rig.ReadText(t.T, record); got != damage {
		t.Errorf("the damaged record was replaced by %s", got)
	}
	if _, listsNobody := s.path.(contractPath); !listsNobody && bob.may("news") {
		t.Violated("the damaged record has kept a removed user in")
	}
}
