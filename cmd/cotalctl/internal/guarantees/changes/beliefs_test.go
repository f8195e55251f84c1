//go:build integration && unix

package changes

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

func withSystemLogin(t *testing.T, test func(*site)) {
	onPathsWithSystemLogin(t, func(t *testing.T, open func(*testing.T) *site) { test(open(t)) })
}

// onPathsWithSystemLogin runs a test on the paths that can ask each server. Without the tag long, that is only the directory.
func onPathsWithSystemLogin(t *testing.T, test func(t *testing.T, open func(*testing.T) *site)) {
	t.Parallel()
	for _, path := range changePaths {
		if path.Name == onDir || tier.Long && path.Name != onConf {
			t.Run(path.Name, func(t *testing.T) {
				t.Parallel()
				test(t, path.Open)
			})
		}
	}
}

// wantFinding checks the doctor's exit code, and that a check has a result with this status and text.
func (s *site) wantFinding(code int, id string, status doctor.Status, text string) {
	s.Helper()
	run := s.run([]string{"doctor", "-o", "json", "--timeout", s.wait.String()}, s.path.doctor(s)).want(code)
	var report doctor.Report
	natstest.OK(s, json.Unmarshal([]byte(run.stdout), &report))
	if !slices.ContainsFunc(report.Checks, func(r doctor.Result) bool { return r.ID == id && r.Status == status && strings.Contains(r.Got, text) }) {
		s.Errorf("%s has no result %s with %q", id, status, text)
	}
}

func (s *site) wantRefusal(run outcome, reason string) {
	s.Helper()
	if !run.want(3).names(reason) {
		s.Errorf("the refusal does not say %q", reason)
	}
}

// forward passes the connections at one port on to another.
func forward(t *testing.T, from, to int) {
	listener := natstest.Must(net.Listen("tcp", fmt.Sprint("127.0.0.1:", from)))(t)
	t.Cleanup(func() { listener.Close() })
	pipe := func(a, b net.Conn) {
		_, _ = io.Copy(a, b) // either side may hang up
		a.Close()
	}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", to))
			if err != nil {
				near.Close()
				continue
			}
			go pipe(near, far)
			go pipe(far, near)
		}
	}()
}

var twoRegions = []natstest.Cluster{{Name: "east", Size: 3}, {Name: "west", Size: 3}}

// moveToTwoGroups starts two regions whose servers each list only three addresses. They meet when each has elected a leader.
func (s *site) moveToTwoGroups() members {
	routes := natstest.FreePorts(s, 6)
	gateways := natstest.FreePorts(s, 6)
	doors := natstest.FreePorts(s, 2)
	all := s.replaceServer(natstest.Regions(s, twoRegions...), func(i int) string {
		here := i / 3
		return fmt.Sprintf(`cluster {name: %[1]s, listen: "127.0.0.1:%d", routes: ["nats://127.0.0.1:%d", "nats://127.0.0.1:%d"]}
gateway {name: %[1]s, listen: "127.0.0.1:%[5]d", gateways: [{name: %s, url: "nats://127.0.0.1:%d"}]}
`, twoRegions[here].Name, routes[i], routes[3*here+(i+1)%3], routes[3*here+(i+2)%3], gateways[i], twoRegions[1-here].Name, doors[1-here])
	})
	all[0].wipe(s)
	all[:3].form(s)
	all[3:].form(s)
	forward(s.T, doors[0], gateways[0])
	forward(s.T, doors[1], gateways[3])
	natstest.Await(s, func() string {
		var views []string
		for _, m := range all {
			meta := natstest.Must(m.Jsz(nil))(s).Meta
			if m.NumOutboundGateways() == 0 || meta.Leader == "" {
				return "the gateway and the leader of " + m.Name()
			}
			views = append(views, fmt.Sprint(meta.Size, " ", meta.Leader))
		}
		s.Logf("the sizes and leaders: %q", views)
		return ""
	})
	return all
}

// areOneGroup reports whether every server counts all of them.
func (all members) areOneGroup(s *site) bool {
	var sizes []int
	for _, m := range all {
		sizes = append(sizes, natstest.Must(m.Jsz(nil))(s).Meta.Size)
	}
	s.Logf("the sizes: %v", sizes)
	return slices.Min(sizes) == len(all)
}

// A further election can merge the two groups, and a command then has nothing to refuse. The test begins again in that case.
func TestTwoGroups(t *testing.T) {
	onPathsWithSystemLogin(t, func(t *testing.T, open func(*testing.T) *site) {
		const mostTries = 5
		merged := true
		for try := 0; merged && try < mostTries; try++ {
			t.Run(fmt.Sprint(try), func(t *testing.T) {
				merged = false
				merged = open(t).refusesTwoGroups()
			})
		}
		if merged {
			t.Errorf("the groups have merged in each of %d tries", mostTries)
		}
	})
}

func (s *site) refusesTwoGroups() (merged bool) {
	s.profiles["till"].users = []string{"ann", "bob"}
	s.deploy()
	ann := s.login("till")
	bob := s.login("till.bob")
	var restore []string
	if _, backsUp := s.path.(dirPath); backsUp {
		recipient := strings.TrimSpace(s.run([]string{"space", "key", "../backup.key"}).want(0).stdout)
		s.run([]string{"space", "backup", "shop", "--to", "../backups", "--recipient", recipient}, s.path.target(), s.connection()).want(0)
		restore = []string{"space", "restore", "shop", "--from", "../backups", "--identity", "../backup.key", "--yes"}
	}
	all := s.moveToTwoGroups()
	s.wait = census.AgreeTime + shortWait // such servers may never seem settled
	bob.control("news")
	runs := []outcome{s.run([]string{"doctor", "--timeout", s.wait.String()}, s.path.doctor(s))}
	s.profiles["till"].users = []string{"ann"}
	runs = append(runs, s.change("--force"))
	if restore != nil {
		runs = append(runs, s.run(restore, s.path.target(), s.connection()))
	}
	if all.areOneGroup(s) {
		return true
	}
	if !runs[0].names("FAIL D076") {
		s.Error("D076 has not failed")
	}
	for _, run := range runs {
		s.wantRefusal(run, "D076")
	}
	if _, listsNobody := s.path.(contractPath); !listsNobody && all.admit(bob) {
		s.Error("the refusal has kept a removed user in")
	}
	ann.control("news")
	if made := all.streams(s); len(made) > 0 {
		s.Errorf("got the streams %v, want none", made)
	}
	return false
}

// This is the control of TestTwoGroups. TestReplicasThatDiffer has that for a single cluster.
func TestSoundRegionsAreOneGroup(t *testing.T) {
	withSystemLogin(t, func(s *site) {
		s.deploy()
		places := natstest.Regions(s, twoRegions...)
		all := s.replaceServer(places, func(i int) string { return places[i].Links() })
		all[0].wipe(s)
		all.form(s)
		s.job("--force").want(0)
		all.awaitReady(s)
		s.wantFinding(0, "D076", doctor.Pass, "agree")
	})
}

// messagesIn returns the folder with the messages of ORDERS in a server's store.
func (s *site) messagesIn(store string) string {
	found := natstest.Must(filepath.Glob(store + "/jetstream/*/streams/ORDERS/msgs"))(s)
	if len(found) != 1 {
		s.Fatalf("got the folders %v, want one", found)
	}
	return found[0]
}

// One member gets the files of the former single server, which has as many messages.
func TestReplicasThatDiffer(t *testing.T) {
	withSystemLogin(t, func(s *site) {
		s.deploy()
		s.login("till").store("orders.old", "orders.old")
		all := s.planCluster()
		old := filepath.Join(s.TempDir(), "msgs")
		rig.CopyTree(s, s.messagesIn(all[0].folder), old)
		all[0].wipe(s)
		all.form(s)
		if _, byFlag := s.path.(contractPath); byFlag {
			s.flags = []string{"--replicas", "3"}
		} else {
			s.streams["ORDERS"]["replicas"] = 3
		}
		s.change("--force").want(0)
		s.login("till").store("orders.new", "orders.new")
		s.streams["ORDERS"]["max_msgs"] = 100
		s.change().want(0)
		all.awaitReady(s)
		s.wantFinding(0, "D076", doctor.Pass, "agree")
		_, mints := s.path.(dirPath)
		mint := func(profile string) outcome {
			return s.run([]string{"mint", profile, "-o", profile + ".creds"}, s.path.target(), s.connection())
		}
		if mints {
			mint("till").want(0)
		}

		all[2:].stop()
		folder := s.messagesIn(all[2].folder)
		natstest.OK(s, os.RemoveAll(folder))
		natstest.OK(s, os.Rename(old, folder))
		all[2:].start(s)
		all.awaitReady(s)
		s.wantFinding(3, "D032", doctor.Fail, "its replicas differ")
		s.streams["ORDERS"]["max_msgs"] = 200
		s.wantRefusal(s.change(), "differ")
		if got := s.stores()["ORDERS"].Config; got.MaxMsgs != 100 {
			s.Errorf("got max_msgs %d, want 100", got.MaxMsgs)
		}
		if mints {
			s.wantRefusal(mint("packer"), "replicas differ")
		}
	})
}

// A single server that has got peers keeps its streams for 30 s. The doctor must fail while they can be saved.
func TestCopyThatTheClusterDoesNotKnow(t *testing.T) {
	withSystemLogin(t, func(s *site) {
		s.deploy()
		s.login("till").store("orders.old")
		s.wantFinding(0, "D032", doctor.Pass, "with a leader")
		all := s.planCluster()
		all.form(s)
		run := s.run([]string{"doctor", "--timeout", s.wait.String()}, s.path.doctor(s)).want(3)
		_, deleted := os.Stat(s.messagesIn(all[0].folder))
		if deleted == nil && !run.names("does not know this copy") {
			s.Error("the doctor does not name the copy")
		}
	})
}
